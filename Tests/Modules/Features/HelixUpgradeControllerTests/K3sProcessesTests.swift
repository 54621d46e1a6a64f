import Foundation
import HelixModel
import HelixPlan
@testable import HelixUpgradeController
@testable import ResourceTestSupport
import Testing

/// Runs the k3s process search in a real shell, against a fake /proc.
@Suite("k3s process detection for k3s-upgrade")
struct K3sProcessesTests {
  private let procDirectory = FileManager.default.temporaryDirectory
    .appending(path: "helix-proc-\(UUID().uuidString)")

  private func addProcess(
    _ pid: Int, _ line: String, namespace: String = "pid:[1]",
    cgroup: String = "0::/system.slice/k3s.service"
  ) throws {
    let folder = procDirectory.appending(path: "\(pid)")
    try FileManager.default.createDirectory(
      at: folder.appending(path: "ns"), withIntermediateDirectories: true)
    try Data(line.utf8.map { $0 == UInt8(ascii: "|") ? 0 : $0 })
      .write(to: folder.appending(path: "cmdline"))
    try Data("\(cgroup)\n".utf8).write(to: folder.appending(path: "cgroup"))
    try FileManager.default.createSymbolicLink(
      atPath: folder.appending(path: "ns/pid").path, withDestinationPath: namespace)
  }

  private func findProcesses() throws -> K3sProcesses {
    let fact = K3sProcesses.fact
    let moved = Fact<K3sProcesses>(
      "moved",
      command: Script(
        fact.request.command.replacingOccurrences(of: "/proc", with: procDirectory.path)),
      parse: fact.parse, summary: fact.summary)
    defer { try? FileManager.default.removeItem(at: procDirectory) }
    return try ShellHost().ask(moved)
  }

  @Test("selects the service's process, and ignores other command lines that mention k3s")
  func selectsServiceProcess() throws {
    try addProcess(1, "/sbin/init|")
    try addProcess(700, "/bin/sh server|||")
    try addProcess(701, "/bin/sh|-c|journalctl -u k3s|", cgroup: "0::/user.slice/session-1.scope")
    try addProcess(702, "grep|k3s server|")
    try addProcess(703, "/usr/bin/vim|/etc/rancher/k3s/config.yaml|")
    #expect(try findProcesses().allProcesses.isEmpty)
    try addProcess(1, "/sbin/init|")
    try addProcess(812, "/bin/k3s server||")
    #expect(throws: Never.self) {
      let k3s = try findProcesses().allProcesses
      #expect(k3s.map(\.program) == ["/bin/k3s"] && k3s.map(\.unit) == ["k3s.service"])
      #expect(k3s.map(\.isOnHost) == [true] && k3s.map(\.pid) == [812])
    }
  }

  @Test("selects a containerized k3s only if there is no other k3s process")
  func containers() throws {
    try addProcess(1, "/sbin/init|")
    try addProcess(900, "/bin/sh/k3s agent|", namespace: "pid:[9]", cgroup: "0::/docker/abc")
    let alone = try findProcesses()
    #expect(
      alone.selectedProcesses.map(\.pid) == [900]
        && alone.selectedProcesses.map(\.programExists) == [false])
    try addProcess(1, "/sbin/init|")
    try addProcess(900, "/bin/sh/k3s agent|", namespace: "pid:[9]", cgroup: "0::/docker/abc")
    try addProcess(812, "/bin/k3s agent|", cgroup: "1:name=systemd:/system.slice/k3s-agent.service")
    let both = try findProcesses()
    #expect(both.allProcesses.count == 2 && both.selectedProcesses.map(\.pid) == [812])
    #expect(both.selectedProcesses.map(\.unit) == ["k3s-agent.service"])
  }

  @Test("detects a k3s process started manually without an absolute path")
  func startedManually() throws {
    try addProcess(1, "/sbin/init|")
    try addProcess(812, "k3s server|", cgroup: "0::/user.slice/user-0.slice/session-3.scope")
    let k3s = try #require(try findProcesses().selectedProcesses.first)
    #expect(k3s.program == "k3s" && !k3s.programExists && k3s.unit == "session-3.scope")
  }

  @Test("if k3s is a script, reports the path of the script instead of its interpreter")
  func interpreter() throws {
    try addProcess(1, "/sbin/init|")
    try addProcess(812, "/usr/bin/python3|/usr/local/bin/k3s|server|")
    #expect(try findProcesses().selectedProcesses.map(\.program) == ["/usr/local/bin/k3s"])
  }

  @Test("rejects an incomplete process list, and omits PIDs from the process summary")
  func parse() throws {
    #expect(throws: Diagnostic.self) {
      try K3sProcesses.fact.parse(FactAnswer(status: 0, output: "k3s 1 host there /k3s"))
    }
    let summaries = try ["812", "944"].map { pid in
      try K3sProcesses.fact.summary(
        K3sProcesses.fact.parse(
          FactAnswer(status: 0, output: "k3s \(pid) host there /k3s k3s.service\nsearched")))
    }
    #expect(Set(summaries) == ["/k3s k3s.service"])
  }
}
