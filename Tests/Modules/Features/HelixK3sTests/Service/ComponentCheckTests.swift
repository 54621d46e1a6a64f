import HelixCluster
@testable import HelixK3s
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("packaged component checks during an SSH upgrade")
struct ComponentCheckTests {
  private static let cluster = """
    version v1.29.15+k3s1
    upgrade-servers drain=60
    endpoint 192.0.2.10
    config kubelet-arg [image-gc-high-threshold=55]
    server-config disable [traefik,servicelb]
    server-config secrets-encryption true
    server master-1 server
    server master-2 server
    server master-3 server
    agent worker-1 agent
    """
  private static let checkStepID = "master-2/k3s-components#check"

  /// Plans a run after the component check on master-2 has failed.
  ///
  /// The hosts in `behind` still run the old version.
  private func planAfterFailedCheck(behind: [String], adding line: String = "") throws -> Plan {
    let old = "v1.29.1+k3s2"
    let nodes = behind.map {
      "node \($0) ready runs=\(old)\($0.hasPrefix("master") ? " voter" : "")"
    }
    let cluster = try K3sCaseCluster(([Self.cluster, line] + nodes).joined(separator: "\n"))
    let binaryID = InstalledBinary.fact.request.id
    let binary = try K3sScenario.profile("server", binaryID.rawValue)
    let state = try K3sScenario.profile("server", "k3s-state") + "components-unchecked\n"
    let observation = try cluster.observation { host, fact in
      if fact == binaryID, behind.contains(host.rawValue) {
        return binary.replacingBytes("{version}", with: old)
      }
      return host == "master-2" && fact == "k3s-state" ? state : nil
    }
    return try planCluster(cluster, observation)
  }

  @Test(
    "records component health before draining a server, and rechecks it before the next node")
  func order() throws {
    let cluster = try K3sCaseCluster(Self.cluster + "\nruns v1.29.1+k3s2")
    let plan = try planCluster(cluster, cluster.observation { _, _ in nil })
    #expect(
      try plan.runs("master-2/k3s-drain#drain", after: "master-2/k3s-component-baseline#record"))
    #expect(try plan.requireStep(Self.checkStepID).follows.contains { $0.name == "uncordon" })
    #expect(try plan.runs("master-3/k3s-drain#drain", after: Self.checkStepID))
    #expect(try plan.runs("worker-1/k3s-service#restart", after: "master-3/k3s-components#check"))
  }

  @Test(
    "repeats a failed component check before upgrading more nodes",
    arguments: [[], ["worker-1"], ["master-1", "worker-1"]] as [[String]])
  func repeatsFailedCheck(behind: [String]) throws {
    let plan = try planAfterFailedCheck(behind: behind)
    let earlier = try plan.requireStep(Self.checkStepID).after.map(\.description)
    #expect(earlier == (behind.contains("master-1") ? ["cluster/snapshot#save"] : []))
    #expect(plan.restartedHosts == behind)
    for host in behind {
      #expect(try plan.runs("\(host)/k3s-service#restart", after: Self.checkStepID))
      #expect(try plan.requireStep("\(host)/k3s-service#restart").watch == 60)
    }
  }

  @Test("applies a config change to the failed server before repeating the component check")
  func configRepair() throws {
    let plan = try planAfterFailedCheck(
      behind: ["master-1", "worker-1"], adding: "server-config system-default-registry example.org")
    #expect(try plan.runs(Self.checkStepID, after: "master-2/k3s-service#restart"))
    #expect(try plan.runs("master-1/k3s-service#restart", after: Self.checkStepID))
  }

  @Test("applies a new registry mirror to all nodes before repeating the component check")
  func imageRepair() throws {
    let plan = try planAfterFailedCheck(
      behind: ["master-1", "worker-1"],
      adding: #"registries {"mirrors": {"docker.io": {"endpoint": ["https://example.org"]}}}"#)
    #expect(try plan.runs(Self.checkStepID, after: "worker-1/k3s-service#restart"))
    #expect(plan.graph.steps.filter { $0.id.address.kind == ComponentCheck.kind }.count == 1)
    #expect(plan.warnings.contains { $0.summary.hasPrefix("the remaining nodes are upgraded") })
  }
}
