import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixHost

@Suite("the rollback timer around files that take effect at once")
struct ConnectionGuardTests {
  private static let state = "/var/lib/helix-infra/way-back"
  private let host: RelocatedHost

  init() throws {
    host = try RelocatedHost()
    try host.root.folder("etc/ssh/sshd_config.d")
  }

  private func instructions(writing text: String, to path: String) throws -> [Instruction] {
    let step = Step(
      StepID(ResourceAddress(host: "node-1", kind: "file", name: path), "write"),
      title: "write \(path)", on: "node-1", [.run(script: "echo \(text) >\(path)")])
    let outcome = ConnectionGuard.change(
      of: path, ResourceChange(.update, reason: "", steps: [step]))
    guard case .change(let change) = outcome else { throw Diagnostic("no change") }
    return change.steps.flatMap(\.instructions)
  }

  /// Runs the step; where the host is locked out, the timer fires during the wait for a new connection.
  private func apply(_ text: String, to path: String, isLockedOut: Bool) throws -> Int32 {
    for instruction in try instructions(writing: text, to: path) {
      if case .wait(let wait) = instruction {
        #expect(wait.isOnNewConnection == true)
        if isLockedOut { _ = try host.run("sh \(Self.state)-*/script") }
        continue
      }
      let status = try host.run(try #require(instruction.script)).status
      if status != 0 { return status }
    }
    return 0
  }

  @Test(
    "a write that locks the host out is rolled back to the last good content",
    arguments: [
      "/etc/hosts.deny", "/etc/hosts.allow", "/etc/ssh/sshd_config",
      "/etc/ssh/sshd_config.d/site.conf",
    ])
  func rollsBack(_ path: String) throws {
    #expect(try apply("bad", to: path, isLockedOut: true) == Int32(BackgroundScript.takenBack))
    #expect(try host.run("[ -e \(path) ]").status == 1)
    #expect(host.calls.contains("restart helix-way-back-\(shortDigest(path)).timer"))
    #expect(try apply("good", to: path, isLockedOut: false) == 0)
    #expect(try host.run("ls /etc/systemd/system/").output == "")
    #expect(try apply("bad", to: path, isLockedOut: true) == Int32(BackgroundScript.takenBack))
    #expect(try host.run("cat \(path)").output == "good\n")
  }

  @Test("confirming one file leaves the timer and the copy of a concurrent write")
  func concurrentWrites() throws {
    try host.root.write("old\n", to: "etc/hosts.deny")
    for script in try instructions(writing: "bad", to: "/etc/hosts.deny").prefix(3).map(\.script) {
      _ = try host.run(try #require(script))
    }
    #expect(try host.run("cat /etc/hosts.deny").output == "bad\n")
    #expect(try apply("good", to: "/etc/hosts.allow", isLockedOut: false) == 0)
    #expect(try host.run("ls /etc/systemd/system/*.timer | wc -l").output == "1\n")
    _ = try host.run("sh \(Self.state)-*/script")
    #expect(try host.run("cat /etc/hosts.deny /etc/hosts.allow").output == "old\ngood\n")
  }

  @Test("a confirmed write keeps the copies that a later service restart rolls back to")
  func keepsCopies() throws {
    try host.root.write("old\n", to: "etc/ssh/sshd_config")
    for path in ["/etc/ssh/sshd_config", "/etc/hosts.deny"] {
      #expect(try apply("new", to: path, isLockedOut: false) == 0)
    }
    #expect(try host.run("cat \(Self.state)/files/*/content").output == "old\n")
  }

  @Test("a host without systemd gets the file without a timer")
  func withoutSystemd() throws {
    _ = try host.run("rmdir /run/systemd/system")
    #expect(try apply("new", to: "/etc/hosts.deny", isLockedOut: false) == 0)
    #expect(try host.run("cat /etc/hosts.deny").output == "new\n" && host.calls.isEmpty)
  }

  @Test("a file that a service must load starts no timer")
  func inertFile() throws {
    #expect(try apply("new", to: "/etc/nftables.conf", isLockedOut: false) == 0)
    #expect(host.calls.isEmpty)
  }
}
