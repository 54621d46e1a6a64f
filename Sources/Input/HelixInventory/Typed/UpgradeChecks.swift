internal import HelixModel

/// Validation rules for the `upgrade` section that the schema cannot express.
struct UpgradeChecks {
  private let upgrade: Fields
  private let targetVersion: Located<K3sVersion>?
  /// The number of servers; nil if unknown.
  private let serverCount: Int?
  private(set) var problems: [Diagnostic] = []
  private(set) var warnings: [Diagnostic] = []

  init?(_ top: Fields, serverCount: Int?) {
    guard let upgrade = top.fields("upgrade") else { return nil }
    self.upgrade = upgrade
    self.serverCount = serverCount
    let tag = top.fields("k3s")?.text("version")
    targetVersion = tag.flatMap { tag in K3sVersion(tag.value).map { Located($0, at: tag.location) }
    }
  }

  mutating func check() {
    guard upgrade.text("strategy")?.value != "external" else { return checkExternalStrategy() }
    checkChannel()
    checkUpgradePath()
    let plans = upgrade.fields("plans")
    for role in ["servers", "agents"] {
      guard let plan = plans?.fields(role) else { continue }
      check(plan)
      if role == "servers" {
        checkConcurrency(plan)
        rejectServerPrepareKey(plan)
      }
    }
  }

  private var usesSSHStrategy: Bool { upgrade.text("strategy")?.value == "ssh" }

  /// Reports unused keys; restarts still use the agents' `concurrency`, and removals use `drain`.
  private mutating func checkExternalStrategy() {
    var unused = upgrade.mapping.entries.filter { !["strategy", "plans"].contains($0.key) }
    for (role, used) in [("servers", ["drain"]), ("agents", ["drain", "concurrency"])] {
      guard let plan = upgrade.fields("plans")?.fields(role) else { continue }
      check(plan)
      unused += plan.mapping.entries.filter { !used.contains($0.key) }
    }
    warnings += unused.map { entry in
      Diagnostic(
        "\"\(entry.key)\" has no effect with the external strategy",
        reason: "another tool upgrades the nodes", remedy: "remove it", at: entry.keyLocation,
        severity: .warning)
    }
  }

  // MARK: - Target version

  private mutating func checkChannel() {
    guard let channel = upgrade.text("channel") else { return }
    if usesSSHStrategy {
      problems.append(
        Diagnostic(
          "upgrade.channel requires the controller strategy",
          reason: "the ssh strategy always upgrades nodes to k3s.version",
          remedy: "remove upgrade.channel, or set upgrade.strategy to controller",
          at: channel.location))
    }
    if !channel.value.hasPrefix("https://"), !channel.value.hasPrefix("http://") {
      problems.append(
        Diagnostic(
          "invalid channel URL \"\(channel.value)\"",
          reason: "a channel must be an HTTP or HTTPS URL",
          remedy: "use a URL such as https://update.k3s.io/v1-release/channels/v1.36",
          at: channel.location))
    }
    if let first = upgrade.texts("through").first {
      problems.append(
        Diagnostic(
          "upgrade.through cannot be combined with upgrade.channel",
          reason: "the controller upgrades directly to the channel's current version",
          remedy: "remove one of them", at: first.location))
    }
  }

  /// Checks that the intermediate versions ascend to `k3s.version` without skipping a minor version.
  private mutating func checkUpgradePath() {
    var before: Located<K3sVersion>?
    for tag in upgrade.texts("through") {
      guard let version = K3sVersion(tag.value) else {
        problems.append(
          Diagnostic(
            "invalid k3s version \"\(tag.value)\"", reason: "nodes install one exact version",
            remedy: "use the full tag, for example v1.35.10+k3s1", at: tag.location))
        continue
      }
      if let targetVersion, version >= targetVersion.value {
        problems.append(
          Diagnostic(
            "intermediate version \(version) must be older than k3s.version (\(targetVersion.value))",
            reason: version == targetVersion.value
              ? "upgrade.through must not include the final version" : "nodes are never downgraded",
            remedy: "remove it, or set a newer k3s.version", at: tag.location))
        continue
      }
      checkVersionStep(from: before?.value, to: Located(version, at: tag.location))
      before = Located(version, at: tag.location)
    }
    guard let before, let targetVersion else { return }
    if let problem = Self.skippedMinorError(from: before.value, to: targetVersion) {
      problems.append(problem)
    }
  }

  private mutating func checkVersionStep(from before: K3sVersion?, to stop: Located<K3sVersion>) {
    guard let before else { return }
    if stop.value <= before {
      problems.append(
        Diagnostic(
          "\(stop.value) must be newer than the previous entry, \(before)",
          reason: "nodes are upgraded in this order, and never downgraded",
          remedy: "sort upgrade.through from oldest to newest", at: stop.location))
    } else if let problem = Self.skippedMinorError(from: before, to: stop) {
      problems.append(problem)
    }
  }

  private static func skippedMinorError(from before: K3sVersion, to stop: Located<K3sVersion>)
    -> Diagnostic?
  {
    guard stop.value.major != before.major || stop.value.minor > before.minor + 1 else {
      return nil
    }
    return Diagnostic(
      "\(stop.value) is more than one minor version newer than \(before)",
      reason: "Kubernetes must be upgraded one minor version at a time",
      remedy: "add a v\(before.major).\(before.minor + 1) version to upgrade.through",
      at: stop.location)
  }

  // MARK: - Plans

  private mutating func checkConcurrency(_ plan: Fields) {
    guard let serverCount, serverCount > 0, let concurrency = plan.integer("concurrency") else {
      return
    }
    let spare = max(1, serverCount - (serverCount / 2 + 1))
    guard concurrency > spare, let place = plan.mapping["concurrency"]?.location else { return }
    problems.append(
      Diagnostic(
        "upgrading \(concurrency) servers at once would break etcd quorum",
        reason: "with \(serverCount) servers, quorum requires \(serverCount / 2 + 1) to be running",
        remedy: "set concurrency: \(spare)", at: place))
  }

  /// Rejects `prepare` for servers, because a server's upgrade Job would wait for itself.
  private mutating func rejectServerPrepareKey(_ plan: Fields) {
    guard !usesSSHStrategy, let entry = plan.entry("prepare") else { return }
    problems.append(
      Diagnostic(
        "\"prepare\" is not supported for servers",
        reason:
          "it waits until all servers are upgraded, so a server would wait for itself forever",
        remedy: "remove it; only agents wait for the servers", at: entry.keyLocation))
  }

  private mutating func check(_ plan: Fields) {
    checkDeadline(plan)
    for toleration in plan.mapping["tolerations"]?.list ?? [] {
      if let problem = Self.problem(ofToleration: toleration) { problems.append(problem) }
    }
    if let window = plan.fields("window") { check(window: window) }
    if let selector = plan.fields("drain")?.text("pod-selector"), selector.value.contains("(") {
      problems.append(
        Diagnostic(
          "pod selector \"\(selector.value)\" is not supported",
          reason: "only key, !key, key=value and key!=value are supported, separated by commas",
          remedy: "use a selector such as app!=storage", at: selector.location))
    }
    guard usesSSHStrategy else { return }
    for key in ["exclusive", "prepare", "tolerations", "window"] {
      guard let entry = plan.entry(key) else { continue }
      warnings.append(
        Diagnostic(
          "\"\(key)\" has no effect with the ssh strategy",
          reason: "it applies only to the Jobs of system-upgrade-controller",
          remedy: "remove it", at: entry.keyLocation, severity: .warning))
    }
  }

  /// Rejects a deadline that is too short, because a Job that times out blocks all other Jobs.
  private mutating func checkDeadline(_ plan: Fields) {
    guard let deadline = plan.seconds("deadline"), let place = plan.mapping["deadline"]?.location
    else { return }
    let drain = plan.fields("drain")
    let drainTime =
      drain?.seconds("timeout") ?? (drain != nil || plan.bool("drain") == true ? 300 : 0)
    let least = drainTime + 300
    guard deadline < least else { return }
    problems.append(
      Diagnostic(
        "a deadline of \(deadline) s is too short to upgrade a node",
        reason: drainTime > 0
          ? "the drain alone may take \(drainTime) s, plus the image pull and the restart"
          : "the upgrade must pull an image and restart k3s",
        remedy: "set deadline to \(least)s or more, or remove it", at: place))
  }
}

// MARK: - Tolerations

extension UpgradeChecks {
  private static let tolerationKeys = ["key", "operator", "value", "effect", "tolerationSeconds"]

  private static func problem(ofToleration node: YAMLNode) -> Diagnostic? {
    // Schema validation has already reported a toleration that is not a mapping.
    guard let fields = node.mapping else { return nil }
    for entry in fields.entries where !tolerationKeys.contains(entry.key) {
      return Diagnostic(
        "unknown key \"\(entry.key)\" in a toleration",
        remedy: suggestion(for: entry.key, among: tolerationKeys) ?? "remove it",
        at: entry.keyLocation)
    }
    let words = [
      ("operator", ["Exists", "Equal"]),
      ("effect", ["NoSchedule", "PreferNoSchedule", "NoExecute"]),
    ]
    for (key, known) in words {
      guard let word = fields[key], !known.contains(word.scalarText ?? "") else { continue }
      return Diagnostic(
        "invalid toleration \(key) \"\(word.scalarText ?? word.value.typeName)\"",
        remedy: suggestion(for: word.scalarText ?? "", among: known)
          ?? "use one of \(known.joined(separator: ", "))", at: word.location)
    }
    if fields["operator"]?.scalarText == "Exists", let value = fields.entry("value") {
      return Diagnostic(
        "a toleration with operator: Exists must not have a value",
        reason: "Exists matches every value of the key",
        remedy: "remove \"value\", or set operator: Equal",
        at: value.keyLocation)
    }
    guard fields["key"] == nil, fields["operator"]?.scalarText != "Exists" else { return nil }
    return Diagnostic(
      "a toleration without a key must have operator: Exists",
      reason: "without a key it matches every taint", remedy: "add a key, or set operator: Exists",
      at: node.location)
  }
}

// MARK: - Maintenance windows

extension UpgradeChecks {
  private mutating func check(window: Fields) {
    let times = ["start", "end"].compactMap { window.text($0) }
    for time in times where Self.minutesSinceMidnight(time.value) == nil {
      problems.append(
        Diagnostic(
          "invalid time of day \"\(time.value)\"",
          reason: "start and end must have the format HH:MM",
          remedy: "use a time such as \"02:00\"", at: time.location))
    }
    if times.count == 2, let start = Self.minutesSinceMidnight(times[0].value),
      start == Self.minutesSinceMidnight(times[1].value)
    {
      problems.append(
        Diagnostic(
          "the upgrade window never opens", reason: "start and end are the same time",
          remedy: "change start or end, or remove \"window\" to allow upgrades at any time",
          at: times[1].location))
    }
    if let days = window.mapping["days"], days.list?.isEmpty == true {
      problems.append(
        Diagnostic(
          "the upgrade window never opens", reason: "the list of days is empty",
          remedy: "add a day, or remove \"days\" to allow every day",
          at: days.location))
    }
    if let zone = window.text("time-zone"), !Self.isTimeZoneName(zone.value) {
      problems.append(
        Diagnostic(
          "invalid time zone \"\(zone.value)\"", reason: "the time zone must be an IANA name",
          remedy: "use a name such as Europe/Zurich or UTC", at: zone.location))
    }
  }

  /// Parses HH:MM as minutes since midnight; returns nil if it is invalid.
  private static func minutesSinceMidnight(_ text: String) -> Int? {
    let parts = text.split(separator: ":", omittingEmptySubsequences: false)
    guard parts.count == 2, (1...2).contains(parts[0].count), parts[1].count == 2,
      parts.joined().allSatisfy({ ("0"..."9").contains($0) }), let hours = Int(parts[0]),
      let minutes = Int(parts[1]), hours < 24, minutes < 60
    else { return nil }
    return hours * 60 + minutes
  }

  /// Checks only the format of an IANA name, because the controller has its own time zone database.
  private static func isTimeZoneName(_ text: String) -> Bool {
    if text == "UTC" || text == "Local" { return true }
    let parts = text.split(separator: "/", omittingEmptySubsequences: false)
    return parts.count >= 2
      && parts.allSatisfy { part in
        part.first?.isUppercase == true
          && part.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_+-".contains($0)) }
      }
  }
}
