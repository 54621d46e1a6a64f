import HelixModel
import HelixPlan

extension InstructionRunner {
  /// How long one question waits for the end at most; the first ones less, for what is quickly done.
  private static let waits = [2, 5, 10, 20]
  /// How often the start is tried when the connection is lost over it.
  private static let attempts = 5
  private static let pauses: [Duration] = [1, 2, 4, 8, 15].map { .seconds($0) }

  /// Starts the script apart from the connection, or finds it running, and waits for its end.
  func launch(_ launch: BackgroundScript) async throws {
    // Where no connection can be lost, nothing needs to outlive it.
    guard become == .root else { return try await run(launch.script) }
    var scripts = LaunchScripts(launch, of: step.id, run: context.run)
    // The record of what is running on the host.
    var awaited = scripts
    do {
      var state = try await begin(scripts)
      await report(state)
      while true {
        awaited.key = state.earlierKey ?? scripts.key
        if state.earlierKey != nil {
          try await awaitEarlierLaunch(awaited)
          scripts.hasWaited = true
          awaited = scripts
          state = try await begin(scripts)
          await report(state)
        } else {
          guard let next = try await follow(state, scripts) else { return }
          state = next
        }
      }
    } catch {
      if Task.isCancelled {
        await note(
          "\"\(launch.title)\" keeps running; see it there with: systemctl status \(awaited.unit)"
        )
      }
      throw error
    }
  }

  /// Waits for a launch of the same step with another script, whose result does not count as ours.
  ///
  /// A rollback is the exception: the plan predates it, so it cannot have approved another attempt.
  private func awaitEarlierLaunch(_ earlier: LaunchScripts) async throws {
    let state = try await watch(earlier)
    let rolledBack = BackgroundScript.takenBack
    if state.status == rolledBack, earlier.launch.failures?[rolledBack] != nil {
      throw ended(state, earlier)
    }
    await note("the earlier run has ended; starting \"\(earlier.launch.title)\"")
  }

  /// The script that begins it may be sent again: it never begins what runs.
  private func begin(_ scripts: LaunchScripts) async throws -> LaunchState {
    let command = Command.script(
      ShellScript(scripts.begin, .stopsOnFailure, fence: fence), .change, become: become,
      timeout: max(.seconds(1), min(.seconds(60), remaining)))
    return try await patiently {
      try await launchState(command, orFail: "could not start \"\(scripts.launch.title)\"")
    }
  }

  private func launchState(_ command: Command, orFail summary: String) async throws -> LaunchState {
    let output = try await execute(command)
    guard output.status == 0, let state = LaunchState(output.output) else {
      throw failure(summary, output, shownLines: output.output + output.errors)
    }
    return state
  }

  /// Tries again when a host could not be talked to; what it says itself is final.
  private func patiently<Value>(
    _ attempts: Int = attempts, _ work: () async throws -> Value
  ) async throws -> Value {
    var failed = 0
    while true {
      do {
        let value = try await work()
        if failed > 0 { await note("connected again") }
        return value
      } catch {
        try Task.checkCancellation()
        let pause = Self.pauses[min(failed, Self.pauses.count - 1)]
        failed += 1
        guard !isFinal(error), failed < attempts, remaining > pause else { throw error }
        if failed == 1 { await note("the connection was lost, reconnecting") }
        try await context.clock.sleep(for: pause)
      }
    }
  }

  /// Whether a host has said this itself, or cannot be talked to later, either.
  func isFinal(_ error: any Error) -> Bool {
    (error as? Diagnostic)?.evidence?.status != nil || context.shells.isPermanentFailure(error)
  }

  private func report(_ state: LaunchState) async {
    guard state.runID != context.run.id else { return }
    let run = "run \(state.runID) (\(state.who))"
    switch state.phase {
    case .running, .starting:
      await note("still running, started \(state.age) s ago by \(run)")
    case .finished:
      await note(
        "finished, status \(state.status ?? 0), \(state.age) s ago while disconnected, by \(run)")
    case .begun, .rebooted, .vanished, .none: break
    }
  }

  /// Goes on from what is known.
  ///
  /// - Returns: what is known then; nil when all is done.
  private func follow(
    _ state: LaunchState, _ scripts: LaunchScripts
  ) async throws -> LaunchState? {
    switch state.phase {
    case .begun, .starting, .running: return try await watch(scripts)
    case .rebooted:
      await note("the host was rebooted meanwhile; starting over")
      return try await begin(scripts)
    case .finished where state.status == 0:
      try await acknowledge(scripts)
      return nil
    case .finished, .vanished, .none: throw ended(state, scripts)
    }
  }

  /// Asks until it has ended, and tells now and then what it printed last.
  private func watch(_ scripts: LaunchScripts) async throws -> LaunchState {
    var reported = ""
    var asked = 0
    while remaining > .zero {
      let wait = Self.waits[min(asked, Self.waits.count - 1)]
      let command = Command.script(
        ShellScript(scripts.attach(waiting: wait), .stopsOnFailure), .query, become: become,
        timeout: .seconds(wait + 30))
      // What runs is worth coming back to for as long as there is time.
      let state = try await patiently(.max) {
        try await launchState(command, orFail: "could not monitor \"\(scripts.launch.title)\"")
      }
      guard state.phase == .running || state.phase == .starting else { return state }
      asked += 1
      if let line = state.lines.last, line != reported {
        reported = line
        await note(await redactor().redacted(lines: state.lines).lastLines.last ?? "")
      }
    }
    throw Diagnostic(
      "\"\(scripts.launch.title)\" did not end within the step's \(step.timeout) s",
      reason: "it keeps running there, and the next run finds it",
      remedy: "see it there with: systemctl status \(scripts.unit)")
  }

  /// A success that nobody took note of would spare the next run its work for a while.
  private func acknowledge(_ scripts: LaunchScripts) async throws {
    let command = Command.script(
      ShellScript(scripts.acknowledge, .stopsOnFailure), .change, become: become,
      timeout: .seconds(20))
    guard (try? await patiently { try await execute(command) })?.status != 0 else { return }
    try Task.checkCancellation()
    await note("it succeeded, but its record in \(scripts.directory) could not be marked as seen")
  }

  private func ended(_ state: LaunchState, _ scripts: LaunchScripts) -> Diagnostic {
    let title = scripts.launch.title
    guard state.phase == .finished, let status = state.status else {
      return Diagnostic(
        "\"\(title)\" was stopped on the host before it was done",
        reason: "it no longer runs there, and left no exit status",
        remedy: "see why with: journalctl -u \(scripts.unit); then run apply again",
        evidence: evidence(status: nil, state.lines))
    }
    if var failure = scripts.launch.failures?[status] {
      let diagnosis = scripts.launch.diagnosis.flatMap { context.diagnoses[$0] }
      if let sign = diagnosis.flatMap({ $0.newestSign(in: state.lines) })?.sign {
        failure.reason = [sign.cause, failure.reason].compactMap(\.self).joined(separator: "; ")
        failure.remedy = sign.remedy + ", then run apply again"
      }
      failure.evidence = evidence(status: status, state.lines)
      return failure
    }
    let isOutOfTime = status == 124
    return failure(
      isOutOfTime
        ? "\"\(title)\" did not end within \(scripts.launch.timeout) s, and the host ended it"
        : "\"\(title)\" failed with exit status \(status)",
      status: status, state.lines)
  }
}
