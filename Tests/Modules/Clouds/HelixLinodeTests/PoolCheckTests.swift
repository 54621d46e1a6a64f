@testable import HelixLinode
import HelixLinodeAPI
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("pool check, and pools that have stopped")
struct PoolCheckTests {
  private static let stopped = [
    "linode-pool-record": #"record {"items":[{"data":{"burst.failed-joins":"3"}}]}"#
  ]

  @Test("reads the record with curl, or with kubectl if curl fails", arguments: [0, 127])
  func readsRecord(curlStatus: Int) throws {
    let list = #"echo '{"kind":"ConfigMapList","items":[{"data":{"burst.failed-joins":"3"}}]}'"#
    let host = try ShellHost.withSystemd()
    try host.write("key", to: "var/lib/rancher/k3s/server/tls/client-admin.key")
    try host.program("curl", "\(list); exit \(curlStatus)")
    try host.program("k3s", list)
    #expect(try host.ask(PoolRecord.fact)?.isStopped("burst") == true)
    #expect(try host.read("calls").contains("kubectl") == (curlStatus != 0))
    try host.program("k3s", "exit 1")
    #expect(try (host.ask(PoolRecord.fact) == nil) == (curlStatus != 0))
  }

  @Test("the machine of a check is outside the pool, and is deleted after any outcome")
  func machineOutsidePool() throws {
    let plan = try PoolPlanCase("agent worker-1 agent", "check-pool burst")
      .makePlan(answering: Self.stopped)
    let creation = try #require(PoolPlanCase.creation(in: plan))
    #expect(creation.names == ["burst-check-1"] && creation.template.pool == "burst.check")
    #expect(creation.template.lifetime == 3300)
    let userData = creation.userData.displayText
    #expect(
      userData.contains("helix.infra/check=true:NoSchedule") && !userData.contains("example.org"))
    let steps = Dictionary(plan.graph.steps.map { ($0.id.name, $0) }) { $1 }
    #expect(
      steps["size"] == nil && steps["traffic-master-1"] != nil && steps["traffic-worker-1"] != nil)
    for name in ["delete-pods", "node", "instance"] {
      let step = try #require(steps[name])
      #expect(!step.after.contains { $0.address.kind.hasPrefix("pool-check") }, "\(step.after)")
      #expect(!step.follows.isEmpty, "\(name)")
    }
  }

  @Test("restarts cluster-autoscaler after the join has resumed an autoscaled pool")
  func endsBackoff() throws {
    var pool: PoolPlanCase = try PoolPlanCase("check-pool burst")
    #expect(!PoolPlanCase.stepNames(of: try pool.makePlan()).contains("autoscaler"))
    pool.cluster.pools[0].maximum = 5
    let steps: [Step] = try pool.makePlan(answering: Self.stopped).graph.steps
    let restart: Step = try #require(steps.first { $0.id.name == "autoscaler" })
    #expect(restart.after.map(\.name).contains("join"))
    let host: ShellHost = try ShellHost()
    try host.program("k3s", #"echo "$*""#)
    let call: String = try host.run(restart.instructions[0]).output
    #expect(
      call.contains("-n kube-system delete pods -l app.kubernetes.io/name=cluster-autoscaler "))
  }

  @Test("a kept machine has no expiry, and the run names its price and the command that deletes it")
  func keptMachine() throws {
    let plan = try PoolPlanCase("check-pool burst keep").makePlan()
    #expect(try #require(PoolPlanCase.creation(in: plan)).template.lifetime == nil)
    #expect(!PoolPlanCase.stepNames(of: plan).contains("instance"))
    let goal = try #require(plan.notes.goals.first)
    #expect(
      goal.successMessage?.hasSuffix("burst-check-1 is kept, for 0.0075 USD per hour.") == true)
    #expect(goal.nextAction?.text.hasSuffix("helix-infra pool check burst --clean-up") == true)
  }

  @Test(
    "apply and checks delete expired machines, and only a clean-up or the pool's removal deletes the others",
    arguments: [
      ("subject pool", [1, 4]), ("check-pool burst", [1]),
      ("check-pool burst clean-up", [1, 2, 3]),
    ])
  func leftovers(command: String, deleted: [Int]) throws {
    let plan = try PoolPlanCase(
      "machine 1 burst-check-1 3400 expires", "machine 2 burst-check-2 3200 expires",
      "machine 3 burst-check-3 9000", "machine 4 former-check-4 60", command
    ).makePlan()
    let removals = PoolPlanCase.stepNames(of: plan).filter { $0.hasPrefix("remove-") }
    #expect(removals.compactMap { Int($0.suffix(1)) } == deleted)
  }

  @Test(
    "a stopped pool creates no machine and keeps its outdated one, but deletes those that never joined",
    arguments: [
      ("machine 1 burst-1 600 old\nnode burst-1 ready pool=burst provider=linode://1", []),
      ("machine 1 burst-1 1000", ["remove-burst-1", "size"]),
    ])
  func stoppedPool(machine: String, steps: [String]) throws {
    let plan = try PoolPlanCase(machine).makePlan(uptime: 9000, answering: Self.stopped)
    #expect(PoolPlanCase.stepNames(of: plan) == steps)
    #expect(fixtureText(of: plan).contains("3 in a row failed to join"), "\(fixtureText(of: plan))")
  }

  @Test(
    "a machine that an interrupted run left unjoined is counted and deleted before the next join")
  func unjoinedLeftover() throws {
    let plan = try PoolPlanCase("machine 1 burst-1 1000").makePlan(uptime: 9000)
    let removal = try #require(plan.graph.steps.first { $0.id.name == "remove-burst-1" })
    #expect(removal.after.map(\.name) == ["size"] && removal.instructions[0].content == "burst-1")
  }

  @Test("deletes the node of a check whose machine is gone", arguments: ["ready", "lost"])
  func orphanedNode(state: String) throws {
    let node = "node burst-check-1 \(state) pool=burst.check provider=linode://1"
    let plan = try PoolPlanCase(node, "check-pool burst clean-up").makePlan()
    #expect(PoolPlanCase.stepNames(of: plan) == (state == "lost" ? ["delete-burst-check-1"] : []))
  }

  @Test("an unreadable record is no permission to create machines")
  func unreadableRecord() throws {
    #expect(try PoolPlanCase().makePlan(answering: ["linode-pool-record": ""]).graph.steps.isEmpty)
  }
}
