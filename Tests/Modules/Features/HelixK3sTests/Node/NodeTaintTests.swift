import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("taints of nodes")
struct NodeTaintTests {
  private static let hosts = ["master-1", "master-2", "worker-1", "worker-2"]
  private static let ciliumTaintKey = "node.cilium.io/agent-not-ready"

  /// Returns a cluster in which a taint is declared but missing from every node.
  private func scenario(
    _ taint: String, config: String = "", annotation: String = "-", _ extraLines: String = ""
  ) throws -> K3sScenario {
    var scenario = try K3sScenario(
      "server master-1 server", "server master-2 server", "agent worker-1 agent",
      "agent worker-2 agent", "config node-taint [\(taint)]",
      Self.hosts.map { "marks \($0) \(annotation) {} []" }.joined(separator: "\n"), extraLines)
    for host in Self.hosts { try scenario.setConfig(of: host, adding: config) }
    return scenario
  }

  private func taintSteps(_ plan: Plan) -> [Step] {
    plan.graph.steps.filter { $0.id.address.kind == "k3s-node" }
  }

  private func kubectlCalls(_ step: Step?) throws -> [String] {
    let kubectl = try FakeKubectl()
    let result = try kubectl.perform(try #require(step?.instructions.first?.script))
    #expect(result.status == 0, "\(result.all)")
    return kubectl.calls
  }

  private func predecessors(of step: Step, in plan: Plan) -> Set<StepID> {
    plan.graph.steps.reversed().reduce(into: Set(step.after)) { found, other in
      if found.contains(other.id) { found.formUnion(other.after) }
    }
  }

  @Test(
    "does not re-add a NoExecute or startup taint after it was removed",
    arguments: [
      "\(ciliumTaintKey):NoExecute", "\(ciliumTaintKey):NoSchedule",
      "example.org/starting:NoExecute",
      "node.cloudprovider.kubernetes.io/uninitialized:NoSchedule",
      "agent.datadoghq.com/not-ready:NoSchedule",
    ])
  func removedTaint(taint: String) throws {
    let recorded = try scenario(taint, annotation: "taint/\(taint)").plan()
    #expect(taintSteps(recorded).count == 0 && recorded.warnings == [])
    let configured = try scenario(taint, config: "node-taint: ['\(taint)']").plan()
    #expect(configured.changedAddresses == [])
    #expect(configured.warnings.count == (taint.hasPrefix("example") ? 4 : 0))
  }

  @Test("does not re-add a startup taint set in an adopted node's flags or config.yaml.d")
  func skipsTaintOnAdoptedNode() throws {
    let taint = "\(Self.ciliumTaintKey)=true:NoExecute"
    let dropIn = ["\(K3sInstallation.config).d/a.yaml": "node-taint+: ['\(taint)']\n"]
    for host in [
      K3sInstallation(command: "server --token k3s-token --node-taint \(taint)"),
      K3sInstallation(command: "server --token k3s-token", files: dropIn),
    ] {
      var scenario = try K3sScenario("server master-1 server", "config node-taint [\(taint)]")
      try scenario.adopt("master-1", host)
      #expect(taintSteps(try scenario.plan()).count == 0)
    }
  }

  @Test("restores a NoSchedule taint without reapplying NoExecute taints")
  func restoresNoScheduleTaint() throws {
    let names = "taint/a:NoExecute,taint/b:NoExecute,taint/gpu:NoSchedule"
    let plan = try scenario(
      "a:NoExecute,b:NoExecute,gpu:NoSchedule", annotation: names,
      #"marks master-1 \#(names) {} [{"key":"b","effect":"NoExecute"}]"#
    ).plan()
    #expect(
      try kubectlCalls(taintSteps(plan).first) == ["taint node master-1 --overwrite gpu:NoSchedule"]
    )
  }

  @Test("records a new node's startup taint in the tracking annotation without reapplying it")
  func recordsTaintOfNewNode() throws {
    let taint = "\(Self.ciliumTaintKey):NoExecute"
    let scenario = try K3sScenario("server master-1 fresh", "config node-taint [\(taint)]")
    #expect(try scenario.writtenConfig(on: "master-1")?["node-taint"]?.texts == [taint])
    #expect(
      try kubectlCalls(taintSteps(scenario.plan()).first) == [
        "annotate node master-1 --overwrite helix.infra/marks=taint/\(taint)"
      ])
  }

  @Test(
    "applies a new NoExecute taint one node at a time, before updating the annotation and config",
    arguments: ["", "config debug true", "runs v1.28.5+k3s1\nturns before: a | after: b"])
  func newNoExecuteTaint(extraLines: String) throws {
    let plan = try scenario("db:NoExecute", extraLines).plan()
    let taintSteps = taintSteps(plan)
    try #require(taintSteps.map(\.id.address.host?.rawValue) == Self.hosts)
    for (earlier, later) in zip(taintSteps, taintSteps.dropFirst()) {
      #expect(later.after.contains(earlier.id))
    }
    for taintStep in taintSteps {
      let write = plan.graph.steps.first {
        $0.id.address.kind == "k3s-config" && $0.host == taintStep.id.address.host
      }
      let earlier = predecessors(of: try #require(write), in: plan)
      #expect(earlier.contains(taintStep.id))
    }
    #expect(
      try kubectlCalls(taintSteps.last).dropFirst() == [
        "taint node worker-2 --overwrite db:NoExecute",
        "annotate node worker-2 --overwrite helix.infra/marks=taint/db:NoExecute",
      ])
  }

  @Test(
    "a NoExecute taint rollout waits for the before-all hook and checks pods even on the last node")
  func hookOrderAndLastNode() throws {
    let plan = try scenario("db:NoExecute", "config debug true\nturns before-all: a").plan()
    #expect(taintSteps(plan).first?.after.contains { $0.address == BeforeAllHook.address } == true)
    #expect(try kubectlCalls(taintSteps(plan).last).first?.hasPrefix("get pods") == true)
  }

  @Test("fails if evicted pods have no ready replacements", arguments: ["True", "False"])
  func requiresReadyReplacementPods(ready: String) throws {
    let host = try ShellHost()
    try host.write(
      "master-1|shop|ReplicaSet|web|True|\nmaster-1|shop|DaemonSet|logs|True|\n", to: "pods")
    try host.write(
      "master-1|shop|ReplicaSet|web|True|2026-01-01T00:00:00Z\nworker-1|shop|ReplicaSet|web|\(ready)|\n",
      to: "evicted")
    try host.program(
      "k3s",
      #"cd "$ROOT"; case $3 in get) cat pods ;; taint) cp evicted pods ;; annotate) ;; *) exit 1 ;; esac"#
    )
    try host.program("sleep", "true")
    try host.program("date", #"echo $(($(wc -l <"$ROOT/calls") * 40))"#)
    let first = try #require(taintSteps(try scenario("db:NoExecute").plan()).first)
    let result = try host.apply(first.instructions)
    #expect(result.status == (ready == "True" ? 0 : 1), "\(result.all)")
    #expect(result.errors.contains("shop/ReplicaSet/web") == (ready == "False"))
  }
}
