import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// Finds the data that a restore starts from.
extension SnapshotRestore {
  /// The server and data to restore from.
  struct Source {
    var server: K3sCluster.Member
    /// The snapshot's path; nil to reset to the server's own data.
    var path: String?
    /// Whether k3s downloads the snapshot from S3.
    var isRemote = false
    /// Whether keys of the cluster were rotated after the snapshot was saved.
    var hasOldKeys = false
  }

  /// The marker file that lets an interrupted restore resume.
  ///
  /// The marker exists from the time the data is restored until k3s starts. It is stored in the etcd directory, so it
  /// is moved or deleted along with the data.
  static let markerFile = "\(K3sDataDirectory.shellVariable.etcd)/helix-restored"

  static let restoreMarkerFact = Fact<Bool>(
    "k3s-restored", command: "\(ScriptLibrary.dataDir)\n[ ! -e \(markerFile) ] || echo yes",
    parse: { (answer) throws(Diagnostic) in FactLines(answer.output).has("yes") },
    summary: { $0 ? "restored" : "" })

  func snapshots(on server: K3sCluster.Member) -> Fact<SnapshotList> {
    SnapshotList.fact(of: cluster, on: server.host)
  }

  /// Returns the first server on which the data has been restored but k3s has not started yet.
  func findRestoredServer(_ facts: inout FactReader) throws(Diagnostic) -> K3sCluster.Member? {
    var first: K3sCluster.Member?
    for server in cluster.servers where try facts.read(Self.restoreMarkerFact, on: server.host) {
      first = first ?? server
    }
    return first
  }

  /// Finds the snapshot on the servers or in S3, or returns the reason to refuse the restore.
  func findSnapshot(_ facts: inout FactReader) throws(Diagnostic) -> Result<Source, Diagnostic> {
    guard let first = cluster.servers.first else { return .failure(unknownSnapshotError([])) }
    var all: [(server: K3sCluster.Member, snapshot: EtcdSnapshot)] = []
    var includesS3 = false
    var keysChanged: [Int] = []
    for server in cluster.servers {
      let list = try facts.read(snapshots(on: server), on: server.host)
      all += list.snapshots.map { (server, $0) }
      if let changed = list.keysChangedAt { keysChanged.append(changed) }
      includesS3 = includesS3 || list.includesS3
    }
    let changed = keysChanged.min() ?? 0
    if sha256 != nil {
      let file = name.split(separator: "/").last.map(String.init) ?? name
      // Parse the timestamp that k3s appends to the snapshot name.
      let saved = file.split(separator: "-").last?.split(separator: ".").first.flatMap { Int($0) }
      return .success(
        Source(
          server: first, path: "\(SnapshotList.directory(of: cluster, on: first.host))/\(file)",
          hasOldKeys: saved ?? .max <= changed))
    }
    let found = all.filter { $0.snapshot.name == name }
    let decryptable = found.filter { $0.snapshot.token != .other }
    // A copy on disk is preferred, because it can be checked before anything stops.
    if let (server, snapshot) = decryptable.first(where: { !$0.snapshot.isRemote })
      ?? decryptable.first
    {
      return .success(
        Source(
          server: server, path: snapshot.isRemote ? name : snapshot.location,
          isRemote: snapshot.isRemote,
          hasOldKeys: snapshot.savedAt <= changed))
    }
    if let foreign = found.first { return .failure(tokenMismatchError(foreign.server)) }
    // If S3 could not be listed, assume that the snapshot is there. Listing S3 requires a running server.
    guard !includesS3, cluster.serverSettings["etcd-s3"]?.texts == ["true"] else {
      return .failure(unknownSnapshotError(all.map(\.snapshot.name)))
    }
    return .success(Source(server: first, path: name, isRemote: true))
  }
}
