package import HelixModel
package import HelixPlan

/// The record of which site is allowed to run the cluster.
///
/// It is stored in S3, next to the snapshots.
package struct ClusterRecord: Hashable, Sendable, Codable {
  /// The format version that is written; increase it for any change that older versions of helix-infra would misread.
  ///
  /// Format 1 has the same keys, without `restore`.
  package static let currentVersion = 2

  package enum Stage: String, Hashable, Sendable, Codable {
    /// The cluster is running at the active site, or is allowed to start there.
    case serving
    /// The cluster must not run at any site, because its snapshot is being transferred to another site.
    case moving
  }

  /// An etcd snapshot in the record's bucket.
  package struct Snapshot: Hashable, Sendable, Codable {
    package var name: String
    package var folder: String
    /// The creation time, in seconds since 1970.
    package var saved: Int
    /// The name of the site that saved the snapshot, or a description if that site is unknown.
    package var from: String

    package init(name: String, folder: String, saved: Int, from: String) {
      self.name = name
      self.folder = folder
      self.saved = saved
      self.from = from
    }
  }

  /// A volume restore that has started but has not been verified yet.
  package struct Restore: Hashable, Sendable, Codable {
    /// The selected backup; nil until the destination has listed the backups.
    package var backup: String?
    /// The site that still holds the volume data, or nil if the data exists only in the backup.
    package var source: SiteName?

    package init(backup: String? = nil, source: SiteName? = nil) {
      self.backup = backup
      self.source = source
    }
  }

  /// The state of the data on a target's disks.
  package enum DiskState: String, Hashable, Sendable, Codable {
    /// No production workload has used the disks.
    case unused
    /// The final backup at the target covers every claim.
    case backedUp
    /// The disks have data that no later backup can cover, because the cluster no longer uses it.
    case stranded
  }

  /// The state of the data that a failover has left at the primary site.
  package enum PrimaryDataState: String, Hashable, Sendable, Codable {
    /// No failback has started to overwrite the data.
    case intact
    /// A failback with `--discard-target` is in progress, and resumes the primary site with this data.
    case selected
  }

  package internal(set) var version: Int = currentVersion
  package var cluster: String
  /// The hash of the cluster's first CA, which identifies its pool machines if no server is reachable.
  package private(set) var caHash: String?
  /// The generation, which increases with every change.
  package var number = 0
  /// The active site, stored under the key `place`.
  package var place = SiteName.home
  package var stage = Stage.serving
  /// The destination of the failover or failback in progress; nil if there is none.
  package var destination: SiteName?
  /// The failover target involved in the current failover or failback, as either source or destination.
  package var target: SiteName?
  /// Whether the failover or failback started from a healthy primary site.
  package var isPlanned: Bool?
  /// The value of `--snapshot` for the failover or failback in progress.
  ///
  /// Without that option, a move to the active site keeps the site's data instead of resuming the restore.
  package var requestedSnapshot: String?
  /// The value of `--backup`, until the move has stored it in `restore`.
  package var requestedBackup: String?
  /// Whether the move that selected `snapshot` was cancelled, so that the active site kept its own data.
  package var isRestoreCancelled: Bool?
  /// The previous active site.
  ///
  /// It is cleared once the cluster has started at the new site.
  package var former: SiteName?
  /// Whether the active site's scheduler is disabled until a hook succeeds; set only in a move without `restore`.
  package var isHookPending: Bool?
  /// The snapshot that was last selected for a restore.
  package var snapshot: Snapshot?
  package var restore: Restore?
  /// The state of each target's disks.
  ///
  /// Disks without an entry count as the only copy of their data, because version 0.1 wrote none, and a repair drops
  /// them.
  private var disks: [SiteName: DiskState]?
  package var primaryData: PrimaryDataState?
  /// The target that is running a drill, if any.
  package var drill: SiteName?
  /// The start time of each target's last successful drill, in seconds since 1970.
  package var passedDrills: [SiteName: Int]?
  /// The run that holds the record's lock.
  ///
  /// Only this run may change the record or the sites.
  package var run: RunIdentity?

  package init(cluster: String) { self.cluster = cluster }

  /// Whether the active site's volumes still need to be restored.
  ///
  /// The site's data must not be used until the restore has finished.
  package var isRestorePending: Bool { restore.map { $0.source != place } ?? false }

  /// Whether the active site has no new data, because its workloads wait for a volume restore or a hook.
  package var isActiveSiteUnused: Bool { isRestorePending || isHookPending == true }

  /// The inactive site where the cluster can resume without a restore, provided that the site still has its data.
  package var fallbackSite: SiteName? { isRestorePending ? restore?.source : former }

  package subscript(disksOf target: SiteName) -> DiskState? {
    get { disks?[target] }
    set {
      var all = disks ?? [:]
      all[target] = newValue
      disks = all.isEmpty ? nil : all
    }
  }

  /// Stores the CA hash that the primary servers report, if they agree.
  ///
  /// An inactive primary site is ignored, because it may have been reinstalled with a CA that the failback replaces.
  package mutating func updateCAHash(reported hashes: Set<String>) {
    if place == .home, hashes.count == 1 { caHash = hashes.first }
  }

  /// Returns whether a target's disks may have data that was written by production workloads.
  package func mayHaveServed(_ target: SiteName) -> Bool {
    target != drill && self[disksOf: target] != .unused
  }

  /// The inactive targets whose machines a completed move has kept, because it could not snapshot their disks.
  package var targetsWithKeptMachines: [SiteName] {
    guard destination == nil else { return [] }
    return (disks ?? [:]).filter { $0.value == .stranded && $0.key != place }.keys.sorted()
  }

  /// Whether a drill is allowed.
  ///
  /// Drills are refused while any failover target may hold the cluster's data.
  package var allowsDrill: Bool { stage == .serving && destination == nil && place == .home }

  /// The command that resumes the failover or failback in progress; nil if there is none.
  package var resumeCommand: FixCommand? { resumeCommand(skipsChecks: false) }

  package func resumeCommand(skipsChecks: Bool) -> FixCommand? {
    destination.map { destination in
      let isHome = destination == .home
      let discard: [String] = isHome && primaryData == .selected ? ["--discard-target"] : []
      let source: [String] = requestedSnapshot.map { ["--snapshot", $0] } ?? discard
      let backup: [String] = requestedBackup.map { ["--backup", $0] } ?? []
      let options: [String] =
        (isPlanned == true ? ["--planned"] : []) + source + backup
        + (skipsChecks ? ["--skip-checks"] : [])
      let name = "\(target ?? destination)"
      return isHome
        ? .failback(from: name, options: options) : .failover(to: name, options: options)
    }
  }

  /// Returns whether an earlier run has restored `snapshot` at the site.
  package func hasRestoredSnapshot(at site: SiteName) -> Bool {
    site == place && stage == .serving && isRestoreCancelled != true
  }

  /// The command that aborts a failover or failback and keeps the cluster at the active site.
  package var abortCommand: FixCommand {
    place == .home
      ? .failback(from: "\(target ?? destination ?? "")") : .failover(to: "\(place)")
  }

  /// The source of the data at the destination of a failover or failback.
  package enum Origin: Hashable, Sendable {
    /// No transfer, because the cluster is still running at the destination; a failover or failback away from that site
    /// is being aborted.
    case neverLeft
    /// The data that the destination already has.
    case ownData
    /// The data that the primary site had before the failover; all changes at the target are discarded.
    case beforeFailover
    /// A final snapshot, which the run saves at the active site.
    case lastSnapshot
    case snapshot(Snapshot)
    /// The volume data of an EKS target, restored from a final backup or an existing backup.
    ///
    /// The primary site keeps its etcd data. If that data is lost, the site restores the given snapshot.
    case volumes(isFinal: Bool, Snapshot?)
  }

  /// The observed state of a site.
  package enum SiteState: Sendable {
    case running
    case down
    /// The site has no cluster data: its machines were deleted, or are new.
    case gone
  }

  /// Returns whether a failback resumes the primary site with the data that it had before the failover.
  package func discardsTarget(isRequested: Bool) -> Bool {
    place != .home && (primaryData == .selected || isRequested && primaryData == .intact)
  }

  /// Returns the data source for a failback from EKS, provided that the earlier restore at EKS has finished.
  ///
  /// The result is nil if the primary site has lost its data and no snapshot is recorded.
  package func originAfterEKS(_ state: SiteState, homeHasData: Bool) -> Origin? {
    guard homeHasData || snapshot != nil else { return nil }
    return .volumes(isFinal: state == .running, homeHasData ? nil : snapshot)
  }

  /// Returns the source of the data for a failover or failback; nil if the active site is down and has no snapshot.
  ///
  /// `newest` is the newest snapshot that the active site has saved, and `fallbackHasData` is whether `fallbackSite`
  /// still has its data.
  package func origin(
    for destination: SiteName, _ state: SiteState, newest: Snapshot?, fallbackHasData: Bool
  ) -> Origin? {
    let canFallBack = destination == fallbackSite && fallbackHasData
    if isActiveSiteUnused {
      // The active site has not served traffic, so its snapshots contain no new data.
      if canFallBack || destination == place && state != .gone { return .ownData }
      return (snapshot ?? newest).map(Origin.snapshot)
    }
    if destination == place, state != .gone {
      let isMovingAway = self.destination.map { $0 != place } ?? false
      return isMovingAway && stage == .serving && state == .running ? .neverLeft : .ownData
    }
    if state == .running { return .lastSnapshot }
    // Assume that the active site has served traffic if it has saved a snapshot since the restore.
    let hasServed = newest.map { $0.saved > snapshot?.saved ?? 0 } ?? false
    if canFallBack, !hasServed { return .ownData }
    if stage == .moving, let snapshot { return .snapshot(snapshot) }
    return (newerSnapshot(than: newest) ?? newest).map(Origin.snapshot)
  }

  /// Returns the snapshot that was last selected for a restore, if it is newer than `other`.
  package func newerSnapshot(than other: Snapshot?) -> Snapshot? {
    snapshot.flatMap { $0.saved > other?.saved ?? .min ? $0 : nil }
  }
}
