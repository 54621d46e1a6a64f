import HelixLinode
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import Testing

@Suite("the Linode instances of one cluster")
struct PoolPowerTests {
  private let own =
    "machine 101 burst-1 600\nmachine 102 burst-2 600\nmachine 103 burst-3 600 offline"
  private let foreign = "machine 104 burst-4 600 other\nmachine 105 burst-5 600 other offline"

  private func changes(_ plan: Plan) -> [String] {
    plan.graph.steps.flatMap(\.instructions).map(\.summary).sorted()
  }

  @Test("a failover to EKS deletes only the machines without volumes, and powers off the others")
  func stops() throws {
    let plan = try PoolPlanCase("stop-pool-machines burst-1 burst-4", own, foreign).makePlan()
    #expect(
      changes(plan) == ["delete Linode instance burst-1", "power off Linode instance burst-2"])
    #expect(fixtureText(of: plan).contains("still billed: burst-2, burst-3"))
  }

  @Test(
    "changes no machine that only the cluster name identifies",
    arguments: ["stop-pool-machines burst-4", "stop-recorded-machines", "start-pool-machines"])
  func lostSite(operation: String) throws {
    let plan = try PoolPlanCase(operation, foreign, server: "silent").makePlan()
    #expect(plan.refusals.count == 1 && plan.graph.steps.isEmpty)
  }

  @Test(
    "the recorded CA identifies the machines only if no server is reachable",
    arguments: [("stop-recorded-machines", "silent"), ("stop-recorded-machines another", "server")])
  func recordedCA(operation: String, server: String) throws {
    let plan = try PoolPlanCase(operation, own, foreign, server: server).makePlan()
    #expect(
      changes(plan) == ["power off Linode instance burst-1", "power off Linode instance burst-2"])
  }

  @Test("a plan keeps a powered-off machine that has no node, and warns about it")
  func keepsPoweredOffMachine() throws {
    let plan = try PoolPlanCase("machine 107 burst-7 9000 offline", "machine 108 burst-8 9000")
      .makePlan()
    let deletions = changes(plan).filter { $0.hasPrefix("delete Linode") }
    #expect(deletions == ["delete Linode instance burst-8"])
    #expect(fixtureText(of: plan).contains("powered off, and still billed: burst-7"))
  }

  @Test(
    "a recently created machine that is powered off and has no node is replaced and kept",
    arguments: ["current", "old"])
  func poweredOffMachineIsNotJoining(template: String) throws {
    let plan = try PoolPlanCase("machine 101 burst-1 600 \(template) offline").makePlan()
    #expect(PoolPlanCase.stepNames(of: plan) == ["create", "join", "size"])
    #expect(plan.graph.steps.map(\.title).contains("create burst-2"))
  }

  @Test("a failback powers on the cluster's machines", arguments: ["server", "stopped-server"])
  func starts(server: String) throws {
    let node = "node burst-3 lost pool=burst provider=linode://103"
    let plan = try PoolPlanCase("start-pool-machines", own, foreign, node, server: server)
      .makePlan()
    #expect(changes(plan) == ["power on Linode instance burst-3"])
  }

  @Test("a failback keeps machines powered off if the restored cluster does not have their nodes")
  func machinesNewerThanSnapshot() throws {
    let plan = try PoolPlanCase(
      "start-pool-machines", own, foreign, "machine 106 burst-6 9000",
      "node burst-3 lost pool=burst provider=linode://3"
    ).makePlan()
    #expect(changes(plan) == ["power off Linode instance burst-6"])
    #expect(fixtureText(of: plan).contains("still billed: burst-3, burst-6"))
  }

  @Test("a failback starts no machine if a running server cannot list the nodes")
  func unknownNodes() throws {
    let cluster = try PoolPlanCase("start-pool-machines", own).cluster
    let observation = try cluster.observation { _, fact in
      fact.rawValue == "k3s-nodes" ? "silent\n" : nil
    }
    let plan = try planCluster(cluster, observation)
    #expect(plan.graph.steps.isEmpty)
    #expect(plan.refusals.contains { $0.summary.contains("which Linode instances have a node") })
  }

  @Test("pool list neither counts nor prices the machines of another cluster with the same name")
  func report() throws {
    let cluster = try PoolPlanCase(own, foreign).cluster
    let inventory = cluster.inventory
    let query = try PoolQuery(
      try #require(inventory.cluster), try #require(inventory.linode), inventory: inventory)
    #expect(query.requestsToServers["master-1"]?.contains { $0.id.rawValue == "k3s-state" } == true)
    let pools = try query.report(cluster.observation { _, _ in nil }).pools
    #expect(pools.flatMap(\.machines).map(\.name) == ["burst-1", "burst-2", "burst-3"])
    #expect(pools.map(\.price) == [22_500])
  }
}
