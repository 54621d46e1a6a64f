import HelixKubernetes
import HelixModel
import HelixSpec

/// The checks used to compute a `VolumeCoverage`.
struct CoverageCheck {
  let objects: ClusterObjects
  let target: AWSSpec.Target
  let isFailback: Bool

  private var schedule: ObjectName? { target.restore?.veleroSchedule }

  func backup(named name: String?) -> VeleroObjects.Backup? {
    guard let schedule else { return nil }
    guard let name else {
      // If no backup is usable, select the newest, so that the error names the claims that it lacks.
      let all = objects.velero.restorableBackups(of: schedule)
      return all.first { !$0.isPartial || requiredClaims(missingFrom: $0).isEmpty } ?? all.first
    }
    let wanted = ObjectName(namespace: schedule.namespace, name: name)
    return objects.velero.backups.first { $0.name == wanted }
  }

  private func hasFiles(of claim: ObjectName, _ backup: VeleroObjects.Backup?) -> Bool {
    guard let backup, backup.isRestorable else { return false }
    return objects.velero.volumeBackup(of: claim, in: backup.name) != nil
  }

  private func requiredClaims(missingFrom backup: VeleroObjects.Backup) -> [ObjectName] {
    guard let restore = target.restore, let schedule else { return [] }
    var claims = objects.volumes.map(\.claim)
    if objects.api.isEKS, !restore.namespaces.contains(where: objects.namespaces.contains) {
      // EKS has no claims before the restore, so they are taken from this backup and the newest completed one.
      let completed = objects.velero.restorableBackups(of: schedule).first { !$0.isPartial }
      claims = objects.velero.volumeBackups
        .filter { $0.backup == backup.name || $0.backup == completed?.name }.compactMap(\.claim)
    } else if target.platform == .eks, !isFailback {
      claims += objects.otherVolumes.map(\.volume.claim)
    }
    return claims.uniqued().filter { restore.includes($0) && !hasFiles(of: $0, backup) }
  }

  /// Returns whether a claim takes part in the move.
  ///
  /// Between EKS and the primary site, the claims of other namespaces stay where they are. They are listed only when
  /// the primary site stops.
  private func isPartOfMove(_ claim: ObjectName) -> Bool {
    guard target.platform == .eks, isFailback || objects.api.isEKS else { return true }
    return target.restore?.namespaces.contains(claim.namespace) == true
  }

  func entries(in backup: VeleroObjects.Backup?) -> [VolumeCoverage.Entry] {
    let newest = objects.velero.newestBackupsByClaimUID
    let local = objects.volumes.filter { isPartOfMove($0.claim) }.map { volume in
      VolumeCoverage.Entry(
        claim: "\(volume.claim)", location: volume.volumes.first?.node ?? "-",
        status: status(of: volume, in: backup),
        newestBackup: volume.volumes.compactMap { newest[$0.claimUID]?.started }.max(),
        hasReusedPath: volume.volumes.contains(where: \.hasReusedPath))
    }
    let others = objects.otherVolumes.filter { isPartOfMove($0.volume.claim) }.map { entry in
      VolumeCoverage.Entry(
        claim: "\(entry.volume.claim)", location: Self.describe(entry.storage),
        status: status(of: entry, in: backup), newestBackup: newest[entry.volume.claimUID]?.started)
    }
    return local + others
  }

  private static func describe(_ storage: VolumeStorage) -> String {
    switch storage {
    case .nodeLocal(let node): node ?? "-"
    case .replicated(let product): product
    case .external: "external"
    case .unknown(let type): "unknown: \(type)"
    }
  }

  /// Returns whether the backup has every claim that may have data on this site's disks.
  func isEveryClaimBackedUp(in backup: VeleroObjects.Backup?) -> Bool {
    let byCommand = Set(
      objects.volumes.filter { status(of: $0, in: backup) == .handledByCommand }.map(\.claim))
    return objects.storage.entries.allSatisfy { entry in
      let claim = entry.volume.claim
      // An excluded claim may still be bound to a node of the former site.
      let isElsewhere =
        entry.storage == .external || entry.node.map(objects.nodes.contains) == false
      return entry.volume.isReleased || !isPartOfMove(claim) || isElsewhere && !objects.api.isEKS
        || byCommand.contains(claim) || hasFiles(of: claim, backup)
    }
  }

  private func status(of entry: ClusterVolumes.Entry, in backup: VeleroObjects.Backup?)
    -> VolumeCoverage.Status
  {
    if entry.storage == .external, target.platform != .eks { return .external }
    guard let restore = target.restore else { return .unconfigured }
    guard restore.includes(entry.volume.claim) else { return .excluded }
    guard target.platform == .eks, !isFailback else { return .notRestored }
    // EKS restores every claim in the namespaces from its files.
    return hasFiles(of: entry.volume.claim, backup)
      ? .covered : .uncovered("no completed PodVolumeBackup")
  }

  private func status(of volume: NodeVolume, in backup: VeleroObjects.Backup?)
    -> VolumeCoverage.Status
  {
    guard let restore = target.restore else { return .unconfigured }
    guard restore.includes(volume.claim) else { return .excluded }
    guard volume.volumes.contains(where: \.isProvisioned) else {
      return .uncovered("its volume was created manually, so a new claim would get none")
    }
    guard schedule != nil else { return .handledByCommand }
    if hasFiles(of: volume.claim, backup) { return .covered }
    // Velero skips hostPath volumes and volumes without a running pod. It logs a warning, but still completes the
    // backup (pkg/podvolume/backupper.go, `BackupPodVolumes`).
    if volume.volumes.contains(where: \.isHostPath) {
      return .uncovered("Velero does not back up hostPath volumes")
    }
    return .uncovered(
      backup == nil
        ? "there is no backup" : "no completed PodVolumeBackup; Velero needs a running pod")
  }

  private func claimsNotCovered(by backup: VeleroObjects.Backup?) -> [String] {
    if objects.api.isEKS, let backup, backup.isPartial {
      return requiredClaims(missingFrom: backup).map { "\($0) (no completed PodVolumeBackup)" }
    }
    return objects.volumes.compactMap { volume in
      guard case .uncovered(let reason) = status(of: volume, in: backup) else { return nil }
      return "\(volume.claim) (\(reason))"
    }
  }

  func restoreProblem(_ backup: VeleroObjects.Backup?, wanted: String?) -> Diagnostic? {
    guard let restore = target.restore, objects.needsBackup(for: restore)
    else { return nil }
    if let schedule,
      let problem = objects.veleroProblem(in: schedule.namespace, for: .restore)
        ?? backupProblem(backup, wanted: wanted)
    {
      return problem
    }
    let claims = claimsNotCovered(by: backup)
    guard !claims.isEmpty else { return nil }
    let complete = schedule.flatMap {
      objects.velero.restorableBackups(of: $0).first { claimsNotCovered(by: $0).isEmpty }
    }
    return Diagnostic(
      "not all volumes can be restored"
        + (backup.map { " from backup \($0.name.name)" } ?? ""),
      reason: claims.joined(separator: "; "),
      remedy: "fix the cause; see docs/guides/failover-data.md"
        + (complete.map { "; or select the newest complete backup with --backup \($0.name.name)" }
          ?? "")
        + "; or, to continue without their data, list the claims under restore.exclude",
      at: target.name.location)
  }

  func backupProblem(_ backup: VeleroObjects.Backup?, wanted: String?) -> Diagnostic? {
    guard let schedule, backup?.isRestorable != true else { return nil }
    let summary =
      switch (backup, wanted) {
      case (let backup?, _):
        "Velero backup \(backup.name.name) has the phase \"\(backup.phase)\", not Completed"
      case (nil, let wanted?): "Velero backup \"\(wanted)\" does not exist"
      case (nil, nil): "Velero schedule \(schedule) has no completed backup"
      }
    return Diagnostic(
      summary, reason: "the volumes are restored from a completed backup",
      remedy: "check the backups:"
        + " \(.shell("velero backup get --namespace \(shellQuoted(schedule.namespace))"))",
      at: target.name.location)
  }

  /// Returns warnings if the backup is partially failed, or if a newer one was skipped.
  func warnings(about backup: VeleroObjects.Backup, isNewest: Bool) -> [Diagnostic] {
    let newest =
      isNewest ? schedule.flatMap { objects.velero.restorableBackups(of: $0).first } : nil
    let skipped = newest?.name == backup.name ? nil : newest
    return [skipped, backup].compactMap(\.self).filter(\.isPartial).map { partial in
      let missing = requiredClaims(missingFrom: partial).map(\.description)
      return Diagnostic(
        "Velero backup \(partial.name.name) is partially failed"
          + (partial.name == backup.name ? "" : ", so the older \(backup.name.name) is used"),
        reason: missing.isEmpty
          ? "it has every claim to restore, but may lack other objects or volumes"
          : "it lacks \(missing.joined(separator: ", "))",
        remedy: "find the cause: "
          + .shell(
            "velero backup logs --namespace \(shellQuoted(partial.name.namespace))"
              + " \(shellQuoted(partial.name.name))"),
        at: target.name.location, severity: .warning)
    }
  }

  var unknownWorkloadWarnings: [Diagnostic] {
    let known = objects.pausableObjects.filter {
      [.deployment, .statefulSet, .daemonSet].contains($0.kind)
    }
    .map { "\($0.name)" }
    return (target.restore?.pausedWorkloads ?? []).filter { !known.contains($0) }.map {
      Diagnostic(
        "the workload \"\($0)\" under restore.pause does not exist",
        remedy: suggestion(for: $0, among: known) ?? "remove it from aws.yaml",
        at: target.name.location, severity: .warning)
    }
  }
}
