import HelixKubernetes
import HelixModel
import HelixPlan

/// Ends the work that the former site's Velero was doing when the etcd snapshot was saved.
extension VeleroObjects {
  /// The phases of a Backup that is not in the bucket yet.
  ///
  /// The former site may have completed it later. Velero would fail it here, and imports only the names that the
  /// cluster lacks (pkg/controller/backup_sync_controller.go), so an older backup would be restored.
  private static let phasesBeforeUpload = ["", "New", "Queued", "ReadyToStart", "InProgress"]

  /// The final phase for each phase of a Backup that is in the bucket, but unfinished.
  ///
  /// Velero would finalize it by overwriting it, even in a read-only location (backup_finalizer_controller.go). It is
  /// not deleted, because Velero does not import a backup that the former site has not finalized.
  private static let finalPhasesAfterUpload = [
    "Finalizing": "Completed", "FinalizingPartiallyFailed": "PartiallyFailed",
    "WaitingForPluginOperations": "PartiallyFailed",
    "WaitingForPluginOperationsPartiallyFailed": "PartiallyFailed",
  ]

  /// Returns the instructions that discard the former site's Restores, and end its unfinished Backups.
  func cleanupInstructionsAfterEtcdRestore(_ api: KubernetesAPI) -> [Instruction] {
    let ended = backups.compactMap { (backup: Backup) -> ObjectPatch? in
      Self.finalPhasesAfterUpload[backup.phase].map {
        ObjectPatch(type: "backups.velero.io", name: backup.name, ["status": ["phase": .text($0)]])
      }
    }
    let forgotten = backups.filter { Self.phasesBeforeUpload.contains($0.phase) }
    return api.patchInstructions(staleRestorePatches + ended, titled: "reset Velero's state")
      + forgotten.flatMap { deletionInstructions(of: $0.name, api) }
  }

  /// Returns the instructions that delete the objects of a backup, which leaves the bucket unchanged.
  private func deletionInstructions(of backup: ObjectName, _ api: KubernetesAPI) -> [Instruction] {
    // A PodVolumeBackup that waits for its finalizer would block the import of the completed one with its name.
    let type = "podvolumebackups.velero.io"
    let volumes: [ObjectName] = volumeBackups.filter { $0.backup == backup }.map(\.name)
    let patches = volumes.map {
      ObjectPatch(type: type, name: $0, ["metadata": ["finalizers": .null]])
    }
    let names: [String] =
      volumes.map { "\(type)/\($0.name)" } + ["backups.velero.io/\(backup.name)"]
    let deletion = api.run(
      ["-n", backup.namespace, "delete", "--ignore-not-found", "--wait=false"] + names,
      titled: "forget the unfinished Backup \(backup)")
    return api.patchInstructions(patches, titled: "remove the finalizers of Backup \(backup)") + [
      deletion
    ]
  }
}
