import HelixApp
import HelixCluster
import HelixClusterRecord
import HelixModel
import HelixSpec

/// The snapshots of a cluster, in one directory for each site.
struct SiteSnapshots {
  let bucket: SnapshotBucket
  let secrets: any SecretStore
  let cluster: ClusterSpec

  /// - Throws: a `Diagnostic` unless k3s is configured to upload snapshots to the targets' snapshot bucket.
  init(_ home: Site) throws {
    guard let cluster = home.inventory.cluster else { throw Diagnostics([]) }
    let bucket = try SnapshotBucket(cluster, home.inventory)
    let wanted = (home.inventory.aws?.targets ?? []).compactMap(\.snapshotBucket).first {
      $0.value != bucket?.name
    }
    guard let bucket, wanted == nil else {
      throw Diagnostic(
        "k3s is not configured to upload snapshots to \(wanted?.value ?? "S3")",
        reason: "a failover restores the cluster from a snapshot in S3",
        remedy: "set etcd-s3: true and etcd-s3-bucket under k3s.server-config in cluster.yaml;"
          + " see docs/guides/backup-and-restore.md", at: wanted.map { .source($0.location) })
    }
    self.bucket = bucket
    self.cluster = cluster
    secrets = home.secrets
  }

  private func bucket(of site: SiteName) -> SnapshotBucket {
    var own = bucket
    if site != .home { own.folder = ClusterRecordPath.snapshotDirectory(of: site) }
    return own
  }

  private func snapshot(_ snapshot: EtcdSnapshot, of site: SiteName) -> ClusterRecord.Snapshot {
    ClusterRecord.Snapshot(
      name: snapshot.name, folder: bucket(of: site).folder, saved: snapshot.savedAt,
      from: site.rawValue)
  }

  /// Returns a site's newest snapshot, skipping snapshots known to need a different token.
  func newest(of site: SiteName) throws -> ClusterRecord.Snapshot? {
    try bucket(of: site).newestSnapshot(openedBy: cluster.k3s.token.value, secrets).map {
      snapshot($0, of: site)
    }
  }

  /// Compares the current token with the hash in a snapshot's metadata.
  ///
  /// - Throws: a `Diagnostic` when the snapshot does not exist.
  func token(of snapshot: ClusterRecord.Snapshot) throws -> EtcdSnapshot.Token {
    var own = bucket
    own.folder = snapshot.folder
    return try own.match(of: cluster.k3s.token.value, with: snapshot.name, secrets)
  }

  /// Returns an error if the snapshot needs a different token, or if its token cannot be verified.
  func restoreProblem(for snapshot: ClusterRecord.Snapshot, _ token: EtcdSnapshot.Token)
    -> Diagnostic?
  {
    switch token {
    case .matches: nil
    case .other:
      Diagnostic(
        "the token in secret \"\(cluster.k3s.token.value.rawValue)\" cannot decrypt"
          + " snapshot \(snapshot.name)",
        reason: "the snapshot was saved with a different token",
        remedy: "restore the cluster's token to the secret; or, if the token was rotated, save"
          + " a new snapshot: \(.etcdSave)")
    case .unknown where bucket.hasKeys: nil
    case .unknown:
      Diagnostic(
        "cannot verify the token of snapshot \(snapshot.name)",
        reason: "the snapshot has no token hash, and the destination has no S3 keys to download it",
        remedy: "set etcd-s3-access-key and etcd-s3-secret-key under k3s.server-config, or"
          + " select another snapshot with --snapshot")
    }
  }

  /// Throws if a snapshot is missing or unusable, and returns whether its token is known to match.
  @discardableResult
  func requireUsable(_ snapshot: ClusterRecord.Snapshot) throws -> Bool {
    let token = try token(of: snapshot)
    if let problem = restoreProblem(for: snapshot, token) { throw Failure(.refused, problem) }
    return token == .matches
  }

  /// Returns the copies of the snapshots that earlier failovers and failbacks selected.
  func preservedSnapshots() throws -> [ClusterRecord.Snapshot] {
    var kept = bucket
    kept.folder = ClusterRecordPath.directory(cluster.name.value)
    return try kept.list(secrets).filter { $0.name != "record.json" }.map {
      ClusterRecord.Snapshot(
        name: $0.name, folder: kept.folder, saved: $0.savedAt, from: "an earlier move")
    }
  }

  /// Returns the newest snapshot of each site, regardless of its token.
  func newestPerSite(_ sites: [SiteName]) throws -> [ClusterRecord.Snapshot] {
    try sites.compactMap { site in
      try bucket(of: site).list(secrets).max { $0.savedAt < $1.savedAt }.map {
        snapshot($0, of: site)
      }
    }
  }

  /// - Throws: a `Diagnostic` when no site has saved a snapshot with this name.
  func findSnapshot(_ name: String, of sites: [SiteName]) throws -> ClusterRecord.Snapshot {
    if let found = try preservedSnapshots().first(where: { $0.name == name }) { return found }
    var all: [String] = []
    for site in sites {
      let list = try bucket(of: site).list(secrets)
      if let found = list.first(where: { $0.name == name }) { return snapshot(found, of: site) }
      all += list.map(\.name)
    }
    throw Diagnostic(
      "snapshot \"\(name)\" does not exist in bucket \(bucket.name)",
      remedy: suggestion(for: name, among: all)
        ?? "list the snapshots: \(.shell("aws s3 ls --recursive s3://\(bucket.name)"))")
  }

  /// Copies a snapshot to a directory that k3s does not prune.
  func preserve(_ snapshot: ClusterRecord.Snapshot) throws -> ClusterRecord.Snapshot {
    var kept = snapshot
    kept.folder = ClusterRecordPath.directory(cluster.name.value)
    guard kept != snapshot else { return snapshot }
    let folder = snapshot.folder.isEmpty ? "" : "\(snapshot.folder)/"
    let source = EtcdSnapshot(
      location: "s3://\(bucket.name)/\(folder)\(snapshot.name)", size: 0, saved: snapshot.saved,
      token: .unknown)
    try bucket.copy(source, to: kept.folder, secrets)
    return kept
  }

  /// The number of snapshots that `prune` leaves in each directory.
  static let retainedSnapshotCount = 5

  /// Deletes the oldest snapshots in `directoriesToPrune`.
  func prune(targets: [SiteName]) throws {
    let directories = ClusterRecordPath.directoriesToPrune(of: cluster.name.value, targets: targets)
    for directory in directories where directory != bucket.folder {
      var own = bucket
      own.folder = directory
      let old = try own.list(secrets).filter { EtcdSnapshot.time(inName: $0.name) != nil }
        .sorted { $0.savedAt > $1.savedAt }.dropFirst(
          Self.retainedSnapshotCount)
      // Also delete the metadata object that k3s stores for each snapshot (pkg/etcd/s3/s3.go).
      for key in old.flatMap({ ["\(directory)/.metadata/\($0.name)", "\(directory)/\($0.name)"] }) {
        let answer = try bucket.runS3API(["delete-object", "--key", key], secrets)
        guard answer.status == 0 else {
          throw Diagnostic("cannot delete s3://\(bucket.name)/\(key)", reason: answer.errors)
        }
      }
    }
  }
}
