package import HelixModel

/// The run that holds a server's copy of the lock.
package struct LockHolder: Hashable, Sendable {
  package let number: Int
  package let run: RunIdentity
  /// The seconds since the run acquired this copy, measured by the server's uptime.
  package let heldSeconds: Int
  /// The seconds since the last renewal.
  package let renewedSeconds: Int
  /// The seconds for which the lock stays valid after a renewal.
  package let timeToLive: Int

  /// The display text: `alice on laptop (apply, process 4711, started 2026-11-21T05:45:32Z)`.
  package var description: String {
    "\(run.userAndHost) (\(run.command), process \(run.pid), started \(run.started))"
  }
}

extension LockHolder: Encodable {
  private enum Key: String, CodingKey {
    case number, run, user, host, pid, command, started, heldSeconds, renewedSeconds,
      timeToLiveSeconds
  }

  package func encode(to encoder: any Encoder) throws {
    var container = encoder.container(keyedBy: Key.self)
    try container.encode(number, forKey: .number)
    try container.encode(run.id, forKey: .run)
    try container.encode(run.user, forKey: .user)
    try container.encode(run.host, forKey: .host)
    try container.encode(run.pid, forKey: .pid)
    try container.encode(run.command, forKey: .command)
    try container.encode(run.started, forKey: .started)
    try container.encode(heldSeconds, forKey: .heldSeconds)
    try container.encode(renewedSeconds, forKey: .renewedSeconds)
    try container.encode(timeToLive, forKey: .timeToLiveSeconds)
  }
}

/// The state of a server's copy of the lock.
package struct ServerLock: Hashable, Sendable {
  /// Whether the lock is held.
  package enum State: String, Hashable, Sendable {
    case free
    case live
    /// The holder did not renew the lock in time, or the server has rebooted.
    case expired
  }

  /// The result of a lock operation.
  package enum Verdict: String, Sendable {
    case seen, granted, renewed, removed
    /// Another run holds the lock.
    case held
    /// The server has already seen the requested run number or a higher number.
    case outnumbered
    /// The lock was not removed, because its holder is not the expected one.
    case changed
  }

  package let verdict: Verdict
  package let state: State
  package let holder: LockHolder?
  /// The highest run number that the server has seen.
  package let highestRunNumber: Int

  /// Parses the output of a lock script.
  ///
  /// - Throws: a `Diagnostic` if the output is invalid.
  package init(_ output: String) throws(Diagnostic) {
    var values: [String: String] = [:]
    var verdict: Verdict?
    var state: State?
    for line in plainLines(output) {
      let words = line.split(separator: " ", maxSplits: 1).map(String.init)
      guard let key = words.first else { continue }
      let value = words.count > 1 ? words[1] : ""
      if key == LockQuery.verdictPrefix {
        let fields = value.split(separator: " ").map(String.init)
        verdict = fields.first.flatMap(Verdict.init)
        state = fields.last.flatMap(State.init)
      } else {
        values[key] = value
      }
    }
    guard let verdict, let state else {
      throw Diagnostic("the server returned an invalid lock state")
    }
    self.verdict = verdict
    self.state = state
    highestRunNumber = max(
      values.number("highest"), values.number("fence"), values.number("number"))
    holder = state == .free ? nil : Self.parseHolder(values)
  }

  private static func parseHolder(_ values: [String: String]) -> LockHolder {
    func sanitizedField(_ key: String) -> String { values[key].map(sanitizedLine) ?? "unknown" }
    let uptime = values.number("uptime")
    let isSameBoot = values["boot"] == values["now-boot"]
    return LockHolder(
      number: values.number("number"),
      run: RunIdentity(
        id: sanitizedField("run"), user: sanitizedField("user"), host: sanitizedField("host"),
        pid: values.number("pid"),
        command: sanitizedField("command"), started: sanitizedField("started"),
        process: values["process"] ?? ""),
      heldSeconds: isSameBoot ? max(0, uptime - values.number("taken")) : uptime,
      renewedSeconds: isSameBoot ? max(0, uptime - values.number("renewed")) : uptime,
      timeToLive: values.number("ttl"))
  }
}

extension [String: String] {
  fileprivate func number(_ key: String) -> Int { self[key].flatMap { Int($0) } ?? 0 }
}

/// Well-known paths on hosts, which are also hard-coded in the script files.
package enum HostPaths {
  /// The directory for state that persists across connections; only root can read it.
  package static let state = "/var/lib/helix-infra"
  package static let bootID = "/proc/sys/kernel/random/boot_id"
}

/// The identity of a run, recorded in the run's locks and background steps.
package struct RunIdentity: Hashable, Sendable, Codable {
  /// A unique ID without whitespace.
  package let id: String
  package let user: String
  package let host: String
  package let pid: Int
  /// The subcommand that the operator ran: `apply`.
  package let command: String
  /// The start time in the format of `UTCTimestamp.text(milliseconds:)`, for display only.
  package let started: String
  /// An identifier that distinguishes this process from later processes with the same PID.
  package let process: String

  /// The user and host for display: `alice on laptop`.
  package var userAndHost: String { "\(user) on \(host)" }

  package init(
    id: String, user: String, host: String, pid: Int, command: String, started: String,
    process: String = ""
  ) {
    self.id = id
    self.user = user
    self.host = host
    self.pid = pid
    self.command = command
    self.started = started
    self.process = process
  }
}

/// Sanitizes text for a line that a shell script parses: removes control characters and keeps at most 100 characters.
package func sanitizedLine(_ text: String) -> String {
  let plain = text.unicodeScalars.filter { !($0 < " " || ("\u{7F}"..."\u{9F}").contains($0)) }
  var line = String.UnicodeScalarView()
  line.append(contentsOf: plain.prefix(100))
  let text = String(line)
  return text.allSatisfy { $0 == " " } ? "unknown" : text
}
