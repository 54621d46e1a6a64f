import HelixKubernetes
import HelixModel
import HelixSpec

/// The backup status of each node-bound volume in a cluster.
package struct VolumeCoverage: Sendable {
  package enum Status: Sendable, Hashable {
    /// The selected Velero backup has the volume's files.
    case covered
    /// The restore command is responsible for the volume, so helix-infra cannot check its backup.
    case handledByCommand
    case excluded
    /// The target has no `restore` setting.
    case unconfigured
    /// The volume cannot be restored for this reason, so a restore is refused.
    case uncovered(String)
  }

  package struct Entry: Sendable {
    /// The claim, as `namespace/name`.
    package let claim: String
    package let node: String?
    package let status: Status
  }

  package let entries: [Entry]
  /// The selected Velero backup, and its start time in seconds since 1970.
  package let backup: (name: String, started: Int?)?
  /// The reason why the volumes cannot be restored; nil if they can.
  let restoreProblem: Diagnostic?
  let warnings: [Diagnostic]

  /// Checks the volumes against the named backup, or against the newest completed backup if `wanted` is nil.
  init(_ objects: ClusterObjects, _ target: AWSSpec.Target, backup wanted: String?) {
    let check = CoverageCheck(objects: objects, target: target)
    let selected = check.backup(named: wanted)
    entries = objects.volumes.map {
      Entry(
        claim: "\($0.claim)", node: $0.volumes.first?.node,
        status: check.status(of: $0, in: selected))
    }
    backup = selected.map { ($0.name.name, $0.started) }
    restoreProblem = check.restoreProblem(selected, wanted: wanted)
    // Check the node agent only for EC2 targets, because an EKS target has a separate Velero installation.
    var agent = target.platform == .ec2 ? objects.nodeAgentProblem(for: target) : nil
    agent?.severity = .warning
    warnings = check.unknownWorkloadWarnings + [agent].compactMap(\.self)
  }
}

/// The checks used to compute a `VolumeCoverage`.
private struct CoverageCheck {
  let objects: ClusterObjects
  let target: AWSSpec.Target

  private var schedule: ObjectName? { target.restore?.veleroSchedule }

  func backup(named name: String?) -> VeleroObjects.Backup? {
    guard let schedule else { return nil }
    guard let name else { return objects.velero.completedBackups(of: schedule).first }
    let wanted = ObjectName(namespace: schedule.namespace, name: name)
    return objects.velero.backups.first { $0.name == wanted }
  }

  func status(of volume: NodeVolume, in backup: VeleroObjects.Backup?) -> VolumeCoverage.Status {
    guard let restore = target.restore else { return .unconfigured }
    guard restore.includes(volume.claim) else { return .excluded }
    guard volume.volumes.contains(where: \.isProvisioned) else {
      return .uncovered("its volume was created manually, so a new claim would get none")
    }
    guard schedule != nil else { return .handledByCommand }
    if let backup, objects.velero.volumeBackup(of: volume.claim, in: backup.name) != nil {
      return .covered
    }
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
    objects.volumes.compactMap { volume in
      guard case .uncovered(let reason) = status(of: volume, in: backup) else { return nil }
      return "\(volume.claim) (\(reason))"
    }
  }

  func restoreProblem(_ backup: VeleroObjects.Backup?, wanted: String?) -> Diagnostic? {
    guard let restore = target.restore, objects.needsBackup(for: restore)
    else { return nil }
    if let schedule {
      if let problem = objects.veleroProblem(in: schedule.namespace, for: .restore) {
        return problem
      }
      guard backup?.phase == "Completed" else {
        return unusableBackupError(backup, wanted, schedule)
      }
    }
    let claims = claimsNotCovered(by: backup)
    guard !claims.isEmpty else { return nil }
    let complete = schedule.flatMap {
      objects.velero.completedBackups(of: $0).first { claimsNotCovered(by: $0).isEmpty }
    }
    return Diagnostic(
      "not all volumes can be restored"
        + (backup.map { " from backup \($0.name.name)" } ?? ""),
      reason: claims.joined(separator: "; "),
      remedy: "fix the cause; see docs/guides/volumes.md"
        + (complete.map { "; or select the newest complete backup with --backup \($0.name.name)" }
          ?? "")
        + "; or, to continue without their data, list the claims under restore.exclude",
      at: target.name.location)
  }

  private func unusableBackupError(
    _ backup: VeleroObjects.Backup?, _ wanted: String?, _ schedule: ObjectName
  ) -> Diagnostic {
    let summary =
      switch (backup, wanted) {
      case (let backup?, _):
        "Velero backup \(backup.name.name) has the phase \"\(backup.phase)\", not Completed"
      case (nil, let wanted?): "Velero backup \"\(wanted)\" does not exist"
      case (nil, nil): "Velero schedule \(schedule) has no completed backup"
      }
    return Diagnostic(
      summary, reason: "the volumes are restored from a completed backup",
      remedy: "check the backups: velero backup get --namespace \(shellQuoted(schedule.namespace))",
      at: target.name.location)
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

extension AWSSpec.Restore {
  /// The Velero Schedule whose backups are restored, or nil if the restore uses custom commands.
  var veleroSchedule: ObjectName? {
    guard case .velero(let schedule, let namespace) = method else { return nil }
    return ObjectName(namespace: namespace, name: schedule)
  }
}
