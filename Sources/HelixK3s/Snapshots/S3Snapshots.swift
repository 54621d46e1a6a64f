import HelixKubernetes
package import HelixModel
package import HelixPlan
import HelixSpec

/// Reads the ETCDSnapshotFile objects in which k3s records its uploads to S3.
package enum S3Snapshots {
  /// `helix_s3_snapshots` prints `READY TIME .TOKEN-HASH NAME .LOCATION ERROR` for each of them, oldest first.
  ///
  /// A failed upload also has an object, which k3s keeps for 24 hours: `readyToUse` is false, the hash is missing,
  /// and so is the location if k3s could not connect (k3s pkg/etcd/snapshot.go, pkg/etcd/snapshot/types.go).
  static let shell = #"""
    \#(ScriptLibrary.kubectl)
    helix_s3_snapshots() {
      helix_list=$(helix_kubectl get etcdsnapshotfiles.k3s.cattle.io -o jsonpath='{range .items[*]}\#(row)
    {end}') || return 1
      printf '%s\n' "$helix_list" | awk '($1 == "true" || $1 == "false") && $5 !~ /^[.]file:/' | sort -k 2,2
    }
    """#

  private static let row =
    "{.status.readyToUse} {.status.creationTime}"
    + #" .{.metadata.annotations.etcd\.k3s\.cattle\.io/snapshot-token-hash}"#
    + " {.spec.snapshotName} .{.spec.location} {.status.error.message}"

  /// Fails unless a snapshot is in S3: k3s only logs a failed upload (k3s pkg/etcd/snapshot.go).
  ///
  /// `command` prints the path of the local file.
  package static func verifyUpload(of command: String) -> String {
    #"""
    \#(shell)
    file=$(\#(command))
    rows=$(helix_s3_snapshots | name=${file##*/} awk '$4 == ENVIRON["name"]')
    if ! printf '%s\n' "$rows" | grep -q '^true '; then
      error=$(printf '%s\n' "$rows" | tail -n 1 | cut -d ' ' -f 6-)
      echo "the snapshot is saved as $file, but k3s did not upload it to S3: ${error:-no upload is recorded}"
      echo 'check the etcd-s3 settings in cluster.yaml and that they are applied; see: journalctl -u k3s'
      exit 1
    fi >&2
    """#
  }
}

/// The newest snapshot in S3 that the current token opens, and the newest failed upload, as k3s records them.
package struct CopiedSnapshot: Sendable, Hashable {
  package struct Failure: Sendable, Hashable {
    /// In seconds since 1970.
    package var time: Int
    package var message: String
  }

  /// In seconds since 1970; nil if there is no snapshot.
  package var saved: Int?
  package var failure: Failure?
  /// False if the API did not return the list.
  package var isListed = true

  package static let fact = Fact<CopiedSnapshot>(
    "k3s-copied-snapshot",
    command: #"""
      \#(S3Snapshots.shell)
      \#(ScriptLibrary.tokenKey)
      helix_served || exit 0
      helix_key=$(helix_snapshot_key <\#(K3sPaths.serverToken) 2>/dev/null)
      helix_rows=$(helix_s3_snapshots 2>/dev/null) || echo unread
      helix_time=$(printf '%s\n' "$helix_rows" |
        awk -v key=".$helix_key" '$1 == "true" && ($3 "" == key || $3 == ".") { print $2 }' | tail -n 1)
      [ -z "$helix_time" ] || echo "saved $(date -d "$helix_time" +%s)"
      printf '%s\n' "$helix_rows" | grep '^false ' | tail -n 1 | while read -r _ helix_time _ _ _ helix_error; do
        printf 'failed %s %s\n' "$(date -d "$helix_time" +%s)" "$helix_error"
      done
      """#,
    parse: parse, summary: { $0.saved.map(String.init) ?? "none" })

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> CopiedSnapshot {
    let lines = FactLines(answer.output)
    let failed = words(of: lines["failed"] ?? "")
    return CopiedSnapshot(
      saved: lines.number("saved"),
      failure: failed.first.flatMap { Int($0) }.map {
        Failure(time: $0, message: failed.dropFirst().joined(separator: " "))
      }, isListed: !lines.has("unread"))
  }
}

extension K3sCluster {
  package func copiesSnapshotsToS3(on host: HostName) -> Bool {
    settings(of: host, .server)["etcd-s3"]?.texts == ["true"]
  }
}
