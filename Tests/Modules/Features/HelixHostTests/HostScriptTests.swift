@testable import HelixHost
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("host resources: scripts against stub programs")
struct HostScriptTests {
  private let host: ShellHost

  init() throws { host = try ShellHost.withSystemd() }

  /// Plans a task with facts from the stubs, or with `answer` as the output of every fact.
  private func plan(
    _ module: String, _ arguments: [String: String], answer: String? = nil
  ) throws -> Plan {
    let resource = try NativeModules.resource(for: TaskCall(module, strings: arguments))
    var answers: [FactID: FactAnswer] = [:]
    for request in resource.requiredFacts.map(\.request) {
      let output = try answer ?? host.run(script: request.script).output
      answers[request.id] = FactAnswer(status: 0, output: output)
    }
    return try planResource(resource, Observation(hosts: [TaskCall.testHost: .answered(answers)]))
  }

  private func apply(_ plan: Plan) throws -> ProcessResult {
    try host.apply(try #require(plan.graph.steps.first?.instructions.first?.script))
  }

  @Test(
    "uses systemctl is-enabled to check whether an init script starts at boot",
    arguments: ["disabled", ""])
  func initScript(state: String) throws {
    try host.stub(
      "systemctl",
      """
      [ "$1" = show ] || exec echo \(state)
      printf '%s\\n' Id=a.service LoadState=loaded ActiveState=active UnitFileState=generated \\
        SourcePath=/etc/init.d/a
      """)
    let plan = try plan("service", ["name": "a", "enabled": "true"])
    #expect(plan.changes.flatMap(\.fields).map(\.after) == ["enabled"])
  }

  @Test(
    "a service task fails if an unmet systemd condition keeps the unit from starting",
    arguments: ["no", "yes"])
  func condition(result: String) throws {
    try host.stub(
      "systemctl",
      "case $1 in is-active) exit 3 ;; show) echo \(result) ;; status) echo Condition ;; esac")
    let plan = try plan(
      "service", ["name": "a", "state": "started"],
      answer: "Id a.service\nLoadState loaded\nActiveState inactive\n")
    #expect(try apply(plan).status == (result == "no" ? 1 : 0))
  }

  @Test("comments out swap in fstab")
  func swap() throws {
    try host.root.write("/dev/a / ext4\n/dev/b none swap\n", to: "etc/fstab")
    let plan = try plan("mount", ["fstype": "swap", "state": "absent"], answer: "listed /dev/b\n")
    #expect(try apply(plan).status == 0)
    #expect(host.root.text(of: "etc/fstab") == "/dev/a / ext4\n#/dev/b none swap\n")
  }

  @Test(
    "warns if a task that names one swap area also disables others",
    arguments: [["path": "none", "src": "/swapfile"], ["path": "/swapfile"]])
  func namedSwap(selection: [String: String]) throws {
    let arguments = selection.merging(["fstype": "swap", "state": "absent"]) { $1 }
    let only = try plan("mount", arguments, answer: "active /swapfile\nlisted /swapfile\n")
    #expect(only.pendingChanges.count == 1 && only.warnings.isEmpty)
    let several = try plan("mount", arguments, answer: "listed /swapfile\nlisted /dev/b\n")
    #expect(
      several.warnings.map(\.summary) == ["the task names /swapfile, but also disables /dev/b"])
  }

  @Test("removes a new directory whose owner cannot be set")
  func directory() throws {
    try host.stub("chown", "exit 1")
    let plan = try plan(
      "file", ["path": "/var/lib/a/b", "state": "directory", "owner": "x", "mode": "0755"])
    #expect(try apply(plan).status == 1)
    #expect(try host.apply("ls /var/lib/").output == "")
  }
}
