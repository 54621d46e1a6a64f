package import HelixModel
package import HelixPlan
import HelixSpec

/// Reads the ETCDSnapshotFile objects in which k3s records its uploads to S3.
package enum S3Snapshots {
  /// Returns an instruction to verify that the newest snapshot with the given name was uploaded to S3.
  package static func verifyUpload(
    _ name: String, of cluster: K3sCluster, on host: HostName
  ) -> Instruction {
    .run(
      titled: "verify that k3s uploaded the snapshot to S3",
      renderScript(
        .verifySnapshotUpload(prefix: SnapshotList.pathPrefix(name, of: cluster, on: host))))
  }
}

/// The latest successful and failed snapshot uploads to S3, as recorded by k3s.
///
/// A successful upload counts only if the current token can decrypt the snapshot.
package struct SnapshotUploadStatus: Sendable, Hashable {
  package struct Failure: Sendable, Hashable {
    /// The time of the failure, in seconds since 1970.
    package var time: Int
    package var message: String
  }

  /// The snapshot's creation time, in seconds since 1970; nil if there is no snapshot.
  package var savedAt: Int?
  package var failure: Failure?
  /// Whether the API returned the snapshot list.
  package var isListed = true

  package static let fact = Fact<SnapshotUploadStatus>(
    "k3s-copied-snapshot",
    command: .copiedSnapshotFact,
    parse: parse, summary: { $0.savedAt.map(String.init) ?? "none" })

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> SnapshotUploadStatus {
    let lines = FactLines(answer.output)
    let failed = words(of: lines["failed"] ?? "")
    return SnapshotUploadStatus(
      savedAt: lines.number("saved"),
      failure: failed.first.flatMap { Int($0) }.map {
        Failure(time: $0, message: failed.dropFirst().joined(separator: " "))
      }, isListed: !lines.has("unread"))
  }
}

extension K3sCluster {
  package func uploadsSnapshotsToS3(on host: HostName) -> Bool {
    settings(of: host, .server)["etcd-s3"]?.texts == ["true"]
  }
}
