@testable import HelixAWS
@testable import HelixFailover
@testable import HelixLinodeAPI
import HelixModel
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the timer for elastic nodes on a real Kubernetes API server", RealAPI.required)
struct ElasticNodeTests {
  private func unclaimedVolume(on node: String, policy: String) -> String {
    """
    { apiVersion: v1, kind: PersistentVolume, metadata: { name: NS-\(node) },
      spec: { capacity: { storage: 1Gi }, accessModes: [ReadWriteOnce], storageClassName: NS, local: { path: /disk },
        persistentVolumeReclaimPolicy: \(policy),
        nodeAffinity: { required: { nodeSelectorTerms: [
          { matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [\(node)] }] }] } } } }
    """
  }

  @Test("keeps a node while it has a claimed or retained volume, or a user has protected it")
  func protectsVolumes() throws {
    let cluster = try VolumeCluster()
    let nodes = "nodes -l \(ElasticGroup.key)"
    defer { _ = try? cluster.api.kubectl("delete \(nodes)") }
    func node(_ name: String, _ status: String, _ annotations: String = "") -> String {
      """
      { apiVersion: v1, kind: Node,
        metadata: { name: \(name), labels: { \(ElasticGroup.key): "true" }, annotations: { \(annotations) } },
        status: { conditions: [{ type: Ready, status: "\(status)", lastTransitionTime: "2020-01-01T00:00:00Z" }] } }
      """
    }
    let protection = "cluster-autoscaler.kubernetes.io/scale-down-disabled: 'true'"
    try cluster.create(
      node("i-1", "Unknown"), node("i-12", "Unknown"), node("i-own", "Unknown", protection),
      node("i-emptied", "False", "\(protection), helix.infra/has-volumes: 'true'"),
      VolumeCluster.volume("data").replacing("worker-1", with: "i-12"),
      unclaimedVolume(on: "i-1", policy: "Delete"), node("i-rebinding", "Unknown"),
      unclaimedVolume(on: "i-rebinding", policy: "Retain"))
    let result = try cluster.api.server.perform(ElasticAgents.timerScript)
    #expect(result.status == 0, "\(result.all)")
    let fields =
      #"{.metadata.name} {.metadata.annotations.cluster-autoscaler\.kubernetes\.io/scale-down-disabled}"#
    #expect(
      try cluster.get(nodes, "{range .items[*]}\(fields);{end}")
        == "i-12 true;i-emptied ;i-own true;i-rebinding true;")

    // The autoscaler of Linode pools must protect the same volumes.
    let selected = try cluster.get("persistentvolumes", PoolKubernetesClient.volumeNodesTemplate)
    #expect(Set(words(of: selected).filter { $0.hasPrefix("i-") }) == ["i-12", "i-rebinding"])
  }
}
