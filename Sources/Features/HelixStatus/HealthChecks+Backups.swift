import HelixModel
import HelixSpec

extension HealthChecks {
  /// The number of seconds that a backup may be late before it counts as overdue.
  ///
  /// Velero allows four hours for copying volumes (vmware-tanzu/velero pkg/cmd/server/config/config.go,
  /// `defaultPodVolumeOperationTimeout`), and daylight saving time can add an hour to an interval.
  private static let backupGracePeriod = 5 * 3600

  /// The backup warnings, at most one for each Velero Schedule.
  var backupWarnings: [Diagnostic] {
    guard let messages = statusFacts.apiFacts else { return [] }
    if let error = messages.backupListError {
      return [
        Diagnostic(
          "cannot list Velero's backups", reason: "backups may be failing or overdue; \(error)",
          remedy: "check the API: \(kubectl("get schedules.velero.io,backups.velero.io -A"))",
          severity: .warning)
      ]
    }
    return messages.backupSchedules.compactMap { (schedule: BackupSchedule) -> Diagnostic? in
      invalidScheduleWarning(schedule) ?? failedBackupWarning(of: schedule)
        ?? overdueBackupWarning(of: schedule)
    }
  }

  private func invalidScheduleWarning(_ schedule: BackupSchedule) -> Diagnostic? {
    guard schedule.isInvalid else { return nil }
    return Diagnostic(
      "\(schedule.title) is invalid and creates no backups",
      reason: String(schedule.validationErrors.prefix(300)),
      remedy: "correct spec.schedule in its manifest", severity: .warning)
  }

  private func failedBackupWarning(of schedule: BackupSchedule) -> Diagnostic? {
    guard let newest = schedule.backups.last(where: { $0.isCompleted || $0.hasFailed }),
      newest.hasFailed
    else { return nil }
    let detail = newest.message.isEmpty ? "" : " (\(newest.message.prefix(300)))"
    let describe = "-n \(schedule.namespace) describe backups.velero.io \(newest.name)"
    return Diagnostic(
      "the latest backup of \(schedule.title) failed",
      reason:
        "\(newest.name) is \(newest.phase)\(detail); \(describeLastCompletedBackup(of: schedule))",
      remedy: "inspect the backup: \(kubectl(describe))", severity: .warning)
  }

  private func overdueBackupWarning(of schedule: BackupSchedule) -> Diagnostic? {
    guard !schedule.isPaused else { return nil }
    guard let interval = CronSchedule.longestInterval(of: schedule.expression) else {
      return Diagnostic(
        "cannot determine whether the backup of \(schedule.title) is overdue",
        reason: "\"\(schedule.expression.prefix(100))\" is not supported or matches no date",
        remedy: "use five cron fields, or whole numbers as in \"@every 1h30m\"", severity: .warning)
    }
    let limit = interval + Self.backupGracePeriod
    guard now - schedule.deadlineStartTime > limit else { return nil }
    let list = "-n \(schedule.namespace) get pods,backupstoragelocations,backups.velero.io"
    return Diagnostic(
      "the backup of \(schedule.title) is overdue",
      reason:
        "\(describeLastCompletedBackup(of: schedule)), and the limit is \(limit / 3600) hours",
      remedy: "check that Velero is running and that no backup is stuck: \(kubectl(list))",
      severity: .warning)
  }

  private func describeLastCompletedBackup(of schedule: BackupSchedule) -> String {
    guard let backup = schedule.backups.last(where: \.isCompleted) else {
      return "the schedule has no completed backup"
    }
    let hours = max(0, now - backup.started) / 3600
    return "the last completed backup is \(hours) \(hours == 1 ? "hour" : "hours") old"
  }
}

extension BackupSchedule {
  fileprivate var title: String { "Velero Schedule \(namespace)/\(name)" }

  /// The time from which the deadline for the next backup is measured.
  ///
  /// A schedule without a completed backup is not necessarily overdue, because a backup can expire before the next run.
  fileprivate var deadlineStartTime: Int {
    if let backup = backups.last(where: \.isCompleted) ?? backups.first { return backup.started }
    return lastRun ?? created
  }
}
