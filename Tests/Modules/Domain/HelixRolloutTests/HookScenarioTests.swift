import HelixCluster
import HelixModel
import HelixPlan
@testable import HelixRollout
import HelixSpec
@testable import ResourceTestSupport
import Testing

@Suite("rollout hook scenarios")
struct HookScenarioTests {
  @Test("each scenario produces its recorded plan", arguments: K3sCase.all(in: "HelixRolloutTests"))
  func recordedPlan(_ fixture: K3sCase) throws { try fixture.expectRecordedPlan() }

  @Test(
    "a hook's kubeconfig has the endpoint, unless that is a virtual IP which no server has",
    arguments: [(true, true, true), (true, false, false), (false, false, true)])
  func kubeconfigAddress(isVirtual: Bool, isServing: Bool, usesEndpoint: Bool) throws {
    let declared = try K3sCase.named("hooks-around-agents").cluster
    let observation = try declared.observation { _, fact in
      fact.rawValue == "k3s-served" && !isServing ? "192.0.2.10:6443 nothing\n" : nil
    }
    let spec = try #require(declared.inventory.cluster)
    var cluster = try K3sCluster(spec, inventory: declared.inventory, managed: [])
    cluster.usesVirtualIP = isVirtual
    var facts = FactReader(observation: observation, fingerprints: PlainFingerprints())
    let step = try #require(
      spec.rollout.beforeAll.steps(
        of: BeforeAllHook.address, in: cluster, ClusterState.read(cluster, for: .apply, &facts),
        server: "master-1", after: []
      ).first)
    #expect("\(step.instructions)".contains("https://192.0.2.10:6443") == usesEndpoint)
  }
}
