import HelixModel

/// The problems of the settings for scheduled snapshots and their upload to S3.
extension K3sStartup {
  package var backupProblems: [SettingProblem] {
    [scheduleProblem, isSet("etcd-s3") ? s3SourceProblem : disabledS3Problem, endpointProblem]
      .compactMap(\.self)
  }

  private var s3Flags: [String] { ownFlags.filter { $0.prerequisite == .s3 }.map(\.name) }

  /// Checks the schedule, whose parse errors k3s ignores (pkg/etcd/snapshot.go, `setSnapshotFunction`).
  private var scheduleProblem: SettingProblem? {
    let key = "etcd-snapshot-schedule-cron"
    guard case let text?? = own[key]?.last, CronSchedule.longestInterval(of: text) == nil else {
      return nil
    }
    return SettingProblem(
      key, "the snapshot schedule \"\(text.prefix(100))\" is invalid or matches no date",
      reason: "k3s saves no scheduled snapshot with it, and reports no error",
      remedy: text.contains("\\")
        ? "remove the backslashes"
        : "use five cron fields with weekdays from 0 to 6, such as \"0 */12 * * *\", or"
          + " \"@daily\" or \"@every 6h\"",
      isFatal: false, stopsBackups: !isSet("etcd-disable-snapshots"))
  }

  /// Checks the endpoint, to which the S3 client adds the scheme itself (pkg/etcd/s3/s3.go; k3s issue 8924).
  private var endpointProblem: SettingProblem? {
    let hostAndPort = #/(?:[\w.\-]+|\[[0-9A-Fa-f:.]+\])(?::[0-9]+)?/?/#
    guard case let text?? = own["etcd-s3-endpoint"]?.last, text.wholeMatch(of: hostAndPort) == nil
    else { return nil }
    return SettingProblem(
      "etcd-s3-endpoint", "\"etcd-s3-endpoint\" must be a host with an optional port",
      reason: "the S3 client of k3s takes no scheme or path, so it uploads no snapshot",
      remedy: "use a value such as s3.example.org:9000"
        + (text.hasPrefix("http://") ? ", and set etcd-s3-insecure: true for plain HTTP" : ""),
      isFatal: false, stopsBackups: isSet("etcd-s3"))
  }

  /// Returns one problem for all S3 settings without `etcd-s3`; an explicit `false` pauses the uploads on purpose.
  private var disabledS3Problem: SettingProblem? {
    let sources: [String] = s3Flags.filter(["etcd-s3-bucket", "etcd-s3-config-secret"].contains)
    guard let key = sources.first ?? s3Flags.first else { return nil }
    return SettingProblem(
      key, "\"\(key)\" has no effect without etcd-s3: true",
      reason: "no scheduled snapshot leaves the servers",
      remedy: "add etcd-s3: true, or remove the etcd-s3-* settings", isFatal: false,
      stopsBackups: !sources.isEmpty && own["etcd-s3"] == nil)
  }

  /// Checks the source of the S3 configuration (pkg/etcd/s3/s3.go, `GetClient`).
  private var s3SourceProblem: SettingProblem? {
    let secret = "etcd-s3-config-secret"
    guard own["etcd-s3"] != nil else { return nil }
    guard isSet(secret) else {
      guard !isSet("etcd-s3-bucket") else { return nil }
      return SettingProblem(
        "etcd-s3", "\"etcd-s3\" has no bucket", reason: "every upload of a snapshot fails",
        remedy: "set etcd-s3-bucket or \(secret)", isFatal: false, stopsBackups: true)
    }
    let defaults = [
      "etcd-s3-endpoint": "s3.amazonaws.com", "etcd-s3-region": "us-east-1",
      "etcd-s3-timeout": "5m",
    ]
    let changed = s3Flags.filter { name in
      ![secret, "etcd-s3-retention"].contains(name)
        && defaults[name].map { items(name) == [$0] } != true
    }
    guard let other = changed.first else { return nil }
    return SettingProblem(
      secret, "\"\(secret)\" has no effect with \(other)",
      reason: "k3s reads the Secret only if all other S3 settings have their default values",
      remedy: "move the other etcd-s3-* settings into the Secret", isFatal: false,
      stopsBackups: !isSet("etcd-s3-bucket"))
  }
}
