import HelixCluster
@testable import HelixManifests
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import Testing

@Suite("the suggested fix for a change to an immutable field")
struct ApplyFailureTests {
  @Test(
    "suggests a delete command, and warns if the deletion can lose data",
    arguments: [
      ("v1 PersistentVolume", "persistentvolume", true),
      ("apps/v1 StatefulSet", "statefulset.apps", true),
      ("postgresql.cnpg.io/v1 Cluster", "cluster.postgresql.cnpg.io", true),
      ("snapshot.storage.k8s.io/v1 VolumeSnapshot", "volumesnapshot.snapshot.storage.k8s.io", true),
      ("storage.k8s.io/v1 StorageClass", "storageclass.storage.k8s.io", false),
      ("batch/v1 Job", "job.batch", false),
    ])
  func remedy(type: String, resource: String, losesData: Bool) throws {
    let inventory = try K3sCaseCluster("server master-1 server").inventory
    let cluster = try K3sCluster(try #require(inventory.cluster), inventory: inventory, managed: [])
    let object = ClusterObject(
      api: ClusterAPI(cluster: cluster, operation: .apply), manifest: try WaitCase.manifest(type))
    let live = try JSONReader.read(
      #"{"spec":{"persistentVolumeClaimRetentionPolicy":{"whenDeleted":"Delete"}}}"#)
    let failure = ApplyFailure(
      object: object, live: live.mapping, message: "field is immutable", server: "master-1")
    guard case .refused(let why) = failure.outcome else { throw Diagnostic("not refused") }
    #expect(why.remedy?.text.hasSuffix("delete \(resource) web") == true)
    #expect(why.remedy?.text.contains("data") == losesData)
  }
}
