import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("Linode pools in a failover")
struct PoolFailoverTests {
  private let deletionConfig =
    "place pilot-light\ndelete-pool-machines burst-1 burst-3 burst-4 former-1"
  private let readyNode = "node burst-1 ready pool=burst provider=linode://101"

  @Test(
    "pauses pools with a warning at a failover site and in a drill",
    arguments: [
      ("pilot-light", "Linode pools are paused while the cluster runs at pilot-light"),
      ("home", "Linode pools are paused in a drill's copy of the cluster"),
    ])
  func pausesPools(site: String, summary: String) throws {
    let pools = try PoolPlanCase("place \(site)", "pool elastic 0 5", "pool-firewall disabled")
    let plan = try pools.makePlan()
    #expect(plan.graph.steps.isEmpty && plan.refusals.isEmpty)
    #expect(plan.warnings.map(\.summary) == [summary])
    #expect(try pools.cluster.desired(hosts: ["master-1"]).requiredFacts["linode"] == nil)
  }

  @Test("refuses to scale a paused pool", arguments: ["pilot-light", "home"])
  func refusesToScalePausedPool(site: String) throws {
    let pools = try PoolPlanCase("place \(site)", "scale burst 1")
    let error = #expect(throws: Diagnostics.self) { try pools.makePlan() }
    let summary = try #require(error?.all.first?.summary)
    #expect(summary.hasPrefix("cannot scale pool burst: Linode pools are paused"))
  }

  @Test("deletes only this cluster's machines, Nodes and node passwords, without draining")
  func deletesClusterMachines() throws {
    let plan = try PoolPlanCase(
      deletionConfig, "machine 101 burst-1 600", readyNode, "machine 102 former-1 600",
      "machine 103 burst-3 600 other", "machine 104 burst-4 600 deleting",
      "node burst-5 lost pool=burst provider=linode://105",
      "node worker-1 ready pool=burst provider=k3s://worker-1"
    ).makePlan()
    #expect(
      PoolPlanCase.stepNames(of: plan) == [
        "delete-burst-1", "delete-former-1", "node-burst-1", "node-burst-5", "password-former-1",
      ])
    for step in plan.graph.steps where step.id.name.hasPrefix("delete-") {
      #expect(step.after.isEmpty && step.instructions.count == 1)
    }
  }

  @Test("deletes no machine after a failover from a lost site, whose snapshot may lack volumes")
  func lostSite() throws {
    let plan = try PoolPlanCase(
      "place pilot-light", "delete-pool-machines", "machine 101 burst-1 600"
    ).makePlan()
    #expect(PoolPlanCase.stepNames(of: plan) == ["stop-burst-1"])
  }

  @Test("a planned failover powers off a running machine that had no node at the primary site")
  func machineWithoutNode() throws {
    let plan = try PoolPlanCase(
      deletionConfig, "machine 101 burst-1 600", readyNode, "machine 102 burst-2 9000"
    ).makePlan()
    #expect(
      Set(PoolPlanCase.stepNames(of: plan)) == ["delete-burst-1", "node-burst-1", "stop-burst-2"])
  }

  @Test("plans no deletions in a second run")
  func deletionIsIdempotent() throws {
    let plan = try PoolPlanCase(deletionConfig, "machine 101 burst-1 600 deleting").makePlan()
    #expect(plan.graph.steps.isEmpty && plan.refusals.isEmpty)
  }

  @Test("does not query Linode if there is no linode.yaml")
  func noPools() throws {
    let cluster = try K3sCaseCluster("server master-1 server\n\(deletionConfig)")
    let desired = try cluster.desired(hosts: ["master-1"])
    #expect(desired.requiredFacts["linode"] == nil)
  }

  @Test("refuses to delete pool machines if Linode's API or the cluster is unreachable")
  func refusesDeletionIfUnreachable() throws {
    let cases = [
      try PoolPlanCase(deletionConfig, "linode silent"),
      try PoolPlanCase(deletionConfig, "machine 101 burst-1 600", server: "stopped-server"),
    ]
    for pools in cases {
      let plan = try pools.makePlan()
      #expect(plan.refusals.count == 1 && plan.graph.steps.isEmpty)
    }
  }

  @Test("never deletes pool machines in a failover drill")
  func refusesDeletionInDrill() throws {
    let pools = try PoolPlanCase("place home", "delete-pool-machines", "machine 101 burst-1 600")
    let error = #expect(throws: Diagnostics.self) { try pools.makePlan() }
    #expect(error?.all.map(\.summary) == ["cannot delete Linode instances in a drill"])
  }

  @Test("recreates a pool after a failback, and deletes stale node passwords first")
  func recreatesPoolAfterFailback() throws {
    let plan = try PoolPlanCase().makePlan(uptime: 20)
    #expect(PoolPlanCase.stepNames(of: plan) == ["create", "join", "size"])
    #expect(String(describing: plan.graph.steps).contains("burst-1.node-password.k3s"))
  }

  @Test(
    "confirms that a Ready node without a Linode instance is unreachable before replacing the node")
  func staleNodes() throws {
    let plan = try PoolPlanCase(readyNode).makePlan(uptime: 20)
    #expect(
      PoolPlanCase.stepNames(of: plan) == ["confirm", "create", "delete-burst-1", "join", "size"])
    #expect(plan.graph.steps.filter { $0.after.isEmpty }.map(\.id.name) == ["confirm"])
  }

  @Test(
    "keeps a Ready node that has no Linode instance if the servers have been running for an hour"
  )
  func runningNodes() throws {
    let plan = try PoolPlanCase(readyNode).makePlan(uptime: 3600)
    #expect(plan.graph.steps.isEmpty)
    #expect(fixtureText(of: plan).contains("Linode lists no instances for these nodes: burst-1"))
  }
}
