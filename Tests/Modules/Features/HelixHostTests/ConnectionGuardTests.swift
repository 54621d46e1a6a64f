@testable import HelixHost
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the rollback timer for files that take effect immediately")
struct ConnectionGuardTests {
  private static let stateDirectory = "/var/lib/helix-infra/way-back"
  private let host: ShellHost

  init() throws {
    host = try ShellHost.withSystemd()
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

  /// Runs the step; if `isLockedOut` is true, the timer fires during the wait for a new connection.
  private func apply(_ text: String, to path: String, isLockedOut: Bool) throws -> Int32 {
    for instruction in try instructions(writing: text, to: path) {
      if case .wait(let wait) = instruction {
        #expect(wait.isOnNewConnection == true)
        if isLockedOut { _ = try host.apply("sh \(Self.stateDirectory)-*/script") }
        continue
      }
      let status = try host.apply(try #require(instruction.script)).status
      if status != 0 { return status }
    }
    return 0
  }

  @Test(
    "restores a file's previous content if writing the file blocks SSH access",
    arguments: [
      "/etc/hosts.deny", "/etc/hosts.allow", "/etc/ssh/sshd_config",
      "/etc/ssh/sshd_config.d/site.conf",
    ])
  func rollsBack(_ path: String) throws {
    #expect(
      try apply("bad", to: path, isLockedOut: true) == Int32(BackgroundScript.rolledBackStatus))
    #expect(try host.apply("[ -e \(path) ]").status == 1)
    #expect(try host.calls.contains("restart helix-way-back-\(shortDigest(path)).timer"))
    #expect(try apply("good", to: path, isLockedOut: false) == 0)
    #expect(try host.apply("ls /etc/systemd/system/").output == "")
    #expect(
      try apply("bad", to: path, isLockedOut: true) == Int32(BackgroundScript.rolledBackStatus))
    #expect(try host.apply("cat \(path)").output == "good\n")
  }

  @Test("cancelling one file's rollback timer leaves another file's timer running")
  func concurrentWrites() throws {
    try host.root.write("old\n", to: "etc/hosts.deny")
    for script in try instructions(writing: "bad", to: "/etc/hosts.deny").prefix(3).map(\.script) {
      _ = try host.apply(try #require(script))
    }
    #expect(try host.apply("cat /etc/hosts.deny").output == "bad\n")
    #expect(try apply("good", to: "/etc/hosts.allow", isLockedOut: false) == 0)
    #expect(try host.apply("ls /etc/systemd/system/*.timer | wc -l").output == "1\n")
    _ = try host.apply("sh \(Self.stateDirectory)-*/script")
    #expect(try host.apply("cat /etc/hosts.deny /etc/hosts.allow").output == "old\ngood\n")
  }

  @Test("keeps backups after a write so that a later service restart can be rolled back")
  func keepsBackups() throws {
    try host.root.write("old\n", to: "etc/ssh/sshd_config")
    for path in ["/etc/ssh/sshd_config", "/etc/hosts.deny"] {
      #expect(try apply("new", to: path, isLockedOut: false) == 0)
    }
    #expect(try host.apply("cat \(Self.stateDirectory)/files/*/content").output == "old\n")
  }

  @Test("writes the file without a rollback timer if the host has no systemd")
  func withoutSystemd() throws {
    _ = try host.apply("rmdir /run/systemd/system")
    #expect(try apply("new", to: "/etc/hosts.deny", isLockedOut: false) == 0)
    #expect(try host.apply("cat /etc/hosts.deny").output == "new\n" && host.calls.isEmpty)
  }

  @Test("starts no timer for a file that takes effect only when a service loads it")
  func fileLoadedByService() throws {
    #expect(try apply("new", to: "/etc/nftables.conf", isLockedOut: false) == 0)
    #expect(try host.calls.isEmpty)
  }

  /// Starts the timer for a change of /etc/nftables.conf, and returns the change's exit status.
  private func runGuardedChange(_ change: String, _ rollback: RollbackTimer.Rollback) throws
    -> Int32
  {
    let instructions = ConnectionGuard.guarding(
      change, on: "node-1", title: "change", files: ["/etc/motd", "/etc/nftables.conf"],
      rollback: rollback)
    return try host.apply(try #require(instructions.first?.script)).status
  }

  private func confirmConnection() throws -> Int32 {
    try host.apply(
      try #require(RollbackTimer().confirmationInstructions(on: "node-1").last?.script)
    ).status
  }

  @Test("immediately rolls back a service and its files if the service change fails")
  func failedChange() throws {
    try host.root.write("old\n", to: "etc/nftables.conf")
    #expect(try apply("new", to: "/etc/nftables.conf", isLockedOut: false) == 0)
    let rollback = RollbackTimer.Rollback.unit("a.service", commands: ["disable --now", "mask"])
    #expect(
      try runGuardedChange("false\nsystemctl unreachable", rollback)
        == Int32(BackgroundScript.rolledBackStatus))
    #expect(try host.apply("cat /etc/nftables.conf; ls /etc/systemd/system/").output == "old\n")
    #expect(
      try host.calls == [
        "enable --quiet --no-reload helix-way-back.timer", "daemon-reload",
        "restart helix-way-back.timer",
        "disable --now -- a.service", "mask -- a.service",
        "disable --quiet --no-reload --now helix-way-back.timer", "daemon-reload",
      ])
  }

  @Test(
    "the rollback timer restores a kernel parameter, unless a newer run has connected to the host",
    arguments: [false, true])
  func restoresKernelParameter(hasNewerRun: Bool) throws {
    #expect(
      try runGuardedChange("echo 1 >/run/value", .parameter(file: "/run/value", value: "0 it's"))
        == 0)
    if hasNewerRun { _ = try host.apply("echo newer >\(LockQuery.fencePath)") }
    _ = try host.apply("sh \(Self.stateDirectory)/script")
    #expect(try host.apply("cat /run/value").output == (hasNewerRun ? "1\n" : "0 it's\n"))
    #expect(try host.calls.contains { $0.hasPrefix("try-restart networking") } == !hasNewerRun)
    #expect(try confirmConnection() == (hasNewerRun ? 0 : Int32(BackgroundScript.rolledBackStatus)))
  }

  @Test(
    "cleans up a rollback timer left by an earlier helix-infra version",
    arguments: [false, true])
  func timerOfEarlierVersion(hasFired: Bool) throws {
    // Recreate the files that helix-infra left on a host as of commit 4621a412.
    _ = try host.apply(
      """
      mkdir -p /var/lib/helix-infra/way-back
      touch /var/lib/helix-infra/way-back/script /var/lib/helix-infra/way-back/runs
      touch /etc/systemd/system/helix-way-back.timer /etc/systemd/system/helix-way-back.service
      """)
    if hasFired {
      _ = try host.apply("rm /etc/systemd/system/*; touch /var/lib/helix-infra/way-back/taken-back")
    }
    #expect(try confirmConnection() == (hasFired ? 81 : 0))
    #expect(try host.calls.first == "stop helix-way-back.timer")
    #expect(try host.apply("ls /etc/systemd/system/; ls /var/lib/helix-infra/").output == "")
  }
}
