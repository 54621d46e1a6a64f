import HelixModel
import HelixSpec
@testable import HelixStatus
import ResourceTestSupport
import Testing

@Suite("Velero backups in status")
struct StatusBackupTests {
  private static let failedSummary = "the latest backup of Velero Schedule velero/daily failed"
  private static let overdueSummary = "the backup of Velero Schedule velero/daily is overdue"
  // `StatusCase.now` is 2023-11-14T22:13:20Z.
  private static let today = "2023-11-14T02:00:00Z"
  private static let yesterday = "2023-11-13T02:00:00Z"
  private static let longAgo = "2023-01-01T00:00:00Z"

  @Test("warns about a failed backup only if no later backup has completed")
  func failures() throws {
    let old = backupRow("Completed", Self.yesterday)
    let running = backupRow("InProgress", "2023-11-14T22:00:00Z")
    for phase in ["Failed", "PartiallyFailed"] {
      #expect(
        try warnings(scheduleRow(), backupRow(phase, Self.today), old, running) == [
          Self.failedSummary
        ])
    }
    let recovered = backupRow("Completed", Self.today)
    #expect(try warnings(scheduleRow(), recovered, backupRow("Failed", Self.yesterday)) == [])
  }

  @Test("reports the validation error of a backup that never started")
  func failedValidation() throws {
    let invalid = backupRow("FailedValidation", "", message: "no location")
    let status = try report([scheduleRow(), invalid, backupRow("Completed", Self.today)])
    #expect(status.isHealthy)
    #expect(
      status.problems.map(\.reason) == [
        "daily-1 is FailedValidation (no location); the last completed backup is 20 hours old"
      ])
  }

  @Test("a backup is overdue once the schedule's longest interval plus five hours has passed")
  func lateBackups() throws {
    #expect(try warnings(scheduleRow(), backupRow("Completed", "2023-11-13T17:13:20Z")) == [])
    let late = backupRow("Completed", "2023-11-13T17:13:19Z")
    #expect(try warnings(scheduleRow(), late) == [Self.overdueSummary])
    #expect(
      try warnings(scheduleRow(), late, backupRow("InProgress", Self.today)) == [
        Self.overdueSummary
      ])
    #expect(try warnings(scheduleRow("@weekly"), late) == [])
    #expect(try warnings(scheduleRow(paused: "true"), late) == [])
  }

  @Test("gives a schedule time to complete a backup before reporting it as overdue")
  func noCompletedBackup() throws {
    #expect(try warnings(scheduleRow(created: Self.today)) == [])
    #expect(try warnings(scheduleRow(lastRun: Self.today)) == [])
    #expect(try warnings(scheduleRow()) == [Self.overdueSummary])
    let stuck = backupRow("InProgress", Self.yesterday)
    #expect(try warnings(scheduleRow(lastRun: Self.today), stuck) == [Self.overdueSummary])
  }

  @Test("ignores manual backups and backups of other schedules")
  func otherBackups() throws {
    let weekly = backupRow("Completed", Self.today, of: "weekly")
    #expect(
      try warnings(scheduleRow(), weekly, backupRow("Failed", Self.today, of: "")) == [
        Self.overdueSummary
      ])
  }

  @Test("warns if a schedule cannot be checked or backups cannot be listed")
  func warnsIfBackupsCannotBeChecked() throws {
    #expect(
      try warnings(scheduleRow("nightly", phase: "FailedValidation")) == [
        "Velero Schedule velero/daily is invalid and creates no backups"
      ])
    #expect(
      try warnings(scheduleRow("0 0 30 2 *")) == [
        "cannot determine whether the backup of Velero Schedule velero/daily is overdue"
      ])
    #expect(try warnings("backups-unlisted error: timeout") == ["cannot list Velero's backups"])
  }

  @Test("computes the longest interval of a cron expression")
  func intervals() {
    let hours: [String: Int] = [
      "0 2 * * *": 24, "0 3 * * 0": 168, "0 4 1 * *": 744, "0 9-17 * * MON-fri": 64,
      "0 */6 * * ?": 6, "0 20/2 * * *": 22, "0 1,22 * * *": 21, "0 0 31 * *": 1464,
      "0 0 29 feb *": 35_064, "0 0 13 * 5": 168, "0 0 */2 * 1": 48, "@hourly": 1, "@yearly": 8784,
      "@every 1h60m": 2, "CRON_TZ=Europe/Berlin 0 2 * * *": 24, "TZ=UTC  @monthly": 744,
    ]
    for (expression, expected) in hours {
      #expect(CronSchedule.longestInterval(of: expression) == expected * 3600, "\(expression)")
    }
    for invalid in ["", "* * * *", "60 * * * *", "*/0 * * * *", "5-1 * * * *", "@every", "@often"] {
      #expect(CronSchedule.longestInterval(of: invalid) == nil, "\(invalid)")
    }
  }

  @Test("parses timestamps with or without a time zone")
  func timestamps() {
    for text in [
      "2023-11-14T22:13:20Z", "2023-11-14T22:13:20", "2023-11-14T22:13:20.999Z",
      "2023-11-14T22:13:20+00:00", "2023-11-14T17:13:20-05:00", "2023-11-14T23:13:20.1+01:00",
    ] {
      #expect(UTCTimestamp.seconds(text) == StatusCase.now, "\(text)")
    }
    for text in [
      "", "2023-11-14", "2023-13-14T22:13:20Z",
    ] {
      #expect(UTCTimestamp.seconds(text) == nil, "\(text)")
    }
  }

  private func scheduleRow(
    _ expression: String = "0 2 * * *", phase: String = "Enabled",
    created: String = StatusBackupTests.longAgo, lastRun: String = "", paused: String = ""
  ) -> String {
    ["velero-Schedule", "velero", "daily", phase, created, lastRun, paused, "", expression]
      .joined(separator: "\t")
  }

  /// Returns the row of a Backup that was created an hour ago, as if synchronised from storage.
  private func backupRow(
    _ phase: String, _ started: String, of schedule: String = "daily", message: String = ""
  ) -> String {
    let created = "2023-11-14T21:13:20Z"
    return ["velero-Backup", "velero", "daily-1", phase, created, started, schedule, message]
      .joined(separator: "\t")
  }

  private func report(_ rows: [String]) throws -> StatusReport {
    var fixture = try #require(StatusCase.all.first { $0.testDescription == "healthy" })
    fixture.extraRows = rows
    return try fixture.report()
  }

  private func warnings(_ rows: String...) throws -> [String] {
    let status = try report(rows)
    #expect(status.isHealthy)
    return status.problems.map(\.summary)
  }
}
