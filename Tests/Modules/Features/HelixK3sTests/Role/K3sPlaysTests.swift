import Foundation
@testable import HelixApp
@testable import HelixClusterRecord
@testable import HelixFailover
import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Tests the k3s role across several plays, on hosts outside the cluster, and in targeted plans.
@Suite("k3s plays")
struct K3sPlaysTests {
  private static let freshCluster = """
    version v1.29.1+k3s2
    endpoint 192.0.2.10
    server master-1 fresh
    server master-2 fresh
    server master-3 fresh
    agent worker-1 fresh
    """

  @Test("separate plays for servers and agents produce the same steps as one play")
  func serversThenAgents() throws {
    let cluster = try K3sCaseCluster(Self.freshCluster)
    let together = try plan(cluster, [["master-1", "master-2", "master-3", "worker-1"]])
    let apart = try plan(cluster, [["master-1", "master-2", "master-3"], ["worker-1"]])
    let steps = { (plan: Plan) in Set(plan.graph.steps.filter { $0.host != nil }.map(\.id)) }
    #expect(apart.deferred.isEmpty)
    #expect(steps(apart) == steps(together))
  }

  @Test("defers agents if their play runs before the servers' play")
  func agentsThenServers() throws {
    let cluster = try K3sCaseCluster(Self.freshCluster)
    let plan = try plan(cluster, [["worker-1"], ["master-1", "master-2", "master-3"]])
    #expect(Set(plan.deferred.compactMap(\.address.host)) == ["worker-1"])
    let joins = plan.graph.steps.filter { $0.quorumCost == .membership }
    #expect(joins.map(\.host) == ["master-1", "master-2", "master-3"])
    for (join, before) in zip(joins.dropFirst(), joins) {
      #expect(join.after.contains { $0.address == before.id.address })
    }
  }

  @Test("reports a host that is neither a server nor an agent")
  func hostOutsideCluster() throws {
    let cluster = try K3sCaseCluster(Self.freshCluster)
    let call = RoleCall(
      role: K3sRole.role.name, hosts: ["master-1", "balancer-1"],
      location: cluster.placeholderLocation)
    let problems = #expect(throws: Diagnostics.self) {
      try Catalogue.core.resources(for: call, inventory: cluster.inventory)
    }
    #expect(problems?.all.first?.summary == "balancer-1: not a server or agent of cluster helix")
  }

  @Test("targeting an agent includes the servers that it joins through")
  func targetedAgent() throws {
    let cluster = try K3sCaseCluster(Self.freshCluster)
    let hosts: [HostName] = ["master-1", "master-2", "master-3", "worker-1"]
    let whole = try plan(cluster, [hosts])
    let targeted = try plan(cluster, [hosts], targets: ["worker-1/*"])
    #expect(targeted.graph == whole.graph)
    let first = try plan(cluster, [hosts], targets: ["master-1/*"])
    #expect(Set(first.graph.steps.map(\.host)) == ["master-1"])
  }

  private static let clusterWithHooks = """
    version v1.29.1+k3s2
    upgrade ssh
    endpoint 192.0.2.10
    config kubelet-arg [max-pods=60]
    server-config disable [traefik,servicelb]
    server-config secrets-encryption true
    server master-1 server
    agent worker-1 agent
    agent worker-2 agent
    turns before-all: one | before: two | after: three | after-all: four
    """

  @Test("before-all and after-all hooks run once, even in a targeted plan or with several plays")
  func hooks() throws {
    let cluster = try K3sCaseCluster(Self.clusterWithHooks)
    let targeted = try plan(cluster, [["master-1", "worker-1"]], targets: ["worker-1/k3s-config"])
    let kinds = targeted.pendingChanges.map(\.address.kind)
    #expect(kinds.first == "before-all" && kinds.last == "after-all", "\(kinds)")
    #expect(kinds.contains("after"))
    let plays = try plan(cluster, [["master-1"], ["worker-1", "worker-2"]])
    let both = plays.pendingChanges.map(\.address.kind)
    #expect(both.filter { $0.hasSuffix("-all") } == ["before-all", "after-all"], "\(both)")
    #expect(both.first == "before-all" && both.last == "after-all", "\(both)")
  }

  @Test("warns that hooks do not run during a restore from a snapshot")
  func restoreSkipsHooks() throws {
    var cluster = try K3sCaseCluster(
      Self.clusterWithHooks.replacingOccurrences(of: "master-1 server", with: "master-1 fresh")
        .replacingOccurrences(of: " agent\n", with: " fresh\n"))
    cluster.operation = RestoreSiteData(
      snapshot: ClusterRecord.Snapshot(name: "on-demand-1", folder: "home", saved: 0, from: "home"))
    let plan = try planCluster(cluster, cluster.observation { _, _ in nil })
    #expect(plan.refusals.isEmpty && plan.pendingChanges.contains { $0.address.kind == "restore" })
    #expect(plan.warnings.contains { $0.summary.hasSuffix("do not run during a restore") })
  }

  @Test("a failover installs the config on a server that is still running")
  func restoreOntoRunningServer() throws {
    var scenario = try K3sScenario("server master-1 server")
    scenario.cluster.operation = RestoreSiteData(
      snapshot: ClusterRecord.Snapshot(name: "a-1", folder: "home", saved: 0, from: "home"),
      disablesScheduler: true)
    let path = "/etc/rancher/k3s/config.yaml"
    let write = try #require(try scenario.plannedWrite(to: path, on: "master-1"))
    #expect(write.path == path && write.content.displayText.contains("disable-scheduler"))
  }

  @Test(
    "after an interrupted restore, the restored server starts only once its peer's data is moved aside"
  )
  func startAfterInterruptedRestore() throws {
    var scenario = try K3sScenario(
      "server master-1 stopped-server", "server master-2 stopped-server")
    scenario.cluster.operation = StartRestoredServer()
    let state = try K3sScenario.profile("stopped-server", "k3s-state")
    scenario.answers = [
      "master-1/k3s-state": "\(state)\nrestored-from a-1\n", "master-1/k3s-restored": "yes\n",
      "master-2/k3s-state": "\(state)\nstopped-for a-1\n", "master-2/k3s-restored": "",
    ]
    let plan = try scenario.plan()
    #expect(try plan.runs("cluster/restore#start", after: "cluster/restore#move-master-2"))
    // A webhook could reject the deletion of the node password.
    let scripts = try plan.requireStep("cluster/restore#start").instructions.compactMap(\.script)
    let pause = try #require(scripts.firstIndex { $0.contains("pause admission webhooks") })
    #expect(scripts[pause + 1].contains("node-password"))
  }

  @Test("a restored server keeps unreachable pool nodes only on request", arguments: [false, true])
  func poolNodes(areKept: Bool) throws {
    var scenario = try K3sScenario("server master-1 stopped-server")
    scenario.cluster.operation = StartRestoredServer(keepsPoolNodes: areKept)
    scenario.answers = ["master-1/k3s-restored": "yes\n"]
    let host = try ShellHost()
    try host.program("systemctl", "true")
    try host.program(
      "k3s",
      """
      case $* in
      *'get nodes -l !helix.infra/pool '*) echo retired Unknown ;;
      *'get nodes '*) echo burst-1 Unknown; echo retired Unknown ;;
      esac
      """)
    let step = try scenario.plan().requireStep("cluster/restore#forget")
    let result = try host.apply(step.instructions)
    #expect(result.status == 0, "\(result.all)")
    let calls: String = try host.calls.joined(separator: "\n")
    #expect(calls.contains(areKept ? "delete node retired --" : "delete node burst-1 retired --"))
  }

  @Test(
    "a failover moves a peer's data only after the reset, and resumes between those steps",
    arguments: [false, true])
  func failoverMovesDataLast(isResumed: Bool) throws {
    var scenario = try K3sScenario(
      "server master-1 stopped-server", "server master-2 stopped-server")
    scenario.cluster.operation = RestoreSiteData(
      snapshot: ClusterRecord.Snapshot(name: "a-1", folder: "home", saved: 0, from: "home"))
    if isResumed {
      let state = try K3sScenario.profile("stopped-server", "k3s-state")
      scenario.answers["master-1/k3s-state"] = "\(state)\nrestored-from a-1\n"
      scenario.answers["master-2/k3s-state"] = "\(state)\nstopped-for a-1\n"
    }
    let plan = try scenario.plan()
    func stopScript(_ host: String) throws -> String {
      try plan.requireStep("cluster/restore#stop-\(host)").instructions.compactMap(\.script)
        .joined()
    }
    #expect(plan.refusals.isEmpty)
    #expect(try plan.runs("cluster/restore#move-master-2", after: "cluster/restore#reset"))
    #expect(try stopScript("master-2").contains("helix-stopped-for"))
    #expect(try !stopScript("master-2").contains("before-restore"))
    #expect(try stopScript("master-1").contains("helix-restored") == !isResumed)
  }

  private func plan(
    _ cluster: K3sCaseCluster, _ plays: [[HostName]], targets: [String] = []
  ) throws -> Plan {
    var stages: [Stage] = []
    for (number, hosts) in plays.enumerated() {
      var call = RoleCall(
        role: K3sRole.role.name, hosts: hosts,
        earlier: number == 0 ? [:] : [K3sRole.role.name: plays[..<number].flatMap(\.self)],
        location: cluster.placeholderLocation)
      call.laterRoles = number == plays.count - 1 ? [] : [K3sRole.role.name]
      let resources = try Catalogue.core.resources(for: call, inventory: cluster.inventory)
      stages.append(Stage(title: "play", items: [Stage.Item(resources: resources)]))
    }
    let desired = try DesiredState(stages: stages).targeting(targets)
    var observation = try cluster.observation { _, _ in nil }
    for artifact in desired.artifacts(observation, fingerprints: PlainFingerprints()) {
      observation.checksums[artifact] = "sha256-of-\(artifact.release)"
    }
    return try Planner.plan(desired, observation: observation, fingerprints: PlainFingerprints())
  }
}
