import HelixModel
import HelixPlan

extension InstructionRunner {
  /// The maximum timeout of one check, so that a hanging API cannot use up the whole wait.
  private static let maxCheckTimeout: Duration = .seconds(30)
  /// The minimum timeout of one check, which also applies to the final check at the deadline.
  private static let minCheckTimeout: Duration = .seconds(15)
  private static let diagnosisTimeout: Duration = .seconds(15)
  /// The extra seconds to wait after an unreachable host responds again, because the host may have just booted.
  static let reconnectGracePeriod = 120
  /// The delay before a wait reports its remaining time.
  private static let statusDelay: Duration = .seconds(30)
  /// The minimum time between two reports of a check's output, which may differ only in a timestamp.
  private static let outputInterval: Duration = .seconds(30)

  /// Polls until the condition is met or a permanent error is diagnosed, with a final check at the deadline.
  func wait(_ wait: Wait) async throws {
    let start = context.clock.now
    var end = min(start + .seconds(wait.timeout), deadline)
    var policy = WaitPolicy(interval: .seconds(wait.interval), backsOff: wait.backsOff == true)
    var last = CommandOutput(status: 0)
    var hasReportedStatus = false
    var shownOutput: [String] = []
    var nextOutputTime = start
    while true {
      if await isAlternativeMet(wait, until: end) { return }
      do {
        if wait.isOnNewConnection == true { await context.shells.disconnect(host) }
        last = try await runCheck(wait.script, until: end)
        if last.status == 0 { return }
        if policy.wasUnreachable {
          let gracePeriod = Duration.seconds(min(wait.timeout, Self.reconnectGracePeriod))
          end = min(max(end, context.clock.now + gracePeriod), deadline)
        }
        if policy.recordUnmetCondition() { await diagnose(wait, &policy) }
        if let finding = policy.takeUrgentFinding() { await report(finding) }
        if policy.hasPermanentError { break }
      } catch {
        try Task.checkCancellation()
        if context.shells.isPermanentFailure(error) { throw error }
        policy.recordConnectionLoss()
        last = unreachableHostOutput(error)
      }
      let left = end - context.clock.now
      guard left > .zero else { break }
      let pause = min(policy.nextPause, left)
      if wait.showsOutput == true, context.clock.now >= nextOutputTime {
        let lines = await outputLines(of: last, wait)
        if lines != shownOutput {
          for line in lines { await note(line) }
          (shownOutput, nextOutputTime) = (lines, context.clock.now + Self.outputInterval)
        }
      }
      if policy.wasUnreachable, wait.showsOutput != true {
        let text: String =
          "host is unreachable; retrying in \(DurationText(pause).inSeconds) (\(DurationText(left).inSeconds) left)"
        if policy.connectionFailures == 1 { await note(text) } else { await report(status: text) }
      } else if !hasReportedStatus, context.clock.now - start >= Self.statusDelay {
        hasReportedStatus = true
        await report(status: "waiting until \(wait.condition) (for at most \(wait.timeout) s)")
      }
      // Report only persistent errors, because many known errors also occur briefly during a normal start.
      if hasReportedStatus, let finding = policy.takePersistentFinding() { await report(finding) }
      try await context.clock.sleep(for: pause)
    }
    if !policy.hasPermanentError { await diagnose(wait, &policy) }
    throw waitFailure(wait, after: context.clock.now - start, policy, last)
  }

  private func outputLines(of check: CommandOutput, _ wait: Wait) async -> [String] {
    let lines = (plainLines(check.output) + plainLines(check.errors)).filter { !$0.isReportedCause }
    let redacted: [String] = await redactor().redacted(lines: lines).lastLines
    return ["retrying until \(wait.condition); exit status \(check.status)"]
      + redacted.map { "  \($0)" }
  }

  private func report(_ finding: TimeoutDiagnosis.Finding) async {
    let line = await redactor().redacted(lines: [finding.line]).lastLines.last ?? ""
    await note("log: \(line)")
    await reportPossibleCause(finding.knownError)
  }

  func reportPossibleCause(_ error: TimeoutDiagnosis.KnownError) async {
    // An apply is unsafe while a restore is unfinished.
    let remedy = context.render(error.remedy(on: host).replacing(.apply, with: .resume))
    await note("possible cause: \(error.cause); fix: \(remedy.text)")
  }

  private func isAlternativeMet(_ wait: Wait, until end: Duration) async -> Bool {
    guard let alternative = wait.alternative else { return false }
    return (try? await on(alternative.host).runCheck(alternative.script, until: end))?.status == 0
  }

  private func runCheck(_ script: String, until end: Duration) async throws -> CommandOutput {
    let limit = max(Self.minCheckTimeout, min(Self.maxCheckTimeout, end - context.clock.now))
    return try await execute(
      .script(ShellScript(script, .continuesOnFailure), .query, become: become, timeout: limit))
  }

  /// Runs the wait's diagnosis; keeps the previous finding if the host is unreachable.
  private func diagnose(_ wait: Wait, _ policy: inout WaitPolicy) async {
    guard let name = wait.diagnosis, let diagnosis = context.diagnoses[name] else { return }
    let command = Command.script(
      ShellScript(diagnosis.script(of: wait.subject), .continuesOnFailure), .query, become: become,
      timeout: Self.diagnosisTimeout)
    guard let output = try? await execute(command) else { return }
    policy.recordDiagnosis(output.output, by: diagnosis)
  }

  /// Converts a connection error to the output of a failed check.
  private func unreachableHostOutput(_ error: any Error) -> CommandOutput {
    let why = (error as? Diagnostic).map { [$0.summary, $0.reason ?? ""] } ?? ["\(error)"]
    return CommandOutput(
      status: CommandOutput.unreachableStatus,
      errors: why.filter { !$0.isEmpty }.joined(separator: ": "))
  }
}

extension CommandOutput {
  /// The exit status for an unreachable host, as in ssh(1).
  static let unreachableStatus = 255
}

extension InstructionRunner {
  private func waitFailure(
    _ wait: Wait, after time: Duration, _ policy: WaitPolicy, _ last: CommandOutput
  ) -> Diagnostic {
    let summary =
      policy.hasPermanentError
      ? "gave up after \(DurationText(time).inSeconds) waiting until \(wait.condition): the error is permanent"
      : "timed out after \(DurationText(time).inSeconds) waiting until \(wait.condition)"
    let lines =
      policy.evidence.isEmpty ? plainLines(last.output + last.errors) : policy.evidence
    let known = policy.finding?.knownError
    return Diagnostic(
      summary, reason: known?.cause,
      remedy: known.map { $0.remedy(on: host, insteadUsing: wait.knownRemedies?[$0.pattern]) }
        ?? context.causes
        .remedy(for: lines, on: host) ?? wait.remedy
        ?? "check the host's load and logs, then run \(.resume)",
      evidence: marking(known, in: evidence(status: last.status, lines), by: wait.diagnosis))
  }
}

/// Decides when a wait checks again, when it runs the diagnosis, and when it gives up.
struct WaitPolicy {
  /// The time between two diagnoses, as a multiple of the interval.
  private static let intervalsPerDiagnosis = 5
  private static let shortestPause: Duration = .milliseconds(200)
  private static let longestPause: Duration = .seconds(15)

  private let interval: Duration
  private let backsOff: Bool
  /// The total time spent pausing after failed checks.
  private var totalPause = Duration.zero
  private var totalPauseAtLastDiagnosis = Duration.zero
  private(set) var connectionFailures = 0
  private(set) var finding: TimeoutDiagnosis.Finding?
  private(set) var evidence: [String] = []
  /// Whether the last two diagnoses found the same fatal error, so that further waiting cannot succeed.
  var hasPermanentError: Bool { isCauseRepeated && finding?.knownError.isFatal == true }
  /// Whether the last two diagnoses found the same cause.
  private var isCauseRepeated = false
  private var reportedCauses: Set<String> = []
  private var reportedUrgentCauses: Set<String> = []

  init(interval: Duration, backsOff: Bool) {
    self.interval = max(interval, .milliseconds(1))
    self.backsOff = backsOff
  }

  /// Returns a twentieth of the time waited so far, so that polling detects success at most 5% late.
  static func pause(after waited: Duration, upTo limit: Duration) -> Duration {
    min(limit, max(shortestPause, waited / 20))
  }

  /// Records a check whose condition was not met.
  ///
  /// - Returns: Whether a diagnosis is due.
  mutating func recordUnmetCondition() -> Bool {
    connectionFailures = 0
    totalPause += nextPause
    guard totalPause - totalPauseAtLastDiagnosis >= interval * Self.intervalsPerDiagnosis else {
      return false
    }
    totalPauseAtLastDiagnosis = totalPause
    return true
  }

  /// Records that the connection was lost during a check.
  mutating func recordConnectionLoss() { connectionFailures += 1 }

  /// Whether the host was unreachable at the last check.
  var wasUnreachable: Bool { connectionFailures > 0 }

  /// The delay before the next check, with exponential backoff after connection failures.
  var nextPause: Duration {
    guard connectionFailures > 0 else {
      return backsOff ? Self.pause(after: totalPause, upTo: interval) : interval
    }
    return min(
      max(interval, .seconds(1)) * (1 << min(connectionFailures - 1, 8)), Self.longestPause)
  }

  /// Records the output of a diagnosis.
  mutating func recordDiagnosis(_ output: String, by diagnosis: TimeoutDiagnosis) {
    evidence = plainLines(output)
    let found = diagnosis.latestFinding(in: evidence)
    isCauseRepeated = found?.knownError == finding?.knownError
    finding = found
  }

  /// Returns the current finding if it is urgent and its cause has not been reported as urgent yet.
  mutating func takeUrgentFinding() -> TimeoutDiagnosis.Finding? {
    guard let finding, finding.isUrgent,
      reportedUrgentCauses.insert(finding.knownError.cause).inserted
    else {
      return nil
    }
    reportedCauses.insert(finding.knownError.cause)
    return finding
  }

  /// Returns the current finding if two consecutive diagnoses found it and it has not been reported yet.
  mutating func takePersistentFinding() -> TimeoutDiagnosis.Finding? {
    guard isCauseRepeated, let finding, reportedCauses.insert(finding.knownError.cause).inserted
    else {
      return nil
    }
    return finding
  }
}

extension TimeoutDiagnosis {
  /// A known error and the most recent output line that matches it.
  struct Finding: Hashable {
    let knownError: KnownError
    let line: String
    let isUrgent: Bool
  }

  func latestFinding(in lines: [String]) -> Finding? {
    for line in lines.reversed() {
      if let sign = knownErrors.first(where: { line.contains($0.pattern) }) {
        return Finding(
          knownError: sign, line: line, isUrgent: urgentPrefix.map(line.hasPrefix) ?? false)
      }
    }
    return nil
  }
}
