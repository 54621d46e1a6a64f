package import HelixModel
import HelixPlan

/// A summary of a run, stored on the servers and listed by `history`.
///
/// A multi-phase command, such as a failover, has a single record and a single summary.
package struct RunExcerpt: Hashable, Sendable, Codable {
  /// A failed step.
  package struct Failure: Hashable, Sendable, Codable {
    package var host: String
    package var summary: String
    package var reason: String?
    /// The line of output that most likely names the cause.
    package var output: String?
  }

  private static let maxFailures: Int = 3

  /// The start time, as in the name of the run record: `20261121T054532Z`.
  package let started: String
  package private(set) var start: Event.RunStarted?
  /// The run's final event; nil if the run was killed or is still running.
  package private(set) var end: Event.RunEnded?
  /// The duration of all phases that have ended.
  package private(set) var seconds: Double = 0
  package private(set) var failures: [Failure] = []

  package init(started: String, events: [Event] = []) {
    self.started = started
    for event in events { apply(event) }
  }

  /// The start time in seconds since 1970; nil if `started` is not a time.
  package var startTime: Int? { UTCTimestamp.seconds(compact: started) }

  /// Removes the cluster's name, so that the summary is no evidence of which cluster a server belongs to.
  package mutating func removeClusterName() { start?.cluster = nil }

  mutating func apply(_ event: Event) {
    switch event {
    case .runStarted(let phase):
      if let overview = phase.overview { start?.overview?.append(overview) }
      (start, end) = (start ?? phase, nil)
    case .stepEnded(let step):
      guard case .failed(let why) = step.outcome, failures.count < Self.maxFailures else { break }
      failures.append(
        Failure(
          host: step.step.address.scope.name, summary: why.summary, reason: why.reason,
          output: why.evidence?.likelyCause))
    case .runEnded(let phase):
      if phase.isPhase != true { end = phase }
      seconds += phase.seconds
    default: break
    }
  }

  /// Redacts and then truncates the failure messages, which may quote other programs.
  mutating func redact(with redacted: (String) -> String) {
    failures = failures.map { failure in
      Failure(
        host: failure.host, summary: truncatedForHistory(redacted(failure.summary)),
        reason: failure.reason.map(redacted).map(truncatedForHistory),
        output: failure.output.map(redacted).map(truncatedForHistory))
    }
  }

  /// Removes the least important part of the summary; returns false if nothing more can be removed.
  mutating func dropLeastImportantPart() -> Bool {
    if start?.hosts != nil || end?.leftOut != nil {
      start?.hosts = nil
      end?.leftOut = nil
      return true
    }
    return start?.overview?.changes.popLast() != nil || failures.popLast() != nil
  }
}

extension Diagnostic.Evidence {
  /// The output line that most likely names the cause.
  ///
  /// This is a heuristic, used only for display.
  package var likelyCause: String? {
    let lines = lastLines.filter {
      !$0.trimmingWhitespace.isEmpty && !$0.isNote && !$0.hasPrefix(BackgroundScript.quotePrefix)
    }
    func lastLine(containing words: String...) -> String? {
      lines.last { line in words.contains { line.contains($0) } }
    }
    let fatal = lastLine(
      containing: "level=fatal", "Shutdown request received: ", "panic: ", "Error: ")
    if let fatal { return fatal }
    // After a rollback, use the failed health check: the last line, ignoring any report on the SQLite datastore. Other
    // output may end with advice, so search it for error words instead.
    if status == BackgroundScript.rolledBackStatus {
      return lines.prefix { !$0.contains("the SQLite datastore") }.last
    }
    return lastLine(containing: "error", "fail", "cannot") ?? lines.last
  }
}
