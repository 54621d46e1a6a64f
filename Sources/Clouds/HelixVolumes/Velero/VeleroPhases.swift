package import HelixKubernetes
package import HelixModel
import HelixPlan

/// The phases that back up and restore volumes with Velero.
///
/// Source paths in the comments refer to vmware-tanzu/velero v1.18.1.
package struct VeleroPhases {
  package let objects: ClusterObjects
  let schedule: ObjectName
  /// The volumes to back up or restore.
  package let volumes: [NodeVolume]

  package init(objects: ClusterObjects, schedule: ObjectName, volumes: [NodeVolume]) {
    self.objects = objects
    self.schedule = schedule
    self.volumes = volumes
  }

  private var namespace: String { schedule.namespace }

  private func backupTemplate() throws(Diagnostic) -> YAMLNode {
    guard let template = objects.velero.schedules.first(where: { $0.name == schedule })?.template
    else {
      throw Diagnostic(
        "Velero schedule \(schedule) does not exist",
        remedy: suggestion(for: "\(schedule)", among: objects.velero.schedules.map { "\($0.name)" })
          ?? "create the schedule, or correct restore.velero in aws.yaml")
    }
    return template
  }

  /// Returns the phase that takes a backup using the schedule's template.
  ///
  /// This mirrors `FromSchedule` in pkg/builder/backup_builder.go. The wait for an optional backup also ends if
  /// Velero stalls, so the caller must check the Backup's phase.
  package func backup(named name: String, isOptional: Bool = false) throws(Diagnostic)
    -> PhaseChange
  {
    let backup: ManifestValue = [
      "apiVersion": "velero.io/v1", "kind": "Backup", "spec": .node(try backupTemplate()),
      "metadata": [
        "name": .text(name), "namespace": .text(namespace),
        "labels": ["velero.io/schedule-name": .text(schedule.name)],
      ],
    ]
    let waits: [Instruction] =
      isOptional
      ? [
        .wait(Self.waitWhileProgressing(ObjectName(namespace: namespace, name: name), objects.api))
      ]
      : waitInstructions(for: "Backup", name)
    return PhaseChange(
      type: "backup", title: "take Velero backup \(name)", host: objects.api.host,
      fields: [FieldChange("Backup \(namespace)/\(name)", after: "schedule \(schedule.name)")],
      reason: "the volumes are restored from this backup",
      instructions: [objects.api.apply(backup, titled: "create Backup \(name)")] + waits)
  }

  /// Returns the wait that ends when a Backup has finished, or Velero has stalled.
  static func waitWhileProgressing(_ backup: ObjectName, _ api: KubernetesAPI) -> Wait {
    let minutes = 10
    let script = renderScript(
      .veleroBackupSettled(
        namespace: backup.namespace, backup: backup.name,
        finalPhases: VeleroObjects.finalPhases.joined(separator: " "), limit: minutes * 60,
        kubectl: api.kubectl))
    return Wait(
      "Velero has finished Backup \(backup.name), or made no progress for \(minutes) minutes",
      script: script, timeout: 86_400, interval: 5)
  }

  /// The phase that waits until a running pod mounts each claim; nil if there are no claims.
  package var runningPodsPhase: PhaseChange? {
    guard !volumes.isEmpty else { return nil }
    let script = renderScript(
      .claimsMounted(
        claims: volumes.map { "\($0.claim)" }.joined(separator: " "), kubectl: objects.api.kubectl))
    return PhaseChange(
      type: "backup", title: "wait for the pods of the volumes", host: objects.api.host,
      reason: "Velero backs up only the volumes of running pods",
      instructions: [
        .wait(Wait("a running pod mounts every claim", script: script, timeout: 600, interval: 3))
      ])
  }

  /// Returns the phase that waits until Velero has imported the backups and can restore files.
  package func readinessPhase(for backup: String?) throws(Diagnostic) -> PhaseChange {
    let known = objects.velero.backups.first {
      $0.name.namespace == namespace && $0.name.name == backup
    }
    let scheduled = try backupTemplate().mapping?["storageLocation"]?.text
    let locations = objects.velero.locations.filter { $0.name.namespace == namespace }
    // A flag of Velero's server can also select the default location.
    let names: [String?] = [
      known?.location, scheduled, locations.first(where: \.isDefault)?.name.name,
      objects.velero.restorableBackups(of: schedule).first?.location, locations.first?.name.name,
    ]
    let named = names.compactMap(\.self).first { !$0.isEmpty }
    let location = locations.first { $0.name.name == named }
    var waits = [
      Wait(
        "Velero's node agent runs on every ready node",
        script: renderScript(
          .veleroAgentsReady(namespace: namespace, kubectl: objects.api.kubectl)),
        timeout: 900, interval: 2)
    ]
    // Wait for Velero to sync the location, because the etcd snapshot may predate the newest backup
    // (pkg/controller/backup_sync_controller.go).
    if let location, location.isSynchronized {
      let name = location.name.name
      waits.append(
        Wait(
          "Velero has listed the backups in location \(name)",
          script: pollingScript(
            reading: "lastSyncedTime", of: "BackupStorageLocation", name, "?*) ;; *) exit 1"),
          timeout: 900, interval: 2))
    }
    return PhaseChange(
      type: "backup", title: "wait for Velero", host: objects.api.host,
      reason: "Velero restores the volumes",
      instructions: objects.api.patchInstructions(
        objects.velero.resyncPatches, titled: "request a list of backups")
        + waits.map(Instruction.wait))
  }

  /// The name of the Restore for the current claims; nil if a claim is missing.
  ///
  /// The name changes whenever the claims are replaced.
  private var restoreName: String? {
    volumes.contains { $0.uid == nil }
      ? nil : volumes.first?.uid.map { VeleroObjects.restorePrefix + $0 }
  }

  private func existingRestore(of backup: String) -> VeleroObjects.Restore? {
    objects.velero.restores.first {
      $0.name.namespace == namespace && $0.name.name == restoreName && $0.backup == backup
    }
  }

  /// Returns whether an earlier run's Restore into the current claims is still running or has succeeded.
  package func canContinue(restoring backup: String) -> Bool {
    guard let restore = existingRestore(of: backup) else { return false }
    return !VeleroObjects.finalPhases.contains(restore.phase) || failure(restoring: backup) == nil
  }

  /// Returns the phase that restores the files of a backup into the current claims, which must be empty.
  package func restore(_ backup: String) throws(Diagnostic) -> PhaseChange {
    guard let name = restoreName else {
      throw Diagnostic(
        "a claim was deleted during the restore",
        remedy: "list the controller that deleted it under restore.pause, and run \(.resume)"
      )
    }
    let restore = VeleroRestore(
      name: name, backup: ObjectName(namespace: namespace, name: backup), volumes: volumes,
      velero: objects.velero, workloads: objects.pausableObjects.filter(\.runsContinuously))
    let creations =
      existingRestore(of: backup) == nil
      ? [
        objects.api.apply(restore.modifiers, titled: "create ConfigMap \(name)"),
        objects.api.apply(restore.manifest, titled: "create Restore \(name)"),
      ]
      : []
    return PhaseChange(
      type: "volumes", title: "restore Velero backup \(backup)", host: objects.api.host,
      fields: volumes.map { FieldChange("\($0.claim)", after: "files of \(backup)") },
      reason: "the claims are empty",
      instructions: creations + waitInstructions(for: "Restore", name))
  }

  /// Returns an error unless every claim with files in the backup has a completed PodVolumeRestore.
  ///
  /// The Restore's phase is not reliable. Velero reports Completed even if it skips a required pod, and PartiallyFailed
  /// if it cannot create an unrelated pod.
  package func failure(restoring backup: String) -> Diagnostic? {
    let restore = existingRestore(of: backup)
    let source = ObjectName(namespace: namespace, name: backup)
    let missing = volumes.filter { volume in
      objects.velero.volumeBackup(of: volume.claim, in: source)?.hasFiles != false
        && restore?.restoredClaims.contains(volume.uid ?? "") != true
    }
    guard !missing.isEmpty else { return nil }
    return Diagnostic(
      "Velero did not restore \(missing.map { "\($0.claim)" }.joined(separator: ", "))",
      reason: "Restore \(restoreName ?? "") has the phase \"\(restore?.phase ?? "")\", and no"
        + " completed PodVolumeRestore for \(missing.count == 1 ? "this claim" : "these claims")",
      remedy: "find the cause: "
        + .shell(
          "velero restore describe --details --namespace \(shellQuoted(namespace)) \(restoreName ?? "")"
        )
    )
  }

  /// Returns the phase that deletes the pods and the ConfigMap of every Restore that helix-infra has created.
  package var cleanupPhase: PhaseChange {
    let script = renderScript(
      .veleroCleanup(
        namespace: namespace, label: VeleroRestore.label, restore: restoreName ?? "",
        kubectl: objects.api.kubectl))
    return PhaseChange(
      type: "volumes", title: "delete the pods of the restore", host: objects.api.host,
      reason: "the files are restored",
      instructions: [.run(titled: "delete the pods of the restore", script)])
  }

  /// Returns the instructions that wait for a Backup or Restore to start and finish.
  ///
  /// The timeouts are long, because Velero enforces its own timeouts.
  func waitInstructions(for kind: String, _ name: String) -> [Instruction] {
    let isFinal = "\(VeleroObjects.finalPhases.joined(separator: " | "))) ;; *) exit 1"
    return [
      Wait(
        "Velero has started \(kind) \(name)",
        script: pollingScript(reading: "phase", of: kind, name, "'' | New) exit 1"), timeout: 1800),
      Wait(
        "Velero has finished \(kind) \(name)",
        script: pollingScript(reading: "phase", of: kind, name, isFinal), timeout: 86_400,
        interval: 2),
    ].map(Instruction.wait)
  }

  /// Returns a script that reads an object's status field and evaluates it with the given shell `case` branches.
  private func pollingScript(
    reading field: String, of kind: String, _ name: String, _ branches: String
  ) -> String {
    renderScript(
      """
      \(objects.api.kubectl)
      value=$(helix_kubectl -n \(shellQuoted(namespace)) get \(kind.lowercased())s.velero.io \\
        \(shellQuoted(name)) -o 'jsonpath={.status.\(field)}') || exit
      case $value in \(branches) ;; esac
      """)
  }
}
