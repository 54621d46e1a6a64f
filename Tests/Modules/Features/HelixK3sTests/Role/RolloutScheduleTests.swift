@testable import HelixK3s
import HelixModel
import HelixPlan
@testable import HelixRun
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the schedule of a rolling restart")
struct RolloutScheduleTests {
  private static let setting = "config debug true"

  /// Returns a running cluster that matches its inventory, apart from the extra cluster.txt lines.
  private func makeScenario(
    _ lines: String..., servers: Int = 3, concurrency: NodeCount? = nil
  ) throws -> K3sScenario {
    var all = [
      "endpoint 192.0.2.10", "config kubelet-arg [image-gc-high-threshold=55]",
      "server-config disable [traefik,servicelb]", "server-config secrets-encryption true",
    ]
    all += (1...servers).map { "server master-\($0) server" }
    all += (1...4).map { "agent worker-\($0) agent" }
    var scenario = try K3sScenario((all + lines).joined(separator: "\n"))
    scenario.cluster.rollout.concurrency = concurrency
    return scenario
  }

  /// Returns the pairs of nodes whose restarts, including their observation, may run at the same time.
  private func overlaps(_ plan: Plan) throws -> [String] {
    let hosts = plan.restartedHosts
    try #require(hosts.contains("master-2") && hosts.contains("worker-1"), "\(plan.refusals)")
    var pairs: [String] = []
    for one in hosts {
      for other in hosts where one < other {
        let (first, second) = ("\(one)/k3s-service#restart", "\(other)/k3s-service#restart")
        if try !plan.runs(first, after: second), try !plan.runs(second, after: first) {
          pairs.append("\(one) \(other)")
        }
      }
    }
    return pairs
  }

  private func serverOverlaps(_ scenario: K3sScenario) throws -> [String] {
    try overlaps(scenario.plan()).filter { $0.hasPrefix("master") }
  }

  @Test(
    "only the agent canary runs beside the later servers, and two servers never overlap",
    arguments: [setting, "\(setting)\nserver-config etcd-snapshot-retention 9", "restart *"],
    [3, 5])
  func earlyCanary(change: String, servers: Int) throws {
    let scenario = try makeScenario(change, servers: servers, concurrency: .percentage(100))
    let expected: [String] = (2...servers).map { "master-\($0) worker-1" }
    #expect(try serverOverlaps(scenario) == expected)
    let plan = try scenario.plan()
    #expect(try plan.runs("worker-1/k3s-service#restart", after: "master-1/k3s-service#restart"))
    #expect(
      try plan.runs("worker-1/k3s-service#ready", after: "master-\(servers)/k3s-service#restart"))
    let canary = try plan.requireStep("worker-1/k3s-service#restart")
    #expect(canary.watch == 60)
    #expect(canary.instructions.first?.script?.contains("may_overlap_server=true") == true)
  }

  @Test(
    "the agent canary waits for all servers if it could depend on their change",
    arguments: [
      "upgrade ssh", "runs v1.28.5+k3s1", "version v1.33.4+k3s1\nrotate certificates",
      "turns after-all: true",
      "server-config service-node-port-range 20000-32767",
      "server-config kube-apiserver-arg [tls-min-version=VersionTLS13]",
      "host-config master-3 node-external-ip 198.51.100.3",
      "agent-config disable-apiserver-lb true",
    ])
  func strictOrder(line: String) throws {
    #expect(try serverOverlaps(makeScenario(Self.setting, line)) == [])
  }

  @Test(
    "the agent canary also waits with checks, two servers, a concurrency of 1 or an edited file")
  func otherExclusions() throws {
    #expect(try serverOverlaps(makeScenario(Self.setting, servers: 2)) == [])
    #expect(try serverOverlaps(makeScenario(Self.setting, concurrency: .percentage(25))) == [])
    var checked = try makeScenario(Self.setting)
    checked.cluster.rollout.checks = [HookCommand("true")]
    #expect(try serverOverlaps(checked) == [])
    var edited = try makeScenario(Self.setting)
    for host in ["master-1", "master-2", "master-3"] {
      edited.answers["\(host)/k3s-state"] =
        try K3sScenario.profile("server", "k3s-state") + "newer \(K3sPaths.config)\n"
    }
    #expect(try serverOverlaps(edited) == [])
  }

  @Test("rollout.concurrency limits restarts, but not upgrades", arguments: [false, true])
  func concurrency(isUpgrade: Bool) throws {
    let plan = try makeScenario(
      "upgrade-agents drain=60", isUpgrade ? "runs v1.28.5+k3s1" : Self.setting,
      concurrency: .percentage(50)
    ).plan()
    let expected: [String] = isUpgrade ? [] : ["worker-2 worker-3", "worker-3 worker-4"]
    #expect(try overlaps(plan).filter { $0.hasPrefix("worker") } == expected)
    #expect(plan.notes.adjustableConcurrency == (isUpgrade ? nil : 2))
  }

  @Test("rollout.concurrency does not apply while another tool's new binary awaits a restart")
  func replacedBinary() throws {
    let plan = try makeScenario(
      Self.setting, "upgrade external", "node worker-4 ready runs=v1.29.0+k3s1",
      concurrency: .absolute(4)
    ).plan()
    #expect(try overlaps(plan) == [])
  }

  @Test("the estimate does not add the agent canary's restart to those of the servers")
  func estimate() throws {
    func seconds(_ line: String) throws -> Double {
      let graph = try makeScenario(Self.setting, line).plan().graph
      return RunEstimate(graph, parallelism: 10, times: StepTimes()).seconds
    }
    let strict = try seconds("server-config service-node-port-range 20000-32767")
    #expect(try seconds("") < strict - 60)
  }

  @Test("an agent records its baseline although a restarting server fails the first requests")
  func baselineDuringServerRestart() throws {
    let scenario = try RestartScenario()
    let healthy = RestartScenario.healthyConditions
    try scenario.setAPIState("", afterRestart: 0)
    try scenario.setAPIState(healthy + RestartScenario.readyPod, afterRestart: 0, from: 40)
    try scenario.setAPIState(healthy + RestartScenario.evictedPod)
    try scenario.setAPIState(healthy, afterRestart: 2)
    var restart = try scenario.restart()
    restart.mayOverlapServer = true
    #expect(try scenario.run(restart.instruction).status == 81)
  }
}
