import HelixCluster
import HelixModel
import HelixSpec

extension HealthChecks {
  /// The number of seconds that a snapshot may be late before it counts as overdue.
  ///
  /// The schedule uses the server's time zone, in which daylight saving time can add an hour to an interval. The rest
  /// allows for saving the snapshot.
  private static let snapshotGracePeriod = 90 * 60

  /// The errors for installed settings with which an etcd member saves or uploads no scheduled snapshot.
  var stoppedBackupErrors: [Diagnostic] {
    statusFacts.cluster.servers.flatMap { (server: K3sCluster.Member) -> [Diagnostic] in
      guard let host = statusFacts.hosts[server.host], host.state?.datastore == .etcd,
        let schedule = host.snapshotSchedule
      else { return [] }
      var settings: K3sStartup.Settings = schedule.s3Settings.mapValues { [$0] }
      settings["etcd-snapshot-schedule-cron"] = schedule.expression.map { [$0] }
      let problems = K3sStartup(settings, version: statusFacts.cluster.version.value).backupProblems
      return problems.filter(\.stopsBackups).map { problem in
        var error: Diagnostic = problem.diagnostic
        error.severity = .error
        error.remedy = error.remedy.map { "in cluster.yaml, \($0); then run: \(.apply)" }
        return error
      }
    }.uniqued()
  }

  /// At most one warning that the scheduled snapshots are missing.
  ///
  /// Every etcd member follows its own schedule (k3s pkg/etcd/etcd.go, `Start`), so one running server is enough to
  /// expect a snapshot, even if others are unreachable. k3s schedules no snapshots of SQLite.
  var snapshotScheduleWarnings: [Diagnostic] {
    guard report.status == .running else { return [] }
    return Array(statusFacts.cluster.servers.compactMap(missedSnapshotWarning).prefix(1))
  }

  private func missedSnapshotWarning(on server: K3sCluster.Member) -> Diagnostic? {
    guard let host = statusFacts.hosts[server.host], host.state?.datastore == .etcd,
      host.state?.unit(.server).isActive == true, let expression = host.snapshotSchedule?.expression
    else { return nil }
    let schedule = "\"\(expression.prefix(100))\""
    guard let interval = CronSchedule.longestInterval(of: expression) else { return nil }
    // Give a new or restored etcd member one full schedule interval to save its first snapshot.
    let memberAge = host.snapshotSchedule?.memberSince.map {
      statusFacts.time(on: server.host, now: now) - $0
    }
    let age = report.latestSnapshot?.age
    guard let waited = [age, memberAge].compactMap(\.self).min(),
      waited > interval + Self.snapshotGracePeriod
    else { return nil }
    let text = { (seconds: Int) in DurationText(seconds: seconds).oneUnit() }
    let found = age.map { "the latest snapshot is \(text($0)) old" } ?? "no snapshot was found"
    return Diagnostic(
      "the scheduled etcd snapshot is overdue",
      reason: "\(found), but the schedule \(schedule) saves one at least every \(text(interval))",
      remedy: "save one now with \(.etcdSave), and look for snapshot errors:"
        + " \(.logs(of: server.host))", severity: .warning)
  }

  /// Reports the newest failed upload to S3, unless a later upload succeeded.
  var failedUploadWarnings: [Diagnostic] {
    let failures = statusFacts.cluster.servers.compactMap {
      statusFacts.hosts[$0.host]?.snapshotUpload?.failure
    }
    guard let newest = failures.max(by: { $0.time < $1.time }),
      newest.time >= statusFacts.latestUploadedSnapshotTime ?? 0
    else { return [] }
    return [
      Diagnostic(
        "k3s failed to save or upload its latest snapshot", reason: newest.message,
        remedy:
          "check the servers' disks, the bucket and the etcd-s3 settings, then run: \(.etcdSave)",
        severity: .warning)
    ]
  }
}
