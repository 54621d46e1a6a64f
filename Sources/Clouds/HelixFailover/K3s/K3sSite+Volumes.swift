import FoundationEssentials
import HelixModel
import HelixSpec
import HelixVolumes

/// Restores the data of node-bound volumes into new, empty claims.
extension K3sSite {
  func awaitsRestore() async throws -> Bool {
    let site = try hosts()
    do {
      return try await site.restoreMark()?.isPending == true
    } catch is Diagnostic {
      // If the first server is down, ask the other servers whether workloads are paused. One failed server must not
      // block a failover or failback.
      let objects = try? await site.objects()
      return objects?.pausableObjects.contains { $0.resumePatch != nil } ?? false
    }
  }

  func restoreVolumes(from backup: String, in move: FailoverSites) async throws {
    let (site, restore) = (try hosts(), try move.requiredRestore())
    let objects = try await site.objects()
    if !objects.volumes(for: restore).isEmpty {
      switch restore.method {
      case .velero: try await restoreWithVelero(backup, objects, at: site, in: move)
      case .commands(let command, _):
        let replaced = try await replaceClaims(objects, at: site, in: move)
        try await move.run(command, "restore backup \(backup)", backup, replaced, at: name)
        let restored = try await site.objects()
        if let failure = restored.unexpectedMountError(with: restore) { throw failure }
        try requireBoundClaims(restored, restore, in: move)
      }
    }
    guard let server = site.firstServer else { return }
    try await move.runner.apply(RestoreMark.change(to: nil, on: server), at: site)
  }

  private func restoreWithVelero(
    _ backup: String, _ objects: ClusterObjects, at site: Site, in move: FailoverSites
  ) async throws {
    let restore = try move.requiredRestore()
    let continues =
      try move.veleroPhases(objects).canContinue(restoring: backup)
      && objects.unexpectedMountError(with: restore) == nil
    let current = continues ? objects : try await replaceClaims(objects, at: site, in: move)
    try await move.runner.apply(move.veleroPhases(current).restore(backup), at: site)
    let restored = try await site.objects()
    let phases = try move.veleroPhases(restored)
    if let failure = restored.unexpectedMountError(with: restore)
      ?? phases.failure(restoring: backup)
    {
      throw failure
    }
    try await move.runner.apply(phases.cleanupPhase, at: site)
  }

  /// Replaces the claims with empty claims, and returns the updated objects.
  private func replaceClaims(
    _ objects: ClusterObjects, at site: Site, in move: FailoverSites
  ) async throws -> ClusterObjects {
    let restore = try move.requiredRestore()
    // Set the restore mark again if an earlier attempt removed it.
    if let server = site.firstServer, try await site.restoreMark() == nil {
      try await move.runner.apply(RestoreMark.change(to: .paused, on: server), at: site)
    }
    try await move.pauseWebhooks(among: objects, at: site)
    try await move.runner.apply(objects.claimReplacement(for: restore), at: site)
    let reused = ReusedDirectories(objects, restore, now: Int(Date().timeIntervalSince1970))
    for phase in site.inventory.clusterMembers.compactMap(reused.renamePhase) {
      try await move.runner.apply(phase, at: site, skipsUnreachableHosts: true)
    }
    let kept = objects.volumes(for: restore).flatMap { volume in
      volume.volumes.map { (claim: "\(volume.claim)", place: reused.location(of: $0)) }
    }
    move.ui.show(.keptVolumes(kept))
    return try await site.objects()
  }

  /// Throws if a claim is unbound, which means that no pod has mounted it to restore its data.
  private func requireBoundClaims(
    _ objects: ClusterObjects, _ restore: AWSSpec.Restore, in move: FailoverSites
  ) throws {
    let unbound = objects.volumes(for: restore).filter { !$0.isBound }.map { "\($0.claim)" }
    guard !unbound.isEmpty else { return }
    throw Diagnostic(
      "the restore command did not restore \(unbound.joined(separator: ", "))",
      reason: "the command succeeded, but no pod has mounted "
        + (unbound.count == 1 ? "this claim" : "these claims"),
      remedy: "restore every claim in $HELIX_CLAIMS; or, to continue without their data, list the"
        + " claims under restore.exclude", at: move.target.target.name.location)
  }
}
