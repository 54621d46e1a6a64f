import HelixAWS
import HelixApp
import HelixClusterRecord
import HelixK3sOps
import HelixModel
import HelixRun
import HelixSpec
import HelixVolumes

/// The production implementation of the failover and failback phases.
///
/// `SitePlatform` implements the platform-specific parts.
final class FailoverSites: ClusterSites {
  let home: Site
  /// The target named on the command line.
  ///
  /// The failover or failback uses this target's checks, restore settings and DNS record.
  let target: FailoverTarget
  let ui: any FailoverInterface
  let choices: FailoverChoices
  private let snapshots: SiteSnapshots
  let heldRecord: HeldRecord
  let runner: PhaseRunner
  /// The outline that the operator has approved; nil in a drill or a repair.
  var outline: MoveOutline?
  /// The coverage of the backup that the destination has selected.
  var selectedCoverage: VolumeCoverage?
  /// Whether the data loss has been approved again during this run.
  var isDataLossApproved = false
  /// The workloads, as `namespace/name`, that were already unready in production; set only in a drill.
  var workloadsUnreadyBefore: [String] = []
  /// The nodes that had no volumes when this run stopped the primary site.
  var disposableNodes: Set<String> = []

  init(
    _ failover: Failover, _ held: HeldRecord, _ recorder: CommandRecorder,
    started: ContinuousClock.Instant
  ) throws {
    home = failover.home
    target = failover.target
    choices = failover.choices
    ui = failover.ui
    snapshots = failover.snapshots
    self.heldRecord = held
    runner = try PhaseRunner(home.settings, ui, recorder, started: started)
    runner.checkOwnership = { try await held.check() }
  }

  /// Loads the hosts of a site that runs k3s; throws for an EKS target, which has no hosts file.
  func loadSite(_ site: SiteName) throws -> Site { try K3sSite(name: site, home: home).hosts() }

  func failoverTarget(_ name: SiteName) throws -> FailoverTarget {
    try FailoverTarget(name, in: home.inventory)
  }

  var skipsChecks: Bool { choices.skipsChecks }

  var siteTargets: [SiteName] { home.inventory.siteTargets.map(\.site) }

  func hasEtcd(_ site: SiteName) -> Bool { home.platform(of: site).hasEtcd }

  // MARK: - Steps of a move

  func prepare(_ site: SiteName) async throws {
    try await home.platform(of: site).prepare(in: self)
  }

  func install(at site: SiteName) async throws {
    try await home.platform(of: site).install(in: self)
  }

  func verify(_ snapshot: ClusterRecord.Snapshot, at site: SiteName) async throws {
    let isTokenVerified = try snapshots.requireUsable(snapshot)
    guard !isTokenVerified || home.inventory.cluster?.upgrade?.strategy == .external else { return }
    try await runner.apply(
      "verify snapshot \(snapshot.name)",
      VerifySnapshot(snapshot: snapshot, isTokenVerified: isTokenVerified), at: loadSite(site))
  }

  func saveLastSnapshot(at site: SiteName) async throws -> ClusterRecord.Snapshot {
    let before = try snapshots.newest(of: site)
    let name = site == .home ? "failover" : "back"
    try await runner.apply(
      "save a final snapshot", SaveSnapshot(name: name, copyDirectory: nil),
      at: loadSite(site))
    guard let newest = try snapshots.newest(of: site), newest != before,
      newest.name.hasPrefix("\(name)-")
    else {
      throw Diagnostic(
        "k3s saved the final snapshot but did not upload it to S3; nothing was stopped",
        reason: "newest snapshot in S3: \(before?.name ?? "none")",
        remedy: "check the upload error: "
          + .status.inventory(site == .home ? nil : home.hostsFile(of: site).path))
    }
    return newest
  }

  func preserveSnapshot(_ snapshot: ClusterRecord.Snapshot) async throws -> ClusterRecord.Snapshot {
    try snapshots.preserve(snapshot)
  }

  func stop(_ site: SiteName, movedTo destination: SiteName) async throws {
    await findDisposableNodes(at: site)
    try await home.platform(of: site).stop(movedTo: destination, in: self)
  }

  func restore(_ snapshot: ClusterRecord.Snapshot, at site: SiteName) async throws {
    try await K3sSite(name: site, home: home).stopElasticInstances(in: self)
    try await restore(
      snapshot, at: site, disablesScheduler: restoresVolumes || hasHooks(for: snapshot, at: site))
  }

  func restore(
    _ snapshot: ClusterRecord.Snapshot, at site: SiteName, disablesScheduler: Bool
  ) async throws {
    try await markRestore(at: loadSite(site))
    try await runner.apply(
      "restore snapshot \(snapshot.name)",
      RestoreSiteData(snapshot: snapshot, disablesScheduler: disablesScheduler), at: loadSite(site))
  }

  func start(_ site: SiteName, keepsPoolNodes: Bool) async throws {
    try await removeUnusedRestoreMark(at: loadSite(site))
    try await markHooksPending(at: site)
    try await runner.apply(
      "allow k3s to start at site \(site)",
      FenceSite(movedTo: nil, generation: heldRecord.record.number),
      at: loadSite(site),
      skipsUnreachableHosts: true)
    try await runner.apply(
      "start k3s", StartRestoredServer(keepsPoolNodes: keepsPoolNodes), at: loadSite(site))
    try await K3sSite(name: site, home: home).protectElasticInstances(in: self)
  }

  func join(_ site: SiteName) async throws {
    try await runner.apply(
      "join the remaining nodes", nil, at: loadSite(site), skipsUnreachableHosts: true)
    try await removeServiceLB(at: site)
  }

  func hasDisks(_ name: SiteName) async throws -> Bool {
    if try await home.platform(of: name).cloudState().machines.hasMachines { return true }
    return try await K3sSite(name: name, home: home).elasticInstances()?.count ?? 0 > 0
  }

  func snapshotDisks(of name: SiteName) async throws -> Bool {
    if try await home.platform(of: name).snapshotDisks(in: self) { return true }
    let isBackedUp = await heldRecord.record[disksOf: name] == .backedUp
    ui.report([
      Diagnostic(
        "AWS denied the snapshots of the disks of \(name), which are "
          + (isBackedUp ? "deleted without them" : "kept and still billed"),
        reason: isBackedUp
          ? "every claim is in the final backup"
          : "they may have data that is in no backup",
        remedy: "update your IAM policy with the output of: \(.failoverPolicy)"
          + (isBackedUp ? "" : "; to list the disks, run: \(.failoverStatus)"),
        severity: .warning)
    ])
    return false
  }

  func keepDisks(of name: SiteName) async throws {
    try await home.platform(of: name).keepDisks(in: self)
  }

  func terminateMachines(of name: SiteName) async throws {
    try await home.platform(of: name).terminateMachines(in: self)
    try await home.drillDeadline(of: failoverTarget(name)).cleanUp(with: runner)
  }

  func backUpAfterFailback() async throws {
    guard outline?.origin != .neverLeft else { return }
    // The newest backup is from the target. An EKS backup contains only some namespaces, and after `--discard-target`
    // the backup contains the discarded data.
    if await heldRecord.record.primaryData == .selected || !hasEtcd(target.name) {
      try await backUpAfterMove(at: .home)
    }
    try await runner.runBestEffort(
      "no snapshot was saved after the failback", remedy: "save one: \(.etcdSave)"
    ) {
      try await runner.apply(
        "save a snapshot", SaveSnapshot(name: "after-failback", copyDirectory: nil), at: home,
        skipsUnreachableHosts: true)
    }
    try await runner.runBestEffort(
      "old snapshots of failovers and drills were not deleted",
      remedy: "allow s3:DeleteObject in the bucket, or delete them yourself"
    ) { try snapshots.prune(targets: siteTargets) }
  }

  func drill(_ snapshot: ClusterRecord.Snapshot, at site: SiteName) async throws {
    runner.restartTiming()
    let platform = home.platform(of: site)
    try await savingDrillReport(of: site) {
      try await platform.startDrill(snapshot, in: self)
      try await require(at: site) { $0.servingPhase }
      try await runner.apply(
        "run health checks on the drill cluster",
        TargetOperation.check(failoverTarget(site), addresses: platform.addresses()), at: home)
      try await require(at: site) { $0.workloadsPhase(except: workloadsUnreadyBefore) }
      runner.stopTiming()
      try await listUnreadyWorkloads(at: site)
    }
  }
}
