import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("virtual IP of the API", .long)
  struct VirtualIPTakeoverTests {
    private static let address = ExampleOptions.virtualIP
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 3, agents: 1)
      try workingCopy.formCluster()
    }

    /// Returns the servers that currently hold the virtual IP.
    private func virtualIPHolders() throws -> [String] {
      try (1...3).map { "master-\($0)" }.filter {
        try lab.shell($0, "ip -o address show to \(Self.address)").output.contains(Self.address)
      }
    }

    private func isAPIReachable() throws -> Bool {
      try workingCopy.runInLab(
        "curl",
        ["--silent", "--insecure", "--max-time", "1", "https://\(Self.address):6443/version"]
      ).status == 0
    }

    @Test("moves the virtual IP to exactly one other server when k3s stops or the host loses power")
    func movesOnFailure() throws {
      #expect(try pollBlocking { try isAPIReachable() }, "no server holds the virtual IP")
      try workingCopy.expectEmptyPlan()
      let first = try #require(try virtualIPHolders().first)
      _ = try lab.shell(first, "systemctl stop k3s")
      #expect(
        try pollBlocking { try isAPIReachable() && !virtualIPHolders().contains(first) },
        "\(first) did not release the virtual IP")
      let second = try virtualIPHolders()
      #expect(second.count == 1)
      _ = try lab.shell(first, "systemctl start k3s")
      #expect(
        try pollBlocking {
          try lab.shell(first, "curl -sk https://127.0.0.1:6443/version").status == 0
        })
      // The virtual IP does not fail back.
      Thread.sleep(forTimeInterval: 5)
      #expect(try virtualIPHolders() == second)
      try lab.control("kill", try #require(second.first))
      #expect(try pollBlocking { try isAPIReachable() }, "no other server claimed the virtual IP")
      try workingCopy.powerOn(try #require(second.first))
      #expect(try virtualIPHolders().count == 1)
    }
  }
}
