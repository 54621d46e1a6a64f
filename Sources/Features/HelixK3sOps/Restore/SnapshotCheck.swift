package import HelixCluster
package import HelixModel
package import HelixPlan

/// Verifies before a failover that the cluster token can decrypt a snapshot in S3.
///
/// The check runs on the first server. It does not start k3s or modify the server's data.
/// If another tool manages upgrades, `k3s.version` may be outdated, so the snapshot's version is checked too.
package struct SnapshotCheck: Resource {
  let cluster: K3sCluster
  let name: String
  /// The snapshot's key prefix in the bucket (`etcd-s3-folder`).
  let folder: String
  package let location: SourceLocation?
  /// Whether the snapshot's metadata already proves the token, so that a failed download is only a warning.
  let isTokenVerified: Bool

  package init(
    cluster: K3sCluster, name: String, folder: String, isTokenVerified: Bool = false,
    location: SourceLocation?
  ) {
    self.cluster = cluster
    self.name = name
    self.folder = folder
    self.isTokenVerified = isTokenVerified
    self.location = location
  }

  package var address: ResourceAddress { ResourceAddress(.cluster, kind: "snapshot-check") }
  package var requiredFacts: [FactQuery] { [] }

  /// The resources that install k3s, as for `SnapshotRestore`.
  package var dependencies: [Dependency] {
    SnapshotRestore(cluster: cluster, name: name, part: .data(folder: folder), location: location)
      .dependencies
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    guard let host = cluster.servers.first?.host,
      let bucket = SnapshotBucket(cluster.settings(of: host, .server)), bucket.hasKeys
    else {
      guard isTokenVerified else { return .refused(missingCredentialsError) }
      return .unchanged(reason: "the token is already verified", warning: uncheckedVersionWarning)
    }
    let download = SnapshotCheckScript.Download(
      name, in: folder, of: bucket, fails: isTokenVerified ? .ifMissing : .always)
    let script = SnapshotCheckScript(
      token: cluster.token, path: name, download: download,
      newerVersion: cluster.isUpgradedExternally ? .refuseFailover : .allow)
    return .change(
      ResourceChange(
        .update, fields: [FieldChange("snapshot", after: download.url)],
        reason: "the token must be verified against the snapshot before anything is stopped",
        steps: [
          step(
            "check", "download \(name) and check its token on \(host)", on: host,
            [script.instruction(titled: "check that the token decrypts \(name)")], timeout: 3600)
        ]))
  }

  private var uncheckedVersionWarning: Diagnostic {
    Diagnostic(
      "cannot download \"\(name)\" to check its k3s version",
      reason: "cluster.yaml does not set the S3 credentials",
      remedy: "check that k3s.version is not older than the version that saved the snapshot",
      at: location.map { .source($0) }, severity: .warning)
  }

  private var missingCredentialsError: Diagnostic {
    Diagnostic(
      "cannot download \"\(name)\" to check its token",
      reason: "cluster.yaml does not set the S3 bucket and credentials",
      remedy: "set etcd-s3, etcd-s3-bucket, etcd-s3-access-key and etcd-s3-secret-key in"
        + " k3s.server-config, then run \(.resume)", at: location.map { .source($0) })
  }
}

extension ReportedCause {
  package static let missingSnapshot = ReportedCause("missing-snapshot") { _, _ in
    "list the snapshots: \(.etcdList)"
  }
}
