package import HelixK3s
package import HelixModel
package import HelixPlan

/// Proves on the first server that the current token opens a snapshot in S3, without starting k3s or touching its data.
package struct SnapshotCheck: Resource {
  let cluster: K3sCluster
  let name: String
  /// The snapshot's folder in the bucket.
  let folder: String
  package let location: SourceLocation?

  package init(cluster: K3sCluster, name: String, folder: String, location: SourceLocation?) {
    self.cluster = cluster
    self.name = name
    self.folder = folder
    self.location = location
  }

  /// On disk, as /run and /tmp may be too small.
  ///
  /// Under a fixed name, the next run deletes what a killed one left.
  private static let directory = "\(HostPaths.state)/snapshot-check"

  package var address: ResourceAddress { ResourceAddress(.cluster, kind: "snapshot-check") }
  package var requiredFacts: [FactQuery] { [] }

  /// The installation of k3s, as for the restore itself.
  package var dependencies: [Dependency] {
    SnapshotRestore(cluster: cluster, name: name, location: location).dependencies
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    guard let host = cluster.servers.first?.host,
      let bucket = SnapshotBucket(cluster.settings(of: host, .server)), bucket.hasKeys
    else { return .refused(noCredentials) }
    let key = (folder.split(separator: "/").map(String.init) + [name]).joined(separator: "/")
    let url = "s3://\(bucket.name)/\(key)"
    let request = bucket.curlConfig(
      for: key, options: ["fail", "connect-timeout = 30", "retry = 3"])
    let check = StdinScript(
      "check that the token opens \(name)", script: script(url),
      input: "\(secret: cluster.token.coded(.trimmed))\n\(request)")
    return .change(
      ResourceChange(
        .update, fields: [FieldChange("snapshot", after: url)],
        reason: "the token must open it before anything is stopped",
        steps: [
          step(
            "check", "download \(name) and check its token on \(host)", on: host, [.feed(check)],
            timeout: 3600)
        ]))
  }

  /// Reads the token from the first line of stdin, and curl's config from the rest.
  private func script(_ url: String) -> String {
    let file = "\(Self.directory)/\(name.split(separator: "/").last.map(String.init) ?? name)"
    return """
      umask 077
      trap 'rm -rf \(Self.directory)' EXIT
      trap 'exit 1' HUP INT TERM PIPE
      rm -rf \(Self.directory)
      mkdir -p \(Self.directory)
      \(Self.reading(file))
      curl -K - -o \(shellQuoted(file)) || {
        printf 'cannot download %s\\n' \(shellQuoted(url))
        echo 'this host needs curl 7.87 or newer, access to S3, and etcd-s3 keys that may read the snapshot'
        exit 1
      } >&2
      \(Self.verifyToken(of: cluster))
      """
  }

  private var noCredentials: Diagnostic {
    Diagnostic(
      "cannot download \"\(name)\" to check its token",
      reason: "cluster.yaml does not have the bucket and the keys for S3",
      remedy: "set etcd-s3, etcd-s3-bucket, etcd-s3-access-key and etcd-s3-secret-key below"
        + " k3s.server-config, and run the command again", at: location.map { .source($0) })
  }
}

// MARK: - Scripts that a restore uses as well

extension SnapshotCheck {
  /// Reads a token from one line of stdin, and defines `content`, which prints the snapshot uncompressed.
  static func reading(_ path: String) -> String {
    """
    \(ScriptLibrary.tokenKey)
    key=$(helix_snapshot_key)
    # k3s compresses to a zip of one file, which gzip reads.
    content() {
      case \(shellQuoted(path)) in
      *.zip | *.gz) gzip -dc <\(shellQuoted(path)) ;;
      *) cat \(shellQuoted(path)) ;;
      esac
    }
    """
  }

  /// Fails unless the snapshot has the key under which k3s stores its bootstrap data for this token.
  ///
  /// It runs after `reading`. Source: k3s pkg/cluster/storage.go, `storageKey`.
  static func verifyToken(of cluster: K3sCluster) -> String {
    let message =
      "the snapshot was saved with another token than the secret \(cluster.token.rawValue)"
    return """
      content >/dev/null || { echo 'the snapshot is damaged; use another one' >&2; exit 1; }
      content | grep -acF "/bootstrap/$key" >/dev/null || {
        echo \(shellQuoted(message))
        echo 'use another snapshot, or set the secret to the token of that time'
        exit 1
      } >&2
      """
  }
}
