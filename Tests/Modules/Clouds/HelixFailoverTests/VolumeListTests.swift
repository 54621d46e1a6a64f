import Foundation
@testable import HelixKubernetes
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("listing volumes and their Velero backups on a real Kubernetes API server", RealAPI.required)
struct VolumeListTests {
  private let cluster: VolumeCluster

  init() throws { cluster = try VolumeCluster() }

  /// Creates a backup that started some hours ago, with a PodVolumeBackup of the claim `uid`.
  private func createBackup(
    hoursAgo: Int, _ phase: String, volume: String = "Completed", of uid: String
  )
    throws
  {
    let name = "backup-\(hoursAgo)"
    let start = Date(timeIntervalSinceNow: -3600 * Double(hoursAgo) - 60).ISO8601Format()
    try cluster.create(
      "{ apiVersion: velero.io/v1, kind: Backup, metadata: { name: \(name) }, spec: {}, status: { phase: \(phase) } }"
    )
    let owner = try cluster.get("backups.velero.io \(name)", "{.metadata.uid}")
    try cluster.create(
      """
      { apiVersion: velero.io/v1, kind: PodVolumeBackup,
        metadata: { name: \(name), labels: { velero.io/pvc-uid: \(uid) },
          ownerReferences: [{ apiVersion: velero.io/v1, kind: Backup, name: \(name), uid: \(owner) }] },
        spec: { pod: { namespace: NS, name: db }, volume: data, node: worker-1, backupStorageLocation: s3,
          repoIdentifier: '' },
        status: { phase: \(volume), startTimestamp: '\(start)' } }
      """)
  }

  @Test("reads each claim's storage and its newest usable backup", .long)
  func storageAndBackups() throws {
    try cluster.create(
      VolumeCluster.volume("db"), VolumeCluster.volume("ebs", .network),
      "{ apiVersion: v1, kind: Service, metadata: { name: nfs }, spec: { ports: [{ port: 2049 }] } }"
    )
    let server = try cluster.get("service nfs", "{.spec.clusterIP}")
    try cluster.create(
      """
      { apiVersion: v1, kind: PersistentVolume, metadata: { name: NS-share },
        spec: { capacity: { storage: 1Gi }, accessModes: [ReadWriteMany], claimRef: { namespace: NS, name: share },
          nfs: { server: \(server), path: / } } }
      """)
    // The volume controller would add the UID, but only at its next synchronization.
    let uid = try cluster.get("pvc db", "{.metadata.uid}")
    try cluster.api.kubectl(
      #"patch pv \#(cluster.namespace)-db -p '{"spec":{"claimRef":{"uid":"\#(uid)"}}}'"#)
    try createBackup(hoursAgo: 9, "Completed", of: uid)
    try createBackup(hoursAgo: 7, "PartiallyFailed", of: uid)
    try createBackup(hoursAgo: 5, "Failed", of: uid)
    try createBackup(hoursAgo: 4, "PartiallyFailed", volume: "Failed", of: uid)
    try createBackup(hoursAgo: 3, "Completed", of: "an-earlier-claim")

    let entries = try #require(try cluster.api.server.ask(ClusterVolumes.fact)).entries
      .filter { $0.volume.claim.namespace == cluster.namespace }
    #expect(
      entries.map(\.storage) == [
        .nodeLocal("worker-1"), .external, .unknown("NFS server \(server) in the cluster"),
      ])
    #expect(
      entries.map(\.backupDescription) == [
        "newest backup 7 h ago", "no known backup", "no known backup",
      ])
  }
}
