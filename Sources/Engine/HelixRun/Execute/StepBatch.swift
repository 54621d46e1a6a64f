import HelixModel
import HelixPlan

/// Running steps that share one command for their changes, and one for each poll; see `BatchableWork`.
///
/// A batch never reports an error. It releases its steps, whose own instructions then find and explain the cause.
struct StepBatch: Sendable {
  /// The maximum number of steps, which keeps a command within its time limit on a slow host.
  static let maxSize = 100
  /// The time without a completed check after which the steps wait separately, so that they report the cause.
  private static let stallLimit: Duration = .seconds(20)
  private static let pollTimeout: Duration = .seconds(60)

  private struct Member {
    /// The step, without the instructions that the batch has completed.
    var step: Step
    let work: BatchableWork
    var pendingChecks: [BatchableWork.Part]

    mutating func complete(_ instructions: [Instruction]) {
      step.instructions.removeAll { instructions.contains($0) }
    }
  }

  private let host: HostName
  private var members: [Member]
  /// The time at which the changes were complete; nil before the first round.
  private var pollingStart: Duration?
  private var lastProgress = Duration.zero
  /// The time until the next poll, which grows with the wait and with the duration of the last poll.
  private var pause: Duration = .zero

  /// Returns nil unless a batch saves commands.
  init?(_ steps: [Step], work: [StepID: BatchableWork]) {
    members = steps.compactMap { step in
      work[step.id].map { Member(step: step, work: $0, pendingChecks: $0.checks) }
    }
    guard let first = members.first, let host = first.step.host,
      members.count > 1 || first.pendingChecks.count > 1
    else { return nil }
    self.host = host
  }

  var isEmpty: Bool { members.isEmpty }

  /// Makes the changes in the first round, and polls once in every round.
  ///
  /// - Returns: The steps that leave the batch, each with the instructions that it still has to run.
  mutating func runRound(_ runner: StepRunner) async -> [Step] {
    let clock = runner.context.clock
    if pollingStart == nil {
      let setup: [Instruction] = members.flatMap(\.work.setup).uniqued()
      guard await perform(setup, then: \.change, of: Array(members.indices), runner) else {
        return release { _ in true }
      }
      (pollingStart, lastProgress) = (clock.now, clock.now)
    } else {
      try? await clock.sleep(for: pause)
    }
    let start: Duration = clock.now
    record(await poll(runner.context), at: clock.now)
    let backoff: Duration = WaitPolicy.pause(
      after: start - (pollingStart ?? start), upTo: .seconds(2))
    pause = min(.seconds(10), max(backoff, (clock.now - start) * 2))
    let finishing: [Int] = members.indices.filter {
      members[$0].step.instructions == members[$0].work.completion?.replaces
    }
    if !finishing.isEmpty { _ = await perform([], then: \.completion, of: finishing, runner) }
    let isStalled = clock.now - lastProgress >= Self.stallLimit
    return release { isStalled || $0.pendingChecks.isEmpty }
  }

  private mutating func release(where isLeaving: (Member) -> Bool) -> [Step] {
    defer { members.removeAll(where: isLeaving) }
    return members.filter(isLeaving).map(\.step)
  }

  /// Runs the setup and one part of the selected members as one step, and returns whether it succeeded.
  private mutating func perform(
    _ setup: [Instruction], then part: (BatchableWork) -> BatchableWork.Part?, of selected: [Int],
    _ runner: StepRunner
  ) async -> Bool {
    var shared = members[selected[0]].step
    shared.instructions = setup
    let changes: [BatchableWork.Part] = selected.compactMap { part(members[$0].work) }
    if let script = changes.first?.script {
      let input = TemplateText(changes.map { $0.input + "\n" }.joined())
      shared.instructions.append(
        .feed(StdinScript("make \(changes.count) changes together", script: script, input: input)))
    }
    guard await runner.run(shared) == .done else { return false }
    for index in selected {
      let replaced: [Instruction] = part(members[index].work)?.replaces ?? []
      members[index].complete(setup + replaced)
    }
    return true
  }

  /// Returns the output lines for the pending checks, which are numbered in order; a failed script has none.
  private func poll(_ context: RunContext) async -> Set<String> {
    let checks = members.flatMap(\.pendingChecks)
    var answers: Set<String> = []
    for script in checks.map(\.script).uniqued() where !Task.isCancelled {
      let lines = checks.indices.filter { checks[$0].script == script }.map {
        "\($0)\t\(checks[$0].input)\n"
      }
      var command = Command.inline(
        "\(ShellScript.environmentSetup)\n\(script)", [], input: .text(lines.joined()),
        become: context.shells.become(on: host), timeout: Self.pollTimeout)
      command.effect = .query
      guard let output = try? await context.shells.shell(to: host).run(command), output.status == 0
      else { continue }
      answers.formUnion(plainLines(output.withoutPartialLines.output))
    }
    return answers
  }

  /// Completes the ready checks, and stops polling for each step with a failed or overdue check.
  private mutating func record(_ answers: Set<String>, at now: Duration) {
    let elapsed = now - (pollingStart ?? now)
    var number = 0
    for index in members.indices {
      var pending: [BatchableWork.Part] = []
      var isLeaving = false
      for check in members[index].pendingChecks {
        if answers.contains("\(number) ready") {
          members[index].complete(check.replaces)
          lastProgress = now
        } else if answers.contains("\(number) pending"), !check.isOverdue(after: elapsed) {
          pending.append(check)
        } else {
          isLeaving = true
        }
        number += 1
      }
      members[index].pendingChecks = isLeaving ? [] : pending
    }
  }
}

extension BatchableWork.Part {
  fileprivate func isOverdue(after elapsed: Duration) -> Bool {
    replaces.contains {
      if case .wait(let wait) = $0 { elapsed >= .seconds(wait.timeout) } else { false }
    }
  }
}
