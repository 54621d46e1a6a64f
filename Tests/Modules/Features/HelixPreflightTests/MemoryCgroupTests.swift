import Foundation
import HelixCluster
import HelixModel
import HelixPlan
@testable import HelixPreflight
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the Raspberry Pi role")
struct MemoryCgroupTests {
  private static let path = "/boot/firmware/cmdline.txt"
  private static let original = "console=tty1 root=PARTUUID=1234-02 rootwait"
  private static let added = " cgroup_memory=1 cgroup_enable=memory"

  /// Plans the role and then k3s, for one server and the agent `worker-1`.
  private func plan(
    _ profile: String = "fresh", hasCgroup: Bool = false, file: String? = original + "\n",
    model: String = "Raspberry Pi 5 Model B", isWorkstation: Bool = false
  ) throws -> (plan: Plan, followUps: Int) {
    var scenario = try K3sScenario(
      "gives \(RoleSpec.raspberryPi.name)", "server-config secrets-encryption true",
      "server master-1 server", "agent worker-1 \(profile)")
    try scenario.setMachine(
      of: "worker-1", adding: "boot-id pi", file == nil ? "" : "cmdline-file \(Self.path)",
      without: hasCgroup ? "?" : "memory-")
    var desired = try scenario.cluster.desired(hosts: ["master-1", "worker-1"])
    let required = desired.requiredFacts.mapValues { Set($0) }
    var observation = try scenario.cluster.observation { scenario.answers["\($0)/\($1.rawValue)"] }
    let resources = [MemoryCgroup(host: "worker-1", location: nil)]
    desired.stages[0].items.insert(Stage.Item(resources: resources), at: 0)
    #expect(desired.requiredFacts.mapValues { Set($0) } == required)
    let followUps = desired.followUpFacts(observation, fingerprints: PlainFingerprints())
    for (host, requests) in followUps {
      let output = host == .controller ? isWorkstation ? "pi\n" : "pc\n" : "\(model)\n\(file ?? "")"
      var answers: [FactID: FactAnswer] = [:]
      if case .answered(let known)? = observation.hosts[host] { answers = known }
      answers[requests[0].id] = FactAnswer(status: 0, output: output)
      observation.hosts[host] = .answered(answers)
    }
    for artifact in desired.artifacts(observation, fingerprints: PlainFingerprints()) {
      observation.checksums[artifact] = "sha256-of-\(artifact.release)"
    }
    return (
      try Planner.plan(desired, observation: observation, fingerprints: PlainFingerprints()),
      followUps.count
    )
  }

  private func steps(of plan: Plan) -> [Step] {
    plan.graph.steps.filter { $0.id.address.kind == MemoryCgroup.kind }
  }

  @Test("edits cmdline.txt, reboots and installs k3s in one plan")
  func installs() throws {
    let plan = try plan().plan
    #expect(steps(of: plan).map(\.id.name) == ["backup", "write", "reboot"])
    #expect(
      plan.preflight.isEmpty
        && plan.pendingChanges.contains { $0.address.description == "worker-1/k3s-service" })
    let change = try #require(plan.pendingChanges.first { $0.address.kind == MemoryCgroup.kind })
    #expect(change.disruption == "reboots worker-1")
    #expect(change.fields.first?.diff?.contains("+\(Self.original)\(Self.added)") == true)
  }

  @Test("only reboots if an interrupted run has edited the file")
  func resumes() throws {
    let plan = try plan(file: Self.original + Self.added).plan
    #expect(steps(of: plan).map(\.id.name) == ["reboot"])
  }

  @Test("changes nothing on other hosts, and sends them no further request")
  func otherHosts() throws {
    for (plan, followUps) in [try plan(hasCgroup: true), try plan(file: nil)] {
      #expect(steps(of: plan).isEmpty && followUps == 0)
    }
    let other = try plan(model: "Radxa ROCK 5B").plan
    #expect(
      steps(of: other).isEmpty && other.preflight == ["refused: worker-1 has no memory cgroup"])
  }

  @Test("adds no line for an unreachable host, which the k3s role reports")
  func unreachable() throws {
    var facts = FactReader(observation: Observation(), fingerprints: PlainFingerprints())
    for runsWithK3s in [true, false] {
      let resource = MemoryCgroup(host: "worker-1", location: nil, runsWithK3s: runsWithK3s)
      let outcome = resource.outcome(whenUnreachable: Diagnostic("no route"), &facts)
      if case .deferred = outcome { #expect(!runsWithK3s) } else { #expect(runsWithK3s) }
    }
  }

  @Test(
    "never reboots a host that runs k3s, or the workstation",
    arguments: [("agent", false, "k3s runs on it"), ("fresh", true, "helix-infra runs on it")])
  func neverReboots(profile: String, isWorkstation: Bool, reason: String) throws {
    let first = try plan(profile, isWorkstation: isWorkstation).plan
    #expect(steps(of: first).map(\.id.name) == ["backup", "write"] && first.refusals.isEmpty)
    #expect(first.warnings.contains { $0.reason?.hasSuffix(reason) == true })
    #expect(!first.pendingChanges.contains { $0.address.description == "worker-1/k3s-service" })
    let second = try plan(profile, file: Self.original + Self.added, isWorkstation: isWorkstation)
    #expect(steps(of: second.plan).isEmpty)
  }

  @Test(
    "refuses a file without a command line",
    arguments: ["", "\nroot=/dev/sda2\n", "DO NOT EDIT THIS FILE\n\nIt has moved.\n"])
  func unusable(file: String) throws {
    let plan = try plan(file: file).plan
    #expect(steps(of: plan).isEmpty)
    #expect(plan.refusals.contains { $0.summary.hasSuffix("has no kernel command line") })
  }

  @Test(
    "adds the missing parameters to the first line only",
    arguments: [
      ("a=1", "a=1\(added)"), ("a=1 \r\nb\r\n", "a=1\(added)\r\nb\r\n"),
      ("a=1\n\(added)\n", "a=1\(added)\n\(added)\n"),
      ("cgroup_enable=memory\n", "cgroup_enable=memory cgroup_memory=1\n"),
      ("a=1\(added) cgroup_disable=memory", "a=1\(added) cgroup_disable=memory\(added)"),
      ("a=1\(added) b \n", "a=1\(added) b \n"),
    ])
  func edit(before: String, after: String) {
    #expect(KernelCommandLine(text: before, model: "").withMemoryCgroup == after)
  }

  @Test("does not reboot with a damaged file, and restores the backup")
  func damagedWrite() throws {
    let host = try ShellHost()
    let file = String(Self.path.dropFirst())
    try host.write(Self.original + "\n", to: file)
    let steps = steps(of: try plan().plan)
    for instruction in steps[0].instructions { #expect(try host.run(instruction).status == 0) }
    try host.write("console=tty1 ro", to: file)
    #expect(try host.run(try #require(steps[1].instructions.last)).status == 1)
    #expect(try host.run(try #require(steps[2].instructions.first)).status == 1)
    for instruction in steps[1].undo { #expect(try host.run(instruction).status == 0) }
    #expect(try host.read(file) == Self.original + "\n")
  }
}
