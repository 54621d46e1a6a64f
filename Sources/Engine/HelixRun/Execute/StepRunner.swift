import HelixModel
import HelixPlan

/// Runs a step's instructions in sequence and returns the step's outcome.
struct StepRunner: Sendable {
  let context: RunContext
  let learnedValues: LearnedValues
  /// The plan's secrets, which are redacted from every message.
  let valuesToRedact: [TemplateText]
  let events: any EventSink
  /// The declarations to name in the errors of their resources' steps.
  let declarations: [ResourceAddress: SourceLocation]
  private let redactors: RedactorCache = RedactorCache()

  /// The grace period after the deadline, which lets an instruction throw its own, more specific timeout error.
  private static let gracePeriod: Duration = .seconds(20)

  func run(_ step: Step) async -> StepOutcome {
    do {
      try await context.beforeStepCheck?()
    } catch {
      let reason = error as? Diagnostic
      return .failed(reason ?? Diagnostic("cannot start the step", reason: "\(error)"))
    }
    let deadline = context.clock.now + .seconds(step.timeout)
    for (index, instruction) in step.instructions.enumerated() {
      await events.report(
        .instructionStarted(
          .init(
            step: step.id, number: index + 1, of: step.instructions.count,
            words: instruction.summary)))
      do {
        try await perform(instruction, of: step, deadline: deadline)
      } catch {
        if Task.isCancelled { return .interrupted }
        return .failed(await diagnostic(error, instruction, step))
      }
    }
    return .done
  }

  private func perform(
    _ instruction: Instruction, of step: Step, deadline: Duration
  ) async throws {
    try Task.checkCancellation()
    guard let host = step.host else {
      throw Diagnostic("the step has instructions but no host")
    }
    let runner = InstructionRunner(
      context: context, learnedValues: learnedValues, events: events, step: step,
      instruction: instruction,
      host: host, deadline: deadline,
      redactor: { await redactor() })
    guard runner.remainingTime > .zero else { throw TimeLimitReached() }
    try await withTimeout(runner.remainingTime + Self.gracePeriod, clock: context.clock) {
      try await runner.perform()
    }
  }
}

extension StepRunner {
  /// Rolls back a failed step, unless all of its wait conditions are now met.
  func undo(_ step: Step, after failure: Diagnostic) async -> StepOutcome {
    if await areWaitConditionsMet(step, after: failure) {
      await events.report(
        .note(.init(step: step.id, text: "the condition is now met; no rollback is needed")))
      return .done
    }
    return .failed(await runRollback(step, after: failure))
  }

  /// Returns whether the step's wait conditions are now met.
  ///
  /// Each condition is checked once. If the host was unreachable at the timeout, it gets more time, because it may be
  /// booting.
  private func areWaitConditionsMet(_ step: Step, after failure: Diagnostic) async -> Bool {
    let waits = step.instructions.compactMap { instruction -> Wait? in
      guard case .wait(var wait) = instruction else { return nil }
      let wasUnreachable = failure.evidence?.status == CommandOutput.unreachableStatus
      wait.timeout = wasUnreachable ? InstructionRunner.reconnectGracePeriod : 0
      return wait
    }
    guard !waits.isEmpty else { return false }
    let deadline = context.clock.now + .seconds(step.timeout)
    for wait in waits {
      guard (try? await perform(.wait(wait), of: step, deadline: deadline)) != nil else {
        return false
      }
    }
    return true
  }

  /// Runs the step's undo instructions.
  ///
  /// - Returns: The original failure, extended with the result of the rollback.
  private func runRollback(_ step: Step, after failure: Diagnostic) async -> Diagnostic {
    let deadline = context.clock.now + .seconds(step.timeout)
    for (index, instruction) in step.undo.enumerated() {
      await events.report(
        .note(.init(step: step.id, text: RunTimeline.undoPrefix + instruction.summary)))
      do {
        try await perform(instruction, of: step, deadline: deadline)
      } catch {
        let why =
          Task.isCancelled ? "the run was stopped" : await failureMessage(error, instruction, step)
        await events.report(.note(.init(step: step.id, text: "rollback failed: \(why)")))
        return failure.notRolledBack(
          Array(step.undo[index...]), "the rollback also failed: \(why)", on: step.host)
      }
    }
    return failure.rolledBack
  }

  /// Returns an error's summary and reason on one line.
  private func failureMessage(
    _ error: any Error, _ instruction: Instruction, _ step: Step
  ) async -> String {
    let diagnostic = await diagnostic(error, instruction, step)
    return diagnostic.summary + (diagnostic.reason.map { ": \($0)" } ?? "")
  }

  /// Converts an error to a redacted diagnostic that names the location and the failed instruction.
  private func diagnostic(
    _ error: any Error, _ instruction: Instruction, _ step: Step
  ) async -> Diagnostic {
    var diagnostic =
      switch error {
      case let known as Diagnostic: known
      case is TimeLimitReached: timeoutError(step)
      default: Diagnostic("step \"\(step.title)\" failed", reason: "\(error)")
      }
    diagnostic.place =
      diagnostic.place ?? step.host.map(context.shells.place) ?? .resource(step.id.address)
    diagnostic.evidence =
      diagnostic.evidence
      ?? Diagnostic.Evidence(command: instruction.summary, status: nil, lastLines: [])
    if let declaration = declarations[step.id.address] {
      diagnostic.summary += " (declared at \(declaration))"
    }
    return await redactor().redacted(diagnostic)
  }

  private func timeoutError(_ step: Step) -> Diagnostic {
    Diagnostic(
      "step \"\(step.title)\" timed out after \(step.timeout) s",
      remedy: "check the host's load and logs, then run \(.resume)")
  }

  /// Returns a redactor for the plan's secrets and apply-time values.
  ///
  /// This is called only when there is output to show, so most steps avoid reading all secrets.
  private func redactor() async -> Redactor {
    let found = await learnedValues.values
    let texts = valuesToRedact + found.keys.map { "\(learned: $0)" }
    return await redactors.redactor(
      for: texts.compactMap { text in
        guard let filled = try? context.secrets.fill(text, learned: found),
          filled.firstMissingName == nil
        else { return nil }
        return (name: text.redactionLabel, value: filled.value)
      })
  }
}

extension TemplateText {
  /// The name that replaces this value in redacted output.
  fileprivate var redactionLabel: String {
    guard let part = parts.first, parts.count == 1 else { return displayText }
    return switch part {
    case .literal(let text): text
    case .secret(let name): name.rawValue
    case .learned(let name): name.rawValue
    case .coded(let text, let coding): "\(text.displayText)|\(coding.rawValue)"
    }
  }
}

/// Adds the result of a rollback to a step's failure.
extension Diagnostic {
  var rolledBack: Diagnostic { appendingReason("the step was rolled back") }

  /// Returns the failure with `message` added, and a fix that lists the instructions to run manually.
  func notRolledBack(_ rest: [Instruction], _ message: String, on host: HostName?) -> Diagnostic {
    var diagnostic = appendingReason(message)
    let place = host.map { " on \($0)" } ?? ""
    // Omit waits from the manual steps, because they only verify the result.
    let changes = rest.filter { if case .wait = $0 { false } else { true } }
    guard !changes.isEmpty || rest.isEmpty else {
      diagnostic.remedy =
        "the rollback\(place) completed, but the health check still fails; find the cause, then"
        + " run \(.resume)"
      return diagnostic
    }
    let summary = changes.map(\.summary).joined(separator: ", ")
    diagnostic.remedy =
      "roll back manually\(place): \(summary)" + (remedy.map { "; then \($0)" } ?? "")
    return diagnostic
  }

  /// Returns the failure with a note that the rollback was skipped to protect etcd quorum.
  ///
  /// No manual rollback is suggested, because it would be just as unsafe.
  func notRolledBack(lackingQuorum message: String, remedy: Remedy) -> Diagnostic {
    var diagnostic = appendingReason(
      "the step was not rolled back because etcd could lose quorum: \(message)")
    diagnostic.remedy = remedy
    return diagnostic
  }

  private func appendingReason(_ message: String) -> Diagnostic {
    var diagnostic = self
    diagnostic.reason = (reason.map { "\($0); " } ?? "") + message
    return diagnostic
  }
}
