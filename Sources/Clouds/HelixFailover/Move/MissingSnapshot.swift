import HelixClusterRecord
import HelixModel

/// Explains why a failover, failback or drill has no snapshot to restore.
struct MissingSnapshot {
  let site: SiteName
  let bucket: String
  let token: SecretName
  let saveCommand: FixCommand

  /// Returns the error, given the site's newest snapshot and the newest one that the token may decrypt.
  func error(newest: String?, usable: String?) -> Diagnostic {
    // A failback from EKS restores only the snapshot in the cluster record.
    if let usable {
      return Diagnostic(
        "no snapshot of site \(site) is selected",
        reason: "the cluster record names no snapshot to restore",
        remedy: "to restore the newest one, add --snapshot \(shellQuoted(usable))")
    }
    guard newest != nil else {
      return Diagnostic(
        "site \(site) has no snapshot in bucket \(bucket)",
        reason: "k3s has not uploaded a snapshot to the site's directory, or it was deleted",
        remedy: "check etcd-s3-bucket and etcd-s3-folder in cluster.yaml; if the site is running,"
          + " save a snapshot: \(saveCommand)")
    }
    return Diagnostic(
      "site \(site) has no snapshot in bucket \(bucket) that the token"
        + " in secret \"\(token.rawValue)\" can decrypt",
      reason:
        "a snapshot can only be restored with the token that the cluster had when it was saved",
      remedy: "check that the secret contains the cluster's token; if it does, save a snapshot:"
        + " \(saveCommand)")
  }
}
