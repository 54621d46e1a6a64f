package import HelixKubernetes
package import HelixModel

/// Velero's custom resources, with the fields and labels of vmware-tanzu/velero v1.18.1, pkg/apis/velero/v1.
package struct VeleroObjects: Sendable {
  package struct Schedule: Sendable {
    package let name: ObjectName
    /// The `spec` of the schedule's backups.
    package let template: YAMLNode?
  }

  package struct Location: Sendable {
    package let name: ObjectName
    package let isDefault: Bool
    /// Whether Velero imports the backups in this location.
    let isSynchronized: Bool
    /// The URL of an S3-compatible store, or an empty string (velero-plugin-for-aws, backupstoragelocation.md).
    package let url: String

    /// Returns whether a `backupSyncPeriod` is unset or a duration other than zero.
    static func synchronizes(period: String) -> Bool {
      period.isEmpty || period.unicodeScalars.contains { ("1"..."9").contains($0) }
    }
  }

  package struct Backup: Sendable {
    package let name: ObjectName
    let schedule: String
    package let location: String
    package let phase: String
    /// The start time in seconds since 1970; nil if it has not started.
    package let started: Int?
    /// The time at which Velero deletes the backup, in seconds since 1970.
    let expiration: Int?

    /// Whether Velero can restore the backup.
    ///
    /// Any logged error, even for an unrelated object, causes PartiallyFailed (pkg/controller/backup_controller.go).
    var isRestorable: Bool { phase == "Completed" || isPartial }
    var isPartial: Bool { phase == "PartiallyFailed" }
  }

  /// A PodVolumeBackup.
  package struct VolumeBackup: Sendable {
    package let name: ObjectName
    package let backup: ObjectName
    let pod: ObjectName
    /// The name of the volume in the pod.
    package let volume: String
    /// The volume's claim; nil if the volume is not backed by a PersistentVolumeClaim.
    package let claim: ObjectName?
    let claimUID: String
    package let isCompleted: Bool
    /// Whether the volume contained any files.
    ///
    /// An empty volume gets no snapshot and no PodVolumeRestore (pkg/podvolume/util.go).
    package let hasFiles: Bool
    package let bytes: Int
  }

  package struct Restore: Sendable {
    package let name: ObjectName
    package let backup: String
    package let phase: String
    package let namespaces: [String]
    /// The UIDs of the claims with a completed PodVolumeRestore.
    let restoredClaims: Set<String>
  }

  /// The terminal phases of a Backup or Restore.
  package static let finalPhases = ["Completed", "PartiallyFailed", "Failed", "FailedValidation"]

  /// The name prefix of the Restores that helix-infra creates.
  static let restorePrefix = "helix-"

  package let schedules: [Schedule]
  package let locations: [Location]
  package let backups: [Backup]
  let volumeBackups: [VolumeBackup]
  /// The Restores that helix-infra has created for the current failover, failback or drill.
  package let restores: [Restore]

  enum Column: String, ObjectColumn {
    static let table = "velero"
    static let kinds = [
      "Schedule", "BackupStorageLocation", "Backup", "PodVolumeBackup", "Restore",
      "PodVolumeRestore",
    ]

    case phase = ".status.phase"
    case template = ".spec.template"
    case isDefault = ".spec.default"
    case url = ".spec.config.s3Url"
    case syncPeriod = ".spec.backupSyncPeriod"
    case schedule = #".metadata.labels.velero\.io/schedule-name"#
    case started = ".status.startTimestamp"
    case expiration = ".status.expiration"
    case owner = ".metadata.ownerReferences[*].name"
    case podNamespace = ".spec.pod.namespace"
    case podName = ".spec.pod.name"
    case volume = ".spec.volume"
    case claimName = #".metadata.annotations.velero\.io/pvc-name"#
    case claimUID = #".metadata.labels.velero\.io/pvc-uid"#
    case snapshot = ".status.snapshotID"
    case bytes = ".status.progress.totalBytes"
    case backup = ".spec.backupName"
    case namespaces = ".spec.includedNamespaces[*]"
    case location = ".spec.storageLocation"
    case isStale = #".metadata.annotations.helix\.infra/stale"#
  }

  package static var template: String { ObjectRow<Column>.template }

  init(_ output: String) throws(Diagnostic) {
    let rows = Dictionary(grouping: try ObjectRow<Column>.all(in: output), by: \.kind)
    schedules = try rows["Schedule", default: []].map { (row) throws(Diagnostic) in
      Schedule(name: row.name, template: try row.json(.template))
    }
    locations = rows["BackupStorageLocation", default: []].map {
      Location(
        name: $0.name, isDefault: $0[.isDefault] == "true",
        isSynchronized: Location.synchronizes(period: $0[.syncPeriod]), url: $0[.url])
    }
    backups = rows["Backup", default: []].map {
      Backup(
        name: $0.name, schedule: $0[.schedule], location: $0[.location], phase: $0[.phase],
        started: UTCTimestamp.seconds($0[.started]),
        expiration: UTCTimestamp.seconds($0[.expiration]))
    }
    // Read the backup name from the owner reference, because the label may be truncated (pkg/podvolume/backupper.go,
    // `newPodVolumeBackup`).
    volumeBackups = rows["PodVolumeBackup", default: []].map { row in
      VolumeBackup(
        name: row.name, backup: ObjectName(namespace: row.name.namespace, name: row[.owner]),
        pod: ObjectName(namespace: row[.podNamespace], name: row[.podName]), volume: row[.volume],
        claim: row[.claimName].isEmpty
          ? nil : ObjectName(namespace: row[.podNamespace], name: row[.claimName]),
        claimUID: row[.claimUID], isCompleted: row[.phase] == "Completed",
        hasFiles: !row[.snapshot].isEmpty,
        bytes: Int(row[.bytes]) ?? 0)
    }
    let completed = rows["PodVolumeRestore", default: []].filter { $0[.phase] == "Completed" }
    restores = rows["Restore", default: []].filter {
      $0.name.name.hasPrefix(Self.restorePrefix) && $0[.isStale].isEmpty
    }.map { row in
      Restore(
        name: row.name, backup: row[.backup], phase: row[.phase],
        namespaces: row.words(.namespaces),
        restoredClaims: Set(completed.filter { $0[.owner] == row.name.name }.map { $0[.claimUID] }))
    }
  }

  /// The patches that make Velero synchronize each backup location immediately.
  var resyncPatches: [ObjectPatch] {
    locations.map {
      ObjectPatch(
        type: "backupstoragelocations.velero.io", name: $0.name,
        ["status": ["lastSyncedTime": .null]])
    }
  }

  /// The patches that mark all current Restores as stale, which excludes them from `restores`.
  ///
  /// The Restores are not deleted, because Velero would also delete their files in the bucket
  /// (pkg/controller/restore_controller.go).
  package var staleRestorePatches: [ObjectPatch] {
    restores.map {
      ObjectPatch(
        type: "restores.velero.io", name: $0.name,
        ["metadata": ["annotations": ["helix.infra/stale": "true"]]])
    }
  }

  /// Returns the restorable backups of a schedule, the newest first.
  func restorableBackups(of schedule: ObjectName) -> [Backup] {
    backups.filter {
      $0.name.namespace == schedule.namespace && $0.schedule == schedule.name
        && $0.isRestorable
    }.sorted { ($0.started ?? 0, $0.name) > ($1.started ?? 0, $1.name) }
  }

  /// Returns the completed PodVolumeBackup of a claim.
  package func volumeBackup(of claim: ObjectName, in backup: ObjectName) -> VolumeBackup? {
    volumeBackups.first { $0.backup == backup && $0.claim == claim && $0.isCompleted }
  }

  /// The newest restorable backup with the files of each claim, from any schedule.
  var newestBackupsByClaimUID: [String: Backup] {
    let restorable = Dictionary(backups.filter(\.isRestorable).map { ($0.name, $0) }) { first, _ in
      first
    }
    var newest: [String: Backup] = [:]
    for saved in volumeBackups where saved.isCompleted && !saved.claimUID.isEmpty {
      guard let backup = restorable[saved.backup] else { continue }
      if backup.started ?? 0 >= newest[saved.claimUID]?.started ?? 0 {
        newest[saved.claimUID] = backup
      }
    }
    return newest
  }
}
