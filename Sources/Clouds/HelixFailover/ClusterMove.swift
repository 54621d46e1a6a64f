package import HelixClusterRecord
import HelixModel

/// Runs or resumes a move: a failover or failback of the cluster.
///
/// `run(to:from:)` lists the phases in order.
package struct ClusterMove<Sites: ClusterSites> {
  let sites: Sites
  let heldRecord: HeldRecord

  /// The backup that a move restores.
  private struct VolumeBackup {
    /// The name; nil for the newest backup, or if the move restores no volumes.
    var name: String?
    /// Whether the backup covers every claim of the active target; nil unless it is a target's final backup.
    var coversEveryClaim: Bool?
  }

  package init(_ sites: Sites, _ held: HeldRecord) {
    self.sites = sites
    self.heldRecord = held
  }

  /// Runs the phases of a failover or failback.
  ///
  /// 1. Prepare the destination, and install k3s there.
  /// 2. Save a final backup and snapshot at the active site, if possible. `origin` selects the data source.
  /// 3. Transfer the data: verify the snapshot, record the move, stop the active site, restore, and
  ///    record the new active site. A destination that still has its own data restores nothing.
  /// 4. Start one server, pause workloads if volumes are to be restored, run the hooks, and join the other nodes.
  /// 5. Select the backup, protect the data that is not restored, and ask the operator to approve the data loss.
  /// 6. Restore the volumes, resume the workloads, and move autoscaling to the destination.
  /// 7. Switch traffic, snapshot and delete the disks of other targets, and release the record.
  ///
  /// `backup` names an existing volume backup approved by the operator. If it is nil, the move uses the backup in the
  /// cluster record, or else the newest backup.
  package func run(
    to destination: SiteName, from origin: ClusterRecord.Origin, backup: String? = nil
  ) async throws {
    if let backup, await heldRecord.record.restore != nil {
      try await heldRecord.change { $0.restore?.backup = backup }
    }
    let record = await heldRecord.record
    if destination != .home { try await prepareDisks(of: destination) }
    let existing = VolumeBackup(name: backup ?? record.restore?.backup)
    switch origin {
    case .neverLeft:
      // The cluster has not been stopped yet, so aborting the move changes no hosts and works even if a server is down.
      try await requireRestoredVolumes(after: record)
      try await sites.protectDataLeftBehind(at: destination)
      try await sites.resumeWorkloads(at: destination)
      return try await finishMove(at: destination)
    case .ownData where !sites.hasEtcd(destination):
      // EKS runs its pods as soon as it has nodes, so the active site must stop first.
      try await activateWithExistingData(at: destination)
      try await sites.prepare(destination)
    case .ownData:
      try await sites.prepare(destination)
      try await activateWithExistingData(at: destination)
    case .beforeFailover:
      try await sites.prepare(destination)
      try await discardActiveTarget()
    case .lastSnapshot:
      try await requireRestoredVolumes(after: record)
      try await sites.prepare(destination)
      // Install before taking the final backup and snapshot, to shorten the period in which writes are lost.
      try await sites.install(at: destination)
      let final = try await finalBackup(at: record.place)
      try await transferData(to: destination, sites.saveLastSnapshot(at: record.place), final)
    case .snapshot(let snapshot):
      try await sites.prepare(destination)
      try await sites.install(at: destination)
      try await transferData(to: destination, snapshot, existing)
    case .volumes(let isFinal, let snapshot):
      if isFinal { try await requireRestoredVolumes(after: record) }
      try await sites.prepare(destination)
      if snapshot != nil { try await sites.install(at: destination) }
      let chosen = isFinal ? try await finalBackup(at: record.place) : existing
      try await transferData(to: destination, snapshot, chosen)
    }
    if sites.hasEtcd(destination) { try await startCluster(at: destination) }
    try await selectPendingBackup(at: destination)
    try await sites.protectDataLeftBehind(at: destination)
    try await sites.approveDataLoss(at: destination)
    try await restorePendingVolumes(at: destination)
    try await sites.resumeWorkloads(at: destination)
    // Move autoscaling only after the restore. Until then, a pool machine may hold the only copy of a volume. Restored
    // volumes must also not be placed on pool machines.
    if !sites.hasEtcd(destination) { try await sites.stopPoolMachines(runningAt: destination) }
    try await sites.moveAutoscaling(to: destination)
    try await finishMove(at: destination)
  }

  private func activateWithExistingData(at destination: SiteName) async throws {
    let record = await heldRecord.record
    if record.place != destination {
      // Stop the active site even if it is down, because a server there may be about to start with restored data.
      try await heldRecord.change { $0.stage = .moving }
      try await sites.stop(record.place, movedTo: destination)
    }
    // Keep the previous active site as the fallback site, because the cluster may never have started at the current
    // active site.
    let earlier = record.former == destination ? nil : record.former
    try await recordActiveSite(destination, from: earlier) {
      if $0.restore?.source == destination { $0.restore = nil }
      $0.isRestoreCancelled = true
    }
    try await requireRestoredVolumes(after: record)
  }

  /// Stops the active target, and makes the primary site active with the data that it had before the failover.
  private func discardActiveTarget() async throws {
    let record = await heldRecord.record
    try await heldRecord.change {
      $0.stage = .moving
      $0.primaryData = .selected
    }
    try await sites.stop(record.place, movedTo: .home)
    try await recordActiveSite(.home, from: record.isActiveSiteUnused ? nil : record.place) {
      $0.restore = nil
      $0.isRestoreCancelled = true
    }
    try await requireRestoredVolumes(after: record)
  }

  /// Checks whether the active site has a pending volume restore that is missing from the cluster record.
  ///
  /// This can happen after a cluster record repair. In that case, the function adds the restore to the record and
  /// throws, because the operator has not approved a restore.
  private func requireRestoredVolumes(after earlier: ClusterRecord) async throws {
    let record = await heldRecord.record
    guard !record.isRestorePending, try await sites.awaitsRestore(at: record.place) else { return }
    try await heldRecord.change {
      $0.restore = ClusterRecord.Restore(backup: earlier.restore?.backup)
    }
    throw Diagnostic(
      "the volumes at site \(record.place) have not been restored",
      reason: "an earlier move was interrupted there; the cluster record now lists that restore",
      remedy: "to review the new steps, run \(.resume)")
  }

  private func finalBackup(at site: SiteName) async throws -> VolumeBackup {
    var backup = VolumeBackup()
    if sites.restoresVolumes {
      // Resume the workloads first, in case an earlier run was interrupted right after its restore.
      try await sites.resumeWorkloads(at: site)
      backup.name = try await sites.backUpVolumes(at: site)
    }
    if site != .home {
      backup.coversEveryClaim = await sites.isEveryClaimBackedUp(at: site, by: backup.name)
    }
    return backup
  }

  private func startCluster(at destination: SiteName) async throws {
    let target: SiteName = await heldRecord.record.target ?? destination
    let isFailbackFromEKS = destination == .home && !sites.hasEtcd(target)
    try await sites.start(destination, keepsPoolNodes: isFailbackFromEKS)
    if await heldRecord.record.isHookPending != true { try await forgetFormerSite() }
    if await heldRecord.record.isRestorePending { try await sites.pauseWorkloads(at: destination) }
    try await sites.runPendingHooks(at: destination)
    try await forgetFormerSite()
    let hasOwnData = await heldRecord.record.primaryData != nil
    if isFailbackFromEKS || destination == .home && hasOwnData {
      try await sites.startPoolMachines()
    }
    try await sites.join(destination)
  }

  /// Records that the cluster has started, so that a move back no longer resumes the former site's own data.
  private func forgetFormerSite() async throws {
    let record = await heldRecord.record
    guard record.former != nil || record.isHookPending != nil else { return }
    try await heldRecord.change {
      $0.former = nil
      $0.isHookPending = nil
    }
  }

  private func selectPendingBackup(at destination: SiteName) async throws {
    guard let restore = await heldRecord.record.restore else { return }
    let backup = try await sites.selectBackup(at: destination, recorded: restore.backup)
    if backup != restore.backup { try await heldRecord.change { $0.restore?.backup = backup } }
  }

  private func restorePendingVolumes(at destination: SiteName) async throws {
    guard let backup = await heldRecord.record.restore?.backup else { return }
    // EKS runs each pod as soon as it is restored, even if the restore fails later.
    if !sites.hasEtcd(destination) { try await heldRecord.change { $0.markActiveDisksAsUsed() } }
    try await sites.restoreVolumes(from: backup, at: destination)
    // Clear the pending restore before any workload resumes. Otherwise, the next run could replace volumes that contain
    // new data.
    try await heldRecord.change {
      $0.restore = nil
      $0.former = nil
      $0.markActiveDisksAsUsed()
    }
  }

  private func finishMove(at destination: SiteName) async throws {
    try await sites.switchTraffic(to: destination)
    // Back up the primary site first, because the disk snapshots can take hours.
    if destination == .home { try await sites.backUpAfterFailback() }
    for target in sites.siteTargets where target != destination {
      try await deleteDisksIfSafe(of: target)
    }
    try await heldRecord.change {
      $0.destination = nil
      $0.target = nil
      $0.isPlanned = nil
      $0.requestedSnapshot = nil
      $0.requestedBackup = nil
      if destination == .home { $0.primaryData = nil }
      $0.drill = nil
      $0.run = nil
    }
  }

  /// Records the new active site.
  ///
  /// This must happen before k3s starts at that site.
  private func recordActiveSite(
    _ destination: SiteName, from former: SiteName?,
    _ edit: @Sendable (inout ClusterRecord) -> Void
  ) async throws {
    let record = await heldRecord.record
    guard record.place != destination || record.stage != .serving else { return }
    try await heldRecord.change {
      if $0.place != destination { $0.isHookPending = nil }
      $0.place = destination
      $0.stage = .serving
      $0.former = former
      if destination != .home, $0.primaryData == .selected { $0.primaryData = .intact }
      edit(&$0)
      if !$0.isRestorePending { $0.markActiveDisksAsUsed() }
    }
  }

  /// Transfers the cluster's data to the destination.
  ///
  /// If `snapshot` is nil, the destination keeps its existing etcd data.
  private func transferData(
    to destination: SiteName, _ snapshot: ClusterRecord.Snapshot?, _ volumes: VolumeBackup
  ) async throws {
    let record = await heldRecord.record
    let former = record.place
    var kept: ClusterRecord.Snapshot?
    if let snapshot { kept = try await sites.preserveSnapshot(snapshot) }
    // Verify the backup or snapshot while the move can still be aborted. Servers stop k3s as soon as they read the next
    // record update.
    var backup = volumes.name
    if !sites.hasEtcd(destination) {
      backup = try await sites.selectBackup(at: destination, recorded: backup)
      try await sites.approveDataLoss(at: destination)
    } else if let kept {
      try await sites.verify(kept, at: destination)
    }
    let source = record.isActiveSiteUnused ? record.fallbackSite : former
    let restore =
      sites.restoresVolumes ? ClusterRecord.Restore(backup: backup, source: source) : nil
    let isBackedUp = volumes.coversEveryClaim
    try await heldRecord.change { [kept] in
      $0.stage = .moving
      // EKS does not restore the snapshot. It is recorded for the failback, in case the primary site loses its data.
      $0.snapshot = kept ?? $0.snapshot
      $0.restore = restore
      $0.requestedBackup = nil
      $0.isRestoreCancelled = nil
      if let isBackedUp, $0[disksOf: former] != .stranded {
        $0[disksOf: former] = isBackedUp ? .backedUp : nil
      }
      if destination == .home {
        $0.primaryData = nil
      } else {
        if former == .home, !record.isActiveSiteUnused { $0.primaryData = .intact }
        // If production has used these disks, their old data remains on them, but the restored cluster cannot back it
        // up.
        if $0[disksOf: destination] == nil { $0[disksOf: destination] = .stranded }
      }
    }
    if former != destination { try await sites.stop(former, movedTo: destination) }
    if sites.hasEtcd(destination) {
      if let kept {
        try await sites.restore(kept, at: destination)
      } else {
        try await sites.markVolumeRestorePending(at: destination)
      }
    }
    let fallback: SiteName? = record.isHookPending == true ? record.former : former
    // After a restore at the active site, pods are still bound to its nodes, and run without the scheduler.
    let awaitsHook = former != destination && sites.hasHooks(for: kept, at: destination)
    try await recordActiveSite(destination, from: fallback == destination ? nil : fallback) {
      if awaitsHook, $0.restore == nil { $0.isHookPending = true }
      if $0.restore?.source == destination { $0.restore?.source = nil }
    }
  }

  /// Stops sites that are running but are not the active site.
  package func fence(_ names: [SiteName]) async throws {
    let active = await heldRecord.record.place
    for site in names { try await sites.stop(site, movedTo: active) }
  }

  /// Stops the inactive sites after a cluster record repair, and releases the record.
  package func completeRepair(stopping names: [SiteName], target: SiteName) async throws {
    // Save snapshots first, to preserve the current data if the operator chose the wrong active site. Ignore failures,
    // because the sites must be stopped regardless.
    for site in names { _ = try? await sites.saveLastSnapshot(at: site) }
    try await fence(names)
    // If the primary site awaits a volume restore, record a move to that site. Volumes are restored only as part of a
    // move.
    let home = SiteName.home
    if await heldRecord.record.place == home, try await sites.awaitsRestore(at: home) {
      try await heldRecord.change {
        $0.restore = ClusterRecord.Restore()
        $0.destination = home
        $0.target = target
      }
    }
    try await heldRecord.change { $0.run = nil }
  }

  /// Runs a drill while the production cluster keeps running.
  ///
  /// The drill's machines are terminated even if the drill fails.
  package func drill(_ snapshot: ClusterRecord.Snapshot, at target: SiteName) async throws {
    do {
      // Clean up after an earlier drill.
      try await deleteDrillMachines()
      try await sites.drill(snapshot, at: target)
    } catch {
      try await deleteDrillMachines()
      try await heldRecord.change { $0.drill = nil }
      throw error
    }
    try await deleteDrillMachines()
    let started = heldRecord.acquisitionTime
    try await heldRecord.change {
      $0.passedDrills = ($0.passedDrills ?? [:]).merging([target: started]) { $1 }
      $0.drill = nil
      $0.run = nil
    }
  }
}
