import HelixModel
import HelixPlan

/// The scheduling state of a step graph: which steps are ready, running or finished.
///
/// This type only makes decisions; `Executor` and `Simulation` act on them. Ready steps start in plan order.
/// A step that affects etcd quorum starts only after its own quorum check; if the plan has no quorum check, such
/// steps run one at a time. A rollback may stop the etcd member again much later, so it needs a new quorum check.
struct GraphWalk {
  /// The way in which a run stops early.
  enum StopMode {
    case afterRunning, atOnce
  }

  enum State {
    case waiting
    case running
    /// The step failed, and its rollback is pending, possibly waiting for a quorum check.
    case awaitingRollback(Diagnostic)
    /// The step failed with this diagnostic, and is being rolled back.
    case rollingBack(Diagnostic)
    case ended(StepOutcome)
  }

  let steps: [Step]
  private(set) var states: [State]
  private var positions: [StepID: Int] = [:]
  /// The dependents of each step, and whether they require the step to succeed.
  private var dependents: [[(position: Int, needsSuccess: Bool)]]
  /// The number of unfinished dependencies of each step.
  private var pendingDependencyCounts: [Int]
  /// The positions of the steps whose dependencies have finished, descending so that the next one is last.
  private var readyPositions: [Int] = []
  /// The positions of the steps that await rollback, in order of failure.
  private var awaitingRollback: [Int] = []
  private(set) var stopMode: StopMode?
  private(set) var runningCount = 0
  private var scheduler: QuorumScheduler

  init(_ graph: StepGraph, quorum: QuorumCheck? = nil) {
    steps = graph.steps
    scheduler = QuorumScheduler(quorum)
    states = steps.map { _ in .waiting }
    dependents = steps.map { _ in [] }
    pendingDependencyCounts = steps.map { _ in 0 }
    for (position, step) in steps.enumerated() { positions[step.id] = position }
    for (position, step) in steps.enumerated() {
      addDependencies(step.after, to: position, needsSuccess: true)
      addDependencies(step.follows, to: position, needsSuccess: false)
    }
    readyPositions = steps.indices.reversed().filter { pendingDependencyCounts[$0] == 0 }
  }

  private mutating func addDependencies(_ waits: [StepID], to position: Int, needsSuccess: Bool) {
    for dependency in waits.compactMap({ positions[$0] }) {
      dependents[dependency].append((position, needsSuccess))
      pendingDependencyCounts[position] += 1
    }
  }
}

extension GraphWalk {
  /// The running steps in plan order, including steps with a pending or running rollback.
  var running: [StepID] {
    steps.indices.filter { position in
      switch states[position] {
      case .running, .awaitingRollback, .rollingBack: true
      case .waiting, .ended: false
      }
    }.map { steps[$0].id }
  }

  /// The outcome of every step; `notStarted` for a step that did not start.
  var outcomes: [(step: Step, outcome: StepOutcome)] {
    zip(steps, states).map { step, state in
      switch state {
      case .ended(let outcome): (step, outcome)
      case .awaitingRollback(let diagnostic), .rollingBack(let diagnostic):
        (step, .failed(diagnostic))
      case .waiting, .running: (step, .notStarted)
      }
    }
  }

  /// Prevents further steps from starting.
  ///
  /// - Returns: Whether the stop mode changed.
  mutating func stop(_ mode: StopMode) -> Bool {
    guard stopMode == nil || (stopMode == .afterRunning && mode == .atOnce) else { return false }
    stopMode = mode
    return true
  }

  /// Whether no step is running and no further step will start.
  var isFinished: Bool {
    runningCount == 0 && (stopMode != nil || (readyPositions.isEmpty && !scheduler.isChecking))
  }

  /// Returns the time of the next quorum check; nil if it is already due or no step is waiting for it.
  func nextCheckTime(after now: Duration) -> Duration? {
    guard scheduler.nextCheckTime > now else { return nil }
    let isAwaited =
      awaitingRollback.contains(where: affectsQuorum)
      || stopMode == nil && readyPositions.contains(where: affectsQuorum)
    return isAwaited ? scheduler.nextCheckTime : nil
  }

  /// The actions that the caller must take now.
  struct Batch {
    /// The steps to start, which are already marked as running.
    var started: [Step] = []
    /// The steps to roll back, with their failures.
    var rollbacks: [(step: Step, failure: Diagnostic)] = []
    /// Whether the caller must run a quorum check and pass the result to `applyQuorumCheck`.
    var needsQuorumCheck = false
    /// The steps waiting for quorum whose wait reason has not been reported yet.
    var waiting: [(step: Step, reason: String)] = []
  }

  /// Starts ready steps up to the parallelism limit; after a stop request, starts only rollbacks.
  ///
  /// A running quorum check occupies one slot, so that a step can start as soon as the check passes. A step waiting
  /// between two checks occupies no slot.
  mutating func begin(atMost parallelism: Int, now: Duration = .zero) -> Batch {
    var batch = Batch()
    startRollbacks(&batch, now)
    guard stopMode == nil else { return batch }
    var stillReady: [Int] = []
    while runningCount + (scheduler.isChecking ? 1 : 0) < parallelism,
      let position = readyPositions.popLast()
    {
      guard let claim = QuorumTracker.Claim(steps[position]) else {
        markRunning(position)
        batch.started.append(steps[position])
        continue
      }
      switch scheduler.request(for: claim, at: position, now: now) {
      case .proceed:
        scheduler.grant(claim, to: position)
        markRunning(position)
        batch.started.append(steps[position])
        continue
      case .startCheck: batch.needsQuorumCheck = true
      case .waits(let blame):
        let reason = "\"\(steps[blame].title)\" must finish first"
        if scheduler.updateWaitReason(reason, of: position) {
          batch.waiting.append((steps[position], reason))
        }
      case .waitForCheck: break
      }
      stillReady.append(position)
    }
    readyPositions += stillReady.reversed()
    return batch
  }

  /// Starts up to `count` matching ready steps that do not affect quorum, regardless of the parallelism limit.
  mutating func beginAdditional(_ count: Int, where matches: (Step) -> Bool) -> [Step] {
    let found = readyPositions.reversed().filter { !affectsQuorum($0) && matches(steps[$0]) }
      .prefix(count)
    readyPositions.removeAll { found.contains($0) }
    for position in found { markRunning(position) }
    return found.map { steps[$0] }
  }

  /// The scheduling decisions that follow from a quorum check.
  struct QuorumCheckResult {
    /// The step to start, which is already marked as running.
    var started: Step?
    /// The step to roll back, with its failure.
    var rollback: (step: Step, failure: Diagnostic)?
    var waiting: [(step: Step, reason: String)] = []
    /// The steps that failed while waiting for quorum; their dependents are in `skipped`.
    var failed: [(step: Step, diagnostic: Diagnostic)] = []
    var skipped: [(step: Step, blame: StepID)] = []
  }

  /// Applies the result of a quorum check.
  ///
  /// One check permits at most one step or rollback to start.
  mutating func applyQuorumCheck(
    _ answers: [HostName: EtcdStatus], now: Duration, mayBegin: Bool = true
  ) -> QuorumCheckResult {
    scheduler.record(answers, at: now)
    var result = QuorumCheckResult()
    startRollbackAfterCheck(&result, now)
    if stopMode == nil, mayBegin, result.rollback == nil { startStepAfterCheck(&result, now) }
    scheduler.finishCheck(hasGranted: result.started != nil || result.rollback != nil, now: now)
    return result
  }

  private mutating func startStepAfterCheck(_ result: inout QuorumCheckResult, _ now: Duration) {
    var stillReady: [Int] = []
    var refused: [Int] = []
    while result.started == nil, let position = readyPositions.popLast() {
      guard let claim = QuorumTracker.Claim(steps[position]) else {
        stillReady.append(position)
        continue
      }
      switch scheduler.decide(claim, at: position, now: now, isIdle: runningCount == 0) {
      case .granted:
        scheduler.grant(claim, to: position)
        markRunning(position)
        result.started = steps[position]
      case .waits(let reason):
        stillReady.append(position)
        if scheduler.updateWaitReason(reason, of: position) {
          result.waiting.append((steps[position], reason))
        }
      case .failed(let reason, let timeout):
        let diagnostic = quorumFailure(for: steps[position], reason, timeout)
        states[position] = .ended(.failed(diagnostic))
        result.failed.append((steps[position], diagnostic))
        refused.append(position)
      }
    }
    readyPositions += stillReady.reversed()
    for position in refused { result.skipped += releaseDependents(from: position) }
  }

  private mutating func markRunning(_ position: Int) {
    states[position] = .running
    runningCount += 1
    scheduler.resetTimeouts()
  }

  private func affectsQuorum(_ position: Int) -> Bool { steps[position].quorumCost != nil }

  /// Records the outcome of a running step or of its rollback.
  ///
  /// - Returns: The steps that are skipped as a result, each with the failed step that caused the skip; nil if the
  ///   step must be rolled back first.
  mutating func end(_ id: StepID, _ outcome: StepOutcome) -> [(step: Step, blame: StepID)]? {
    guard let position = positions[id] else { return [] }
    switch (states[position], outcome) {
    case (.running, .failed(let failure)) where !steps[position].undo.isEmpty:
      states[position] = .awaitingRollback(failure)
      awaitingRollback.append(position)
      scheduler.resetTimeouts()
      scheduler.expediteCheck()
      return nil
    case (.running, _), (.rollingBack, _): return finish(position, outcome)
    case (.waiting, _), (.awaitingRollback, _), (.ended, _): return []
    }
  }

  private mutating func finish(
    _ position: Int, _ outcome: StepOutcome
  ) -> [(step: Step, blame: StepID)] {
    runningCount -= 1
    scheduler.resetTimeouts()
    scheduler.release(position, outcome)
    states[position] = .ended(outcome)
    // Mark the run as stopping, because steps are interrupted only when the run is stopped.
    if outcome == .interrupted { stopMode = stopMode ?? .atOnce }
    return releaseDependents(from: position)
  }

  /// Marks the dependents of a finished step as ready or skipped, and returns all transitively skipped steps.
  private mutating func releaseDependents(from start: Int) -> [(step: Step, blame: StepID)] {
    var skipped: [(step: Step, blame: StepID)] = []
    var queue = [start]
    while let position = queue.popLast() {
      for (dependent, needsSuccess) in dependents[position] {
        pendingDependencyCounts[dependent] -= 1
        guard case .waiting = states[dependent] else { continue }
        if needsSuccess, let blame = blockingStepID(for: position),
          !toleratesDeferral(dependent, position, blame)
        {
          states[dependent] = .ended(.skipped(blame: blame))
          skipped.append((steps[dependent], blame))
          queue.append(dependent)
        } else if pendingDependencyCounts[dependent] == 0 {
          insertReady(dependent)
        }
      }
    }
    return skipped
  }

  /// Returns whether a step may still run after its dependency was deferred, directly or indirectly.
  private func toleratesDeferral(_ dependent: Int, _ dependency: Int, _ blame: StepID) -> Bool {
    guard steps[dependent].toleratesDeferralOf?.contains(steps[dependency].id) == true,
      let origin = positions[blame], case .ended(let outcome) = states[origin]
    else { return false }
    return outcome.deferral(of: steps[origin]) != nil
  }

  /// Returns the failed step that causes this step's dependents to be skipped, if there is one.
  ///
  /// The dependents of an interrupted step are not skipped: the run is stopping, so they never start.
  private func blockingStepID(for position: Int) -> StepID? {
    guard case .ended(let outcome) = states[position] else { return nil }
    switch outcome {
    case .failed: return steps[position].id
    case .skipped(let blame): return blame
    case .done, .interrupted, .notStarted: return nil
    }
  }

  private mutating func insertReady(_ position: Int) {
    if affectsQuorum(position) { scheduler.expediteCheck() }
    var low = 0
    var high = readyPositions.count
    while low < high {
      let middle = (low + high) / 2
      if readyPositions[middle] > position { low = middle + 1 } else { high = middle }
    }
    readyPositions.insert(position, at: low)
  }

  private func quorumFailure(for step: Step, _ reason: String, _ timeout: Int?) -> Diagnostic {
    Diagnostic(
      "step \"\(step.title)\" was not started: it could cost etcd its quorum"
        + (timeout.map { " (waited \($0) s)" } ?? ""),
      reason: reason, remedy: scheduler.remedy,
      at: .resource(step.id.address))
  }
}

// MARK: - Rollback

extension GraphWalk {
  /// Starts the rollbacks that need no quorum check, and requests a check for the remaining rollbacks.
  private mutating func startRollbacks(_ batch: inout Batch, _ now: Duration) {
    for position in awaitingRollback {
      if let claim = QuorumTracker.Claim(steps[position]) {
        switch scheduler.request(for: claim, at: position, now: now) {
        case .proceed: break
        case .startCheck:
          batch.needsQuorumCheck = true
          continue
        case .waits, .waitForCheck: continue
        }
      }
      if let rollback = beginRollback(position) { batch.rollbacks.append(rollback) }
    }
  }

  private mutating func startRollbackAfterCheck(_ result: inout QuorumCheckResult, _ now: Duration)
  {
    let isIdle = runningCount == awaitingRollback.count
    for position in awaitingRollback where result.rollback == nil {
      guard let claim = QuorumTracker.Claim(steps[position]) else { continue }
      switch scheduler.decide(claim, at: position, now: now, isIdle: isIdle) {
      case .granted: result.rollback = beginRollback(position)
      case .waits(let reason):
        guard scheduler.updateWaitReason(reason, of: position) else { continue }
        result.waiting.append(
          (steps[position], "the step failed, and its rollback is on hold: \(reason)"))
      case .failed(let reason, _):
        let remedy = scheduler.remedy
        abandonRollback(position, &result) { failure, _ in
          failure.notRolledBack(lackingQuorum: reason, remedy: remedy)
        }
      }
    }
  }

  private mutating func beginRollback(_ position: Int) -> (step: Step, failure: Diagnostic)? {
    guard case .awaitingRollback(let failure) = states[position] else { return nil }
    awaitingRollback.removeAll { $0 == position }
    states[position] = .rollingBack(failure)
    return (steps[position], failure)
  }

  /// Cancels all pending rollbacks after an immediate stop, and marks their steps as failed.
  mutating func abandonRollbacks() -> QuorumCheckResult {
    var result = QuorumCheckResult()
    for position in awaitingRollback {
      abandonRollback(position, &result) { failure, step in
        failure.notRolledBack(
          step.undo, "the step was not rolled back because the run was stopped", on: step.host)
      }
    }
    return result
  }

  private mutating func abandonRollback(
    _ position: Int, _ result: inout QuorumCheckResult,
    describedBy describe: (Diagnostic, Step) -> Diagnostic
  ) {
    guard case .awaitingRollback(let failure) = states[position] else { return }
    awaitingRollback.removeAll { $0 == position }
    let diagnostic = describe(failure, steps[position])
    result.failed.append((steps[position], diagnostic))
    result.skipped += finish(position, .failed(diagnostic))
  }
}
