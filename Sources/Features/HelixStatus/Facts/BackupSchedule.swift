import HelixModel

/// A Velero Schedule and the Backups that it created.
///
/// Times are in seconds since 1970. The fields and phases follow vmware-tanzu/velero v1.18.1, pkg/apis/velero/v1.
struct BackupSchedule: Sendable, Hashable {
  struct Backup: Sendable, Hashable {
    var name: String
    var phase: String
    var started: Int
    /// The failure reason or the validation errors; empty if Velero recorded neither.
    var message: String

    var isCompleted: Bool { phase == "Completed" }
    var hasFailed: Bool { ["Failed", "PartiallyFailed", "FailedValidation"].contains(phase) }
  }

  var namespace: String
  var name: String
  var created: Int
  /// The time at which the schedule last created a Backup.
  ///
  /// That Backup may have expired since.
  var lastRun: Int?
  var isPaused: Bool
  var isInvalid: Bool
  var validationErrors: String
  var expression: String
  /// The schedule's Backups, oldest first.
  var backups: [Backup]

  /// The JSONPath template that prints one row for each Schedule and Backup.
  ///
  /// Free-text columns come last, because they can contain tabs and line breaks. Velero labels each Backup with the
  /// name of its Schedule (pkg/builder/backup_builder.go, `FromSchedule`).
  static let template: String =
    rowTemplate(
      "Schedule",
      [
        "{.status.lastBackup}", "{.spec.paused}", "{.status.validationErrors[*]}",
        "{.spec.schedule}",
      ])
    + rowTemplate(
      "Backup",
      [
        "{.status.startTimestamp}", #"{.metadata.labels.velero\.io/schedule-name}"#,
        "{.status.failureReason}{.status.validationErrors[*]}",
      ])

  private static func rowTemplate(_ kind: String, _ columns: [String]) -> String {
    let common = [
      "{.metadata.namespace}", "{.metadata.name}", "{.status.phase}",
      "{.metadata.creationTimestamp}",
    ]
    let cells = (common + columns).joined(separator: #"{"\t"}"#)
    return #"{range .items[?(@.kind=="\#(kind)")]}velero-\#(kind){"\t"}\#(cells){"\n"}{end}"#
  }

  /// Parses the schedules, sorted by namespace and name.
  static func read(_ rows: [[Substring]]) -> [BackupSchedule] {
    func cells(of kind: String) -> [[String]] {
      rows.filter { $0.count >= 8 && String($0[0]) == "velero-\(kind)" }
        .map { row in row.map { String($0) } }
    }
    var backups: [String: [Backup]] = [:]
    for row in cells(of: "Backup") {
      // Prefer the start time, because a Backup synchronised from storage has a later creation time. A Backup that
      // failed validation has no start time (pkg/controller/backup_controller.go, `Reconcile`).
      guard let started = UTCTimestamp.seconds(row[5].isEmpty ? row[4] : row[5]) else { continue }
      backups["\(row[1])/\(row[6])", default: []].append(
        Backup(
          name: row[2], phase: row[3], started: started,
          message: row[7...].joined(separator: " ")))
    }
    let schedules = cells(of: "Schedule").map { (row: [String]) -> BackupSchedule in
      let own = backups["\(row[1])/\(row[2])"] ?? []
      return BackupSchedule(
        namespace: row[1], name: row[2], created: UTCTimestamp.seconds(row[4]) ?? 0,
        lastRun: UTCTimestamp.seconds(row[5]), isPaused: row[6] == "true",
        isInvalid: row[3] == "FailedValidation", validationErrors: row[7],
        expression: row[8...].joined(separator: " "),
        backups: own.sorted { ($0.started, $0.name) < ($1.started, $1.name) })
    }
    return schedules.sorted { ($0.namespace, $0.name) < ($1.namespace, $1.name) }
  }
}
