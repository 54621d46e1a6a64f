@testable import HelixLinode
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("pools after the rollback of an upgrade")
struct PoolRollbackTests {
  /// A machine that was upgraded in place, and so still has the current digest.
  private static let newerMachine: String = """
    machine 1 burst-1 9000
    node burst-1 ready pool=burst provider=linode://1 runs=v1.29.2+k3s1
    """

  /// Plans the reset; `versions` is what the autoscaler gives to new machines.
  private func reset(_ lines: String = "", versions: String = "") throws -> Plan {
    var pool = try PoolPlanCase("pool spare 1 2", lines)
    (pool.cluster.pools[0].minimum, pool.cluster.pools[0].maximum) = (0, 5)
    (pool.cluster.operation, pool.cluster.autoscalers) = (ResetPoolVersions(), [])
    return try pool.makePlan(answering: [
      "linode-pool-versions": versions, "autoscaler": "binary abc\nactive\nend\n",
    ])
  }

  private func writes(in plan: Plan) -> [String: String] {
    var files: [String: String] = [:]
    for case .write(let file) in plan.graph.steps.flatMap(\.instructions) {
      files[file.path] = file.content.displayText
    }
    return files
  }

  @Test("rewrites only the autoscaler's existing pools, and is empty when repeated")
  func resetsNewMachines() throws {
    let plan = try reset(Self.newerMachine, versions: "pool burst v1.29.2+k3s1\n")
    #expect(PoolPlanCase.stepNames(of: plan) == ["install"])
    let files = writes(in: plan)
    #expect(!files.contains { $0.key.contains("spare") || $0.value.contains("\"spare\"") })
    let host = try ShellHost()
    for (path, text) in files { try host.write(text, to: String(path.dropFirst())) }
    try host.write("", to: "etc/helix-infra/autoscaler/removed.user-data")
    let (versions, output) = try host.askRaw(AutoscalerReset.fact)
    #expect(versions == ["burst": "v1.29.1+k3s2"])
    #expect(try reset(versions: output).graph.steps.isEmpty)
  }

  @Test("installs no autoscaler, and reports nothing for pools without newer machines")
  func unusedPools() throws {
    let plan = try reset(
      "machine 1 burst-1 9000\nnode burst-1 ready pool=burst provider=linode://1")
    #expect(plan.graph.steps.isEmpty && plan.warnings.isEmpty && plan.refusals.isEmpty)
  }

  @Test(
    "names the machines that are newer or lost their node, and the command that replaces them",
    arguments: [("", "burst-1, burst-2", 2), ("linode silent", "burst-1", 1)])
  func reportsMachines(line: String, names: String, size: Int) throws {
    let plan = try reset("\(Self.newerMachine)\nmachine 2 burst-2 9000\n\(line)")
    #expect(plan.graph.steps.isEmpty && plan.refusals.isEmpty)
    let warning = try #require(plan.warnings.first)
    #expect(warning.summary.hasSuffix(": \(names)"))
    #expect(warning.remedy?.text.hasSuffix("helix-infra pool scale burst \(size)") == true)
  }

  @Test(
    "that command replaces a machine that was upgraded in place", arguments: ["ssh", "controller"])
  func replacesNewerMachine(strategy: String) throws {
    let plan = try PoolPlanCase("upgrade \(strategy)", Self.newerMachine, "scale burst 1")
      .makePlan()
    #expect(PoolPlanCase.stepNames(of: plan).contains("remove-burst-1"))
    let userData = try #require(PoolPlanCase.creation(in: plan)).userData.displayText
    #expect(userData.contains("/v1.29.1%2Bk3s2/k3s"))
  }
}
