import HelixCluster
import HelixModel

extension HealthChecks {
  /// Reports the newest failed upload to S3, unless a later upload succeeded.
  var failedUploads: [Diagnostic] {
    let failures = reading.cluster.servers.compactMap {
      reading.hosts[$0.host]?.copiedSnapshot?.failure
    }
    guard let newest = failures.max(by: { $0.time < $1.time }),
      newest.time >= reading.latestUploadedSnapshotTime ?? 0
    else { return [] }
    return [
      Diagnostic(
        "k3s failed to save or upload its latest snapshot", reason: newest.message,
        remedy:
          "check the servers' disks, the bucket and the etcd-s3 settings, then run: helix-infra"
          + " etcd save",
        severity: .warning)
    ]
  }
}
