import HelixClusterRecord
import HelixSpec
import HelixVolumes

/// The time after which a restore loses changes: the older of the etcd snapshot and the backup of the volumes.
package struct RecoveryPoint: Hashable, Sendable {
  /// The time in seconds since 1970; nil if the age of no restored data is known.
  package let time: Int?
  /// Whether the volumes may be older than `time`.
  package let isBackupAgeUnknown: Bool
  /// Whether some volumes may not be restored at all.
  package let omitsVolumes: Bool

  /// - Parameters:
  ///   - snapshot: The selected etcd snapshot, which an EKS target does not restore.
  ///   - coverage: The coverage of the selected backup; nil if the volumes could not be listed.
  ///   - target: The target whose restore settings apply.
  init(_ snapshot: ClusterRecord.Snapshot?, _ coverage: VolumeCoverage?, _ target: AWSSpec.Target) {
    let restoresBackup = target.restore != nil && coverage?.restoresBackup != false
    let backup: Int? = restoresBackup ? coverage?.backup?.started : nil
    time = [target.platform == .eks ? nil : snapshot?.saved, backup].compactMap(\.self).min()
    omitsVolumes =
      coverage?.entries.contains(where: \.status.isLeftBehind) ?? (target.restore == nil)
    isBackupAgeUnknown = restoresBackup && backup == nil
  }
}
