import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout

/// The preflight checks for a rotation.
///
/// A server that misses a rotation may fail to start afterwards.
struct RotationChecks {
  let cluster: K3sCluster
  let subject: RotationSubject
  var place: Diagnostic.Place?
  /// Extra text to append when an error message suggests running `apply` first.
  var remedySuffix = ""

  /// Returns an error if any server is not running; otherwise returns the result of `conflictError`.
  func refusal(_ facts: inout FactReader) throws(Diagnostic) -> Diagnostic? {
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    let running = Set(clusterState.runningServers.map(\.host))
    let others = cluster.servers.filter { !running.contains($0.host) }
    guard others.isEmpty else {
      return Diagnostic(
        "cannot rotate \(subject.noun) unless all servers are running",
        reason:
          "\(others.map(\.host.rawValue).joined(separator: ", ")) would miss the rotation",
        remedy: "start the missing servers, or remove them and their data:"
          + " \(.remove(others.map(\.nodeName)))", at: place)
    }
    return try conflictError(&facts)
  }

  /// Returns an error if another change is in progress, or if the cluster has no etcd to snapshot.
  ///
  /// This is the only check for rotations that an unreachable server can complete later.
  func conflictError(_ facts: inout FactReader) throws(Diagnostic) -> Diagnostic? {
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    if subject != .secretsKey, let diagnostic = clusterState.unfinishedSecretsKeyRotation {
      return diagnostic
    }
    guard clusterState.states.values.contains(where: { $0.datastore == .etcd }) else {
      return Diagnostic(
        "helix-infra cannot rotate \(subject.noun) in a cluster without etcd",
        remedy: "use the k3s CLI instead; see https://docs.k3s.io/cli", at: place)
    }
    guard try UpgradeRound.read(cluster, &facts).changes.isEmpty else {
      return pendingUpgradeRefusal(
        "an upgrade is pending, so servers would restart with new keys and a new k3s"
          + " version at once")
    }
    return nil
  }

  func pendingUpgradeRefusal(_ reason: String) -> Diagnostic {
    Diagnostic(
      "cannot rotate \(subject.noun) now", reason: reason,
      remedy:
        "first bring all servers to the configured k3s version: run \(.apply)\(remedySuffix)",
      at: place)
  }

  /// Returns an error if the servers' k3s version cannot reliably load rotated keys from etcd.
  ///
  /// In old versions, a restarting server copies the keys from the disk of the server at its join address (k3s issue
  /// 11233).
  func oldVersionRefusal(_ clusterState: ClusterState) -> Diagnostic? {
    let old = clusterState.versions(of: cluster.servers, before: [29: 15, 30: 11, 31: 7, 32: 3])
      .min()
    // A single server copies no keys, so only a CA rotation can prevent it from starting (k3s issue 11014).
    guard cluster.servers.count > 1 || subject == .authorities, let old else {
      return nil
    }
    return Diagnostic(
      "k3s \(old) is too old to rotate \(subject.noun)",
      reason: "in this version, a restarting server can copy the old keys from another server,"
        + " or fail to start",
      remedy:
        "upgrade first: to at least patch v1.29.15, v1.30.11, v1.31.7 or v1.32.3, or to v1.33 or later",
      at: place)
  }
}

extension RotationSubject {
  fileprivate var noun: String {
    switch self {
    case .token: "the token"
    case .secretsKey: "the Secrets encryption key"
    case .certificates: "certificates"
    case .authorities: "the cluster CA"
    }
  }
}

extension Fact where Value == Bool {
  /// Returns a fact that reports whether a file was written within the last hour.
  ///
  /// A rotation command repeated within that hour resumes the previous rotation. If the file is newer than the file at
  /// `notAfter`, the value is false.
  static func recentlyWritten(
    _ path: String, id: String, notAfter other: String? = nil, using libraries: [ScriptLibrary] = []
  ) -> Self {
    Fact(
      id,
      command: """
        \(Script(lines: libraries.map(Script.init)))
        \(other.map { "[ \(path) -nt \($0) ] || " } ?? "")[ ! -e \(path) ] ||
          [ $(($(date +%s) - $(stat -c %Y \(path)))) -ge 3600 ] || echo recent
        """,
      parse: { FactLines($0.output).has("recent") }, summary: { $0 ? "recent" : "not recent" })
  }
}

extension ClusterState {
  /// Returns the node versions that predate a k3s bug fix.
  ///
  /// `patches` maps each minor version to its first fixed patch release. All later minor versions include the fix.
  func versions(of members: [K3sCluster.Member], before patches: [Int: Int]) -> [K3sVersion] {
    members.compactMap { nodes[$0.nodeName]?.version }.filter { version in
      version.minor <= patches.keys.max() ?? 0 && version.patch < patches[version.minor] ?? .max
    }
  }
}
