import HelixClusterRecord

/// The rules for deleting the disks of failover targets; see docs/design/failover.md#deleting-disks.
extension ClusterMove {
  /// Records the state of a target's disks before a move starts its machines.
  func prepareDisks(of target: SiteName) async throws {
    // Machines left over from a drill cannot be reused, because their data has diverged from the snapshot.
    if await heldRecord.record.drill == target {
      try await sites.terminateMachines(of: target)
      try await heldRecord.change { $0.drill = nil }
    }
    if try await !sites.hasDisks(target) {
      try await recordDiskState(of: target, as: .unused)
    } else if await heldRecord.record[disksOf: target] == .backedUp {
      try await recordDiskState(of: target, as: nil)
    }
  }

  /// Deletes the disks of an inactive target, unless they may have the only copy of some data.
  func deleteDisksIfSafe(of target: SiteName) async throws {
    // Only the checks show that the applications can use the data of the final backup.
    if sites.skipsChecks, await heldRecord.record[disksOf: target] == .backedUp {
      try await recordDiskState(of: target, as: nil)
    }
    let record = await heldRecord.record
    if record.mayHaveServed(target), try await sites.hasDisks(target) {
      guard try await sites.snapshotDisks(of: target) || record[disksOf: target] == .backedUp else {
        try await sites.keepDisks(of: target)
        // The retained volumes of EKS no longer belong to the target.
        return try await recordDiskState(of: target, as: sites.hasEtcd(target) ? .stranded : nil)
      }
    }
    try await sites.terminateMachines(of: target)
    try await recordDiskState(of: target, as: nil)
  }

  /// Deletes the machines of every target, except those that an earlier move has kept.
  func deleteDrillMachines() async throws {
    let kept = await heldRecord.record.targetsWithKeptMachines
    for target in sites.siteTargets where !kept.contains(target) {
      try await sites.terminateMachines(of: target)
    }
  }

  private func recordDiskState(of target: SiteName, as state: ClusterRecord.DiskState?) async throws
  {
    guard await heldRecord.record[disksOf: target] != state else { return }
    try await heldRecord.change { $0[disksOf: target] = state }
  }
}

extension ClusterRecord {
  /// Records that workloads may now write to the disks of the active site.
  mutating func markActiveDisksAsUsed() {
    if self[disksOf: place] != .stranded { self[disksOf: place] = nil }
  }

  /// Records a drill at a target that has no kept machines.
  mutating func beginDrill(at target: SiteName) {
    drill = target
    self[disksOf: target] = nil
  }
}
