import HelixModel
import HelixPlan
@testable import HelixRun
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("drains blocked by a PodDisruptionBudget")
struct BlockedDrainTests {
  static let upgrade = """
    runs v1.29.1+k3s2
    version v1.29.15+k3s1
    upgrade-servers drain=300
    upgrade-agents drain=300
    """
  private static let cluster = """
    endpoint 192.0.2.10
    config kubelet-arg [image-gc-high-threshold=55]
    server-config disable [traefik,servicelb]
    server-config secrets-encryption true
    server master-1 server
    server master-2 server
    server master-3 server
    agent worker-1 agent
    agent worker-2 agent
    """
  private static let servers = ["master-1", "master-2", "master-3"]
  private static let nodes = servers + ["worker-1", "worker-2"]

  private func plan(_ lines: String, blocking node: String) throws -> Plan {
    let cluster = try K3sCaseCluster(Self.cluster + "\n" + lines)
    let answers = [
      "os-packages": "age 1\nupdate linux-image-amd64 2 1\nend\n",
      "k3s-evictions":
        "budget\tshop\tdb\t{}\npod\tshop\tdb-1\t\(node)\tRunning\tCluster\t{}\tTrue\nanswered\n",
    ]
    let plan = try planCluster(cluster, cluster.observation { answers[$1.rawValue] })
    try #require(plan.refusals.isEmpty)
    return plan
  }

  /// Simulates an apply in which the first budget wait exits with `status`, and returns the successful steps.
  private func completedSteps(of plan: Plan, status: Int) -> [Step] {
    let failure = Diagnostic("blocked", evidence: .init(command: "", status: status, lastLines: []))
    let first = plan.graph.steps.first(where: \.mayDefer)?.id
    var walk = GraphWalk(plan.graph)
    while true {
      let batch = walk.begin(atMost: 1)
      let steps = batch.started + batch.rollbacks.map(\.step)
      if steps.isEmpty { return walk.outcomes.filter { $0.outcome == .done }.map(\.step) }
      for step in steps {
        _ = walk.end(step.id, step.id == first && status != 0 ? .failed(failure) : .done)
      }
    }
  }

  private func restartedHosts(_ steps: [Step]) -> [String] {
    steps.filter { ["restart", "reboot"].contains($0.id.name) }.compactMap { $0.host?.rawValue }
      .sorted()
  }

  @Test(
    "a requested reboot defers only the blocked node, and keeps its progress records",
    arguments: ["master-2", "worker-1"])
  func blockedReboot(node: String) throws {
    let blocked = try plan("reboot *", blocking: node)
    let steps = completedSteps(of: blocked, status: BackgroundScript.deferredStatus)
    #expect(restartedHosts(steps) == Self.nodes.filter { $0 != node })
    #expect(!steps.contains { $0.id.address.kind == "restart-progress" })
  }

  @Test(
    "defers only the blocked agent and makes the next agent the canary",
    arguments: [Self.upgrade, "os-update"])
  func blockedAgent(lines: String) throws {
    let blocked = try plan(lines, blocking: "worker-1")
    #expect(blocked.warnings.contains { $0.summary.hasPrefix("worker-1 may be deferred") })
    #expect(restartedHosts(completedSteps(of: blocked, status: 0)) == Self.nodes)
    #expect(restartedHosts(completedSteps(of: blocked, status: 1)) == Self.servers)
    let steps = completedSteps(of: blocked, status: BackgroundScript.deferredStatus)
    #expect(restartedHosts(steps) == Self.servers + ["worker-2"])
    #expect(steps.contains { $0.host == "worker-2" && $0.watch != nil })
  }

  @Test("defers all agents if a server is blocked, but still upgrades the other servers")
  func blockedServer() throws {
    let blocked = try plan(Self.upgrade, blocking: "master-2")
    let steps = completedSteps(of: blocked, status: BackgroundScript.deferredStatus)
    #expect(restartedHosts(steps) == ["master-1", "master-3"])
  }

  @Test(
    "runs the `after` hooks even if a server's upgrade is deferred",
    arguments: [Self.upgrade, "os-update"])
  func hooks(lines: String) throws {
    let hooks = "turns before-all: a | before: b | after: c | after-all: d"
    let blocked = try plan("\(lines)\n\(hooks)", blocking: "master-2")
    let steps = completedSteps(of: blocked, status: BackgroundScript.deferredStatus)
    let hooksRun = steps.compactMap { HookStep($0.id) }
    for phase in [HookStep.Phase.before, .after] {
      let hosts = hooksRun.filter { $0.phase == phase }.compactMap { $0.host?.rawValue }
      #expect(hosts.sorted() == Self.servers)
    }
    #expect(hooksRun.contains { $0.phase == .afterAll })
    #expect(restartedHosts(steps) == ["master-1", "master-3"])
  }

  @Test("with the upgrade controller, a blocked server defers the agents but not the other servers")
  func blockedControllerUpgrade() throws {
    let fixture = UpgradeCase(
      name: "blocked",
      text: """
        version v1.29.15+k3s1
        servers drain=300
        node master-1 v1.29.1+k3s2 server done
        node master-2 v1.29.1+k3s2 server done
        node master-3 v1.29.1+k3s2 server done
        node worker-1 v1.29.1+k3s2 done
        plan server-plan v1.29.1+k3s2
        plan agent-plan v1.29.1+k3s2
        blocks shop/db master-1
        blocks blog/web master-2
        """)
    let blocked = try Planner.plan(
      fixture.desired(), observation: fixture.observation(), fingerprints: PlainFingerprints())
    func upgraded(_ status: Int) -> [String] {
      completedSteps(of: blocked, status: status).filter { $0.id.name == "upgrade" }
        .map(\.id.address.scope.name)
    }
    #expect(upgraded(0) == ["master-3", "master-1", "master-2", "worker-1"])
    #expect(upgraded(BackgroundScript.deferredStatus) == ["master-3", "master-2"])
  }

  @Test("a node removal that is blocked by a disruption budget can be deferred and rolled back")
  func removal() throws {
    let blocked = try plan("remove worker-1", blocking: "worker-1")
    #expect(blocked.refusals.isEmpty)
    #expect(blocked.graph.steps.contains { $0.mayDefer && !$0.undo.isEmpty })
  }

  @Test(
    "defers a node only if a disruption budget blocks a dry-run drain",
    arguments: [
      ("node/worker-1 drained (server dry run)", 0),
      ("error when evicting pods/db-1: global timeout reached: 2m0s", 75),
      ("error when evicting pods/db-1: This pod has more than one PodDisruptionBudget", 75),
      ("The connection to the server was refused", 1),
    ])
  func dryRunDrain(output: String, expected: Int) throws {
    let steps = try plan(Self.upgrade, blocking: "worker-1").graph.steps.filter(\.mayDefer)
    let step = try #require(steps.first)
    let host = try ShellHost()
    try host.program("sleep", "true")
    try host.program("k3s", "echo '\(output)' >&2; exit \(min(expected, 1))")
    #expect(Int(try host.apply([step.instructions[1]]).status) == expected)
    #expect(try host.calls[0].hasPrefix("kubectl drain worker-1 --timeout=120s --dry-run=server"))
    #expect(try host.calls[0].contains("--force"))
  }
}
