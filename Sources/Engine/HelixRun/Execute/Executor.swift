package import HelixModel
package import HelixPlan

/// Runs a plan's steps in dependency order, up to a parallelism limit, and reports the outcome of each.
package struct Executor: Sendable {
  private let context: RunContext
  private let parallelism: Int
  private let extraSecrets: [SecretName]
  private let events: any EventSink

  /// Creates an executor.
  ///
  /// `confidential` lists extra secrets to redact, besides the secrets used by the plan.
  package init(
    context: RunContext, parallelism: Int, confidential: [SecretName] = [], events: any EventSink
  ) {
    self.context = context
    self.parallelism = max(1, parallelism)
    self.extraSecrets = confidential
    self.events = events
  }

  /// Applies a plan and returns a summary, which includes any failures.
  package func run(
    _ plan: Plan, overview: RunOverview? = nil, stop: StopRequest = StopRequest()
  ) async -> RunSummary {
    let start = context.clock.now
    await events.report(
      .runStarted(
        .init(
          changes: Dictionary(
            plan.counts.map { ($0.key.rawValue, $0.value) }, uniquingKeysWith: +),
          steps: plan.graph.steps.count, parallelism: parallelism, command: context.run.command,
          user: context.run.userAndHost, hosts: plan.changedScopes, cluster: plan.cluster,
          overview: overview)))
    var walk = GraphWalk(plan.graph, quorum: plan.quorum)
    let quorumQuery = plan.quorum.map { QuorumQuery(context: context, quorum: $0) }
    var state = LoopState(
      plan: plan, voterCounter: VoterCounter(servers: plan.quorum?.servers ?? []),
      batches: BatchScheduler(plan.notes.batchableWork, parallelism: parallelism))
    let runner = StepRunner(
      context: context, learnedValues: LearnedValues(),
      valuesToRedact: extraSecrets.map { "\(secret: $0)" } + plan.graph.valuesToRedact,
      events: events, declarations: plan.notes.declarations)
    await withTaskGroup(of: LoopEvent.self) { group in
      group.addTask {
        await stop.waitForRequest()
        return .stopRequested
      }
      group.addTask {
        await stop.waitForSecondRequest()
        return .immediateStopRequested
      }
      while await runLoopIteration(&walk, runner, quorumQuery, &state, stop, &group) {}
      group.cancelAll()
    }
    let summary = summary(of: walk, plan, seconds: (context.clock.now - start).seconds)
    await events.report(
      .runEnded(
        .init(
          verdict: summary.verdict, steps: summary.counts, seconds: summary.seconds,
          leftOut: summary.deferredScopes.isEmpty ? nil : summary.deferredScopes,
          rolledBackHosts: summary.rolledBackHosts.isEmpty ? nil : summary.rolledBackHosts)))
    return summary
  }
}

extension Executor {
  /// An event that wakes the scheduling loop.
  private enum LoopEvent: Sendable {
    case ended(Step, StepOutcome)
    /// A batch has finished a round, in which these steps left it.
    case batchAdvanced(StepBatch, released: [Step])
    /// A quorum check returned the etcd status of each server.
    case quorumChecked([HostName: EtcdStatus])
    /// The next quorum check is due.
    case quorumCheckDue
    case stopRequested
    case immediateStopRequested
  }

  /// The state that is kept between iterations of the scheduling loop.
  private struct LoopState {
    let plan: Plan
    /// The time at which the timer for the next quorum check fires.
    var timerDeadline: Duration?
    /// The start time of each running step.
    var startTimes: [StepID: Duration] = [:]
    var voterCounter: VoterCounter
    var batches: BatchScheduler

    /// Returns the event for a step that ends now; the duration is zero if the step never started.
    mutating func recordStepEnd(_ step: Step, _ outcome: StepOutcome, at now: Duration) -> Event {
      let start = startTimes.removeValue(forKey: step.id)
      if start != nil { voterCounter.recordStepEnd(step, outcome) }
      return .stepEnded(
        .init(
          step: step.id, outcome: outcome, seconds: start.map { (now - $0).seconds } ?? 0,
          voters: voterCounter.voters))
    }
  }

  /// Starts the steps that are ready, then handles the next event.
  ///
  /// - Returns: Whether the loop should continue.
  private func runLoopIteration(
    _ walk: inout GraphWalk, _ runner: StepRunner, _ quorumQuery: QuorumQuery?,
    _ state: inout LoopState, _ stop: StopRequest, _ group: inout TaskGroup<LoopEvent>
  ) async -> Bool {
    // After a stop request no new step starts, but failed steps are still rolled back.
    var mayBegin: Bool { !stop.isRequested && !Task.isCancelled }
    if walk.stopMode != nil {
      for step in state.batches.takeAllReleased() {
        await handleStepEnd(step, .interrupted, &walk, &state)
      }
    }
    while !stop.isRequested, let step = state.batches.nextReleased(in: walk) {
      group.addTask { .ended(step, Task.isCancelled ? .interrupted : await runner.run(step)) }
    }
    let limit = state.batches.stepLimit
    let batch = walk.begin(atMost: mayBegin ? limit : 0, now: context.clock.now)
    await reportWaiting(batch.waiting, state)
    for (step, failure) in batch.rollbacks { startRollback(step, failure, runner, &group) }
    await startSteps(batch.started, &walk, runner, &state, &group)
    if batch.needsQuorumCheck, let quorumQuery {
      group.addTask { .quorumChecked(await quorumQuery.etcdStatuses()) }
    }
    scheduleQuorumCheck(walk, &state, &group)
    // Steps that have joined a batch may have freed slots.
    if state.batches.stepLimit > limit { return true }
    guard !walk.isFinished, let event = await group.next() else { return false }
    switch event {
    case .ended(let step, let outcome): await handleStepEnd(step, outcome, &walk, &state)
    case .batchAdvanced(let rest, let released):
      for step in state.batches.release(released, from: rest) {
        await handleStepEnd(step, .done, &walk, &state)
      }
      if !rest.isEmpty { startRound(of: rest, runner, &group) }
    case .quorumChecked(let answers):
      state.voterCounter.record(answers)
      let result = walk.applyQuorumCheck(answers, now: context.clock.now, mayBegin: mayBegin)
      // Report finished steps first, because the next step may have been waiting for them.
      await report(result, walk, &state)
      if let (step, failure) = result.rollback { startRollback(step, failure, runner, &group) }
      if let step = result.started { await startStep(step, runner, &state, &group) }
    case .quorumCheckDue: state.timerDeadline = nil
    case .stopRequested:
      guard walk.stop(.afterRunning) else { return true }
      // Let running steps finish: each has its own timeout, and an interrupted restart is worse than a long wait.
      await events.report(.runStopping(.init(running: walk.running, atOnce: false)))
    case .immediateStopRequested:
      guard walk.stop(.atOnce) else { return true }
      await events.report(.runStopping(.init(running: walk.running, atOnce: true)))
      let abandoned = walk.abandonRollbacks()
      await report(abandoned, walk, &state)
      group.cancelAll()
    }
    return true
  }

  private func startSteps(
    _ started: [Step], _ walk: inout GraphWalk, _ runner: StepRunner, _ state: inout LoopState,
    _ group: inout TaskGroup<LoopEvent>
  ) async {
    for (steps, batch) in state.batches.group(started, in: &walk) {
      if let batch {
        for step in steps { await reportStart(of: step, &state) }
        startRound(of: batch, runner, &group)
      } else {
        await startStep(steps[0], runner, &state, &group)
      }
    }
  }

  private func startRound(
    of batch: StepBatch, _ runner: StepRunner, _ group: inout TaskGroup<LoopEvent>
  ) {
    group.addTask {
      var rest = batch
      let released = await rest.runRound(runner)
      return .batchAdvanced(rest, released: released)
    }
  }

  private func startStep(
    _ step: Step, _ runner: StepRunner, _ state: inout LoopState,
    _ group: inout TaskGroup<LoopEvent>
  ) async {
    await reportStart(of: step, &state)
    group.addTask { .ended(step, await runner.run(step)) }
  }

  private func reportStart(of step: Step, _ state: inout LoopState) async {
    state.startTimes[step.id] = context.clock.now
    state.voterCounter.recordStepStart(step)
    await events.report(
      .stepStarted(
        .init(
          step: step.id, title: step.title, host: step.host, after: step.after + step.follows,
          spends: step.quorumCost, watch: step.watch, voters: state.voterCounter.voters)))
  }

  private func startRollback(
    _ step: Step, _ failure: Diagnostic, _ runner: StepRunner,
    _ group: inout TaskGroup<LoopEvent>
  ) {
    group.addTask { .ended(step, await runner.undo(step, after: failure)) }
  }

  /// Sets a timer that wakes the loop when the next quorum check is due.
  private func scheduleQuorumCheck(
    _ walk: GraphWalk, _ state: inout LoopState, _ group: inout TaskGroup<LoopEvent>
  ) {
    let now = context.clock.now
    guard let next = walk.nextCheckTime(after: now), state.timerDeadline.map({ next < $0 }) ?? true
    else { return }
    state.timerDeadline = next
    group.addTask {
      try? await context.clock.sleep(for: next - now)
      return .quorumCheckDue
    }
  }

  private func reportWaiting(_ waiting: [(step: Step, reason: String)], _ state: LoopState) async {
    for (step, reason) in waiting {
      await events.report(
        .stepWaiting(
          .init(
            step: step.id, title: step.title, host: step.host, words: reason,
            after: step.after + step.follows, voters: state.voterCounter.voters)))
    }
  }

  private func report(
    _ result: GraphWalk.QuorumCheckResult, _ walk: GraphWalk, _ state: inout LoopState
  ) async {
    await reportWaiting(result.waiting, state)
    for (step, diagnostic) in result.failed {
      let reported = reportedOutcome(.failed(diagnostic), walk, state.plan)
      await events.report(state.recordStepEnd(step, reported, at: context.clock.now))
    }
    await report(skipped: result.skipped)
  }

  private func report(skipped: [(step: Step, blame: StepID)]) async {
    for (step, blame) in skipped {
      await events.report(
        .stepEnded(.init(step: step.id, outcome: .skipped(blame: blame), seconds: 0)))
    }
  }

  private func handleStepEnd(
    _ step: Step, _ outcome: StepOutcome, _ walk: inout GraphWalk, _ state: inout LoopState
  ) async {
    if let skipped = walk.end(step.id, outcome) {
      let reported = reportedOutcome(outcome, walk, state.plan)
      await events.report(state.recordStepEnd(step, reported, at: context.clock.now))
      await report(skipped: skipped)
    } else if walk.stopMode == .atOnce {
      let abandoned = walk.abandonRollbacks()
      await report(abandoned, walk, &state)
    }
  }

  /// Returns a step's outcome for events and the summary, in which a failure names the command to run next.
  private func reportedOutcome(_ outcome: StepOutcome, _ walk: GraphWalk, _ plan: Plan)
    -> StepOutcome
  {
    guard case .failed(let failure) = outcome else { return outcome }
    let results = walk.outcomes.map { RunSummary.StepResult($0.step, $0.outcome) }
    let progress = RunOutcome(plan: plan, summary: RunSummary(stepResults: results, seconds: 0))
    var advised = progress.advising(failure)
    advised.remedy = advised.remedy.map(context.render)
    return .failed(advised)
  }

  private func summary(of walk: GraphWalk, _ plan: Plan, seconds: Double) -> RunSummary {
    var summary = RunSummary(
      stepResults: walk.outcomes.map { step, outcome in
        RunSummary.StepResult(step, reportedOutcome(outcome, walk, plan))
      },
      seconds: seconds, deferredScopes: plan.deferredScopes,
      pendingHooks: HookStep.pending(in: walk.outcomes))
    summary.addDeferrals(in: walk.outcomes)
    return summary
  }
}

extension RunSummary.StepResult {
  fileprivate init(_ step: Step, _ outcome: StepOutcome) {
    self.init(step: step.id, title: step.title, host: step.host, outcome: outcome)
  }
}

extension StepGraph {
  /// The secrets that the steps write, both plain and encoded, without duplicates.
  fileprivate var valuesToRedact: [TemplateText] {
    var seen: Set<TemplateText> = []
    return steps.flatMap { $0.instructions + $0.undo }.compactMap(\.content).flatMap(
      \.valuesToRedact
    )
    .filter { seen.insert($0).inserted }
  }
}

extension TemplateText {
  /// The values to redact: all non-literal parts, and the secrets nested in them.
  fileprivate var valuesToRedact: [TemplateText] {
    parts.filter { if case .literal = $0 { false } else { true } }.map { TemplateText(parts: [$0]) }
      + secrets.map { "\(secret: $0)" }
  }
}
