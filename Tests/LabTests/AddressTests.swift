import Foundation
import TestSupport
import Testing

extension OnRealMachines {
  @Suite("an API address that the servers hold", .long)
  struct AddressTests {
    private static let address = "10.77.0.100"
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.take()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.inventory(servers: 3, agents: 1)
      try workingCopy.editClusterFile { text in
        text = text.replacing(
          "endpoint: 10.77.0.10 ", with: "endpoint: { address: \(Self.address) } ")
      }
      try workingCopy.formCluster()
    }

    /// The servers that hold it now.
    private func holders() throws -> [String] {
      try (1...3).map { "master-\($0)" }.filter {
        try lab.inside($0, "ip -o address show to \(Self.address)").output.contains(Self.address)
      }
    }

    private func answers() throws -> Bool {
      try workingCopy.reach(
        "curl",
        ["--silent", "--insecure", "--max-time", "1", "https://\(Self.address):6443/version"]
      ).status == 0
    }

    @Test("moves when its server dies, or only k3s there, and has one holder at any time")
    func moves() throws {
      #expect(try waited { try answers() }, "nobody holds it")
      try workingCopy.expectNothingToDo()
      let first = try #require(try holders().first)
      _ = try lab.inside(first, "systemctl stop k3s")
      #expect(try waited { try answers() && !holders().contains(first) }, "\(first) keeps it")
      let second = try holders()
      #expect(second.count == 1)
      _ = try lab.inside(first, "systemctl start k3s")
      #expect(
        try waited { try lab.inside(first, "curl -sk https://127.0.0.1:6443/version").status == 0 })
      // Who comes back takes it from nobody.
      Thread.sleep(forTimeInterval: 5)
      #expect(try holders() == second)
      try lab.lab("kill", try #require(second.first))
      #expect(try waited { try answers() }, "nobody took it")
      try workingCopy.powerOn(try #require(second.first))
      #expect(try holders().count == 1)
    }
  }
}
