import HelixModel
import HelixPlan

/// The scheduling state of a step graph: which steps are ready, running or finished.
///
/// This type only makes decisions; `Executor` and `Simulation` act on them. Ready steps start in plan order.
/// A step that affects etcd quorum starts only after its own quorum check; if the plan has no quorum check, such
/// steps run one at a time. A rollback may stop the etcd member again much later, so it needs a new quorum check.
struct GraphWalk {
  /// The way in which a run stops early.
  enum Stopping {
    case afterRunning, atOnce
  }

  enum State {
    case waiting
    case running
    /// The step failed, and its rollback is pending, possibly waiting for a quorum check.
    case toUndo(Diagnostic)
    /// The step failed with this diagnostic, and is being rolled back.
    case undoing(Diagnostic)
    case ended(StepOutcome)
  }

  let steps: [Step]
  private(set) var states: [State]
  private var positions: [StepID: Int] = [:]
  /// The dependents of each step, and whether they require the step to succeed.
  private var dependents: [[(position: Int, needsSuccess: Bool)]]
  /// The number of unfinished dependencies of each step.
  private var pendings: [Int]
  /// The sorted positions of the steps whose dependencies have finished.
  private var ready: [Int] = []
  /// The positions of the steps that await rollback, in order of failure.
  private var toUndo: [Int] = []
  private(set) var stopping: Stopping?
  private(set) var runningCount = 0
  private var votes: QuorumScheduler

  init(_ graph: StepGraph, quorum: QuorumCheck? = nil) {
    steps = graph.steps
    votes = QuorumScheduler(quorum)
    states = steps.map { _ in .waiting }
    dependents = steps.map { _ in [] }
    pendings = steps.map { _ in 0 }
    for (position, step) in steps.enumerated() { positions[step.id] = position }
    for (position, step) in steps.enumerated() {
      add(step.after, to: position, needsSuccess: true)
      add(step.follows, to: position, needsSuccess: false)
    }
    ready = steps.indices.filter { pendings[$0] == 0 }
  }

  private mutating func add(_ waits: [StepID], to position: Int, needsSuccess: Bool) {
    for dependency in waits.compactMap({ positions[$0] }) {
      dependents[dependency].append((position, needsSuccess))
      pendings[position] += 1
    }
  }
}

extension GraphWalk {
  /// The running steps in plan order, including those with a pending or running rollback.
  var running: [StepID] {
    steps.indices.filter { position in
      switch states[position] {
      case .running, .toUndo, .undoing: true
      case .waiting, .ended: false
      }
    }.map { steps[$0].id }
  }

  /// The outcome of every step; `notBegun` for a step that did not start.
  var outcomes: [(step: Step, outcome: StepOutcome)] {
    zip(steps, states).map { step, state in
      switch state {
      case .ended(let outcome): (step, outcome)
      case .toUndo(let diagnostic), .undoing(let diagnostic): (step, .failed(diagnostic))
      case .waiting, .running: (step, .notBegun)
      }
    }
  }

  /// Prevents further steps from starting.
  ///
  /// - Returns: Whether the stop mode changed.
  mutating func stop(_ how: Stopping) -> Bool {
    guard stopping == nil || (stopping == .afterRunning && how == .atOnce) else { return false }
    stopping = how
    return true
  }

  /// Whether no step is running and no further step will start.
  var isOver: Bool {
    runningCount == 0 && (stopping != nil || (ready.isEmpty && !votes.isCounting))
  }

  /// Returns the time of the next quorum check; nil if it is already due or no step is waiting for it.
  func nextCount(after now: Duration) -> Duration? {
    guard votes.nextCount > now else { return nil }
    let isAwaited =
      toUndo.contains(where: spends) || stopping == nil && ready.contains(where: spends)
    return isAwaited ? votes.nextCount : nil
  }

  /// The actions that the caller must take now.
  struct Batch {
    /// The steps to start, which are already marked as running.
    var begun: [Step] = []
    /// The steps to roll back, with their failures.
    var undone: [(step: Step, failure: Diagnostic)] = []
    /// Whether the caller must run a quorum check and pass the result to `applyQuorumCheck`.
    var countsVotes = false
    /// The steps that are waiting for quorum for a reason not yet reported.
    var waiting: [(step: Step, reason: String)] = []
  }

  /// Starts ready steps up to the parallelism limit; after a stop request, starts only rollbacks.
  ///
  /// A running quorum check occupies one slot, so that the step it admits can start immediately. A step that is
  /// waiting between two checks occupies no slot.
  mutating func begin(atMost parallelism: Int, now: Duration = .zero) -> Batch {
    var turn = Batch()
    beginToUndo(&turn, now)
    guard stopping == nil else { return turn }
    var left: [Int] = []
    var rest = ready[...]
    while runningCount + (votes.isCounting ? 1 : 0) < parallelism, let position = rest.popFirst() {
      guard let claim = QuorumTracker.Claim(steps[position]) else {
        run(position)
        turn.begun.append(steps[position])
        continue
      }
      switch votes.ask(for: claim, at: position, now: now) {
      case .goesAhead:
        votes.grant(claim, to: position)
        run(position)
        turn.begun.append(steps[position])
        continue
      case .counts: turn.countsVotes = true
      case .waits(let blame):
        let reason = "\"\(steps[blame].title)\" must finish first"
        if votes.isNews(reason, of: position) { turn.waiting.append((steps[position], reason)) }
      case .waitsForCount: break
      }
      left.append(position)
    }
    ready = left + rest
    return turn
  }

  /// The scheduling decisions that follow from a quorum check.
  struct Tally {
    /// The step to start, which is already marked as running.
    var begun: Step?
    /// The step to roll back, with its failure.
    var undone: (step: Step, failure: Diagnostic)?
    var waiting: [(step: Step, reason: String)] = []
    /// The steps that failed while waiting for quorum; their dependents are in `skipped`.
    var failed: [(step: Step, diagnostic: Diagnostic)] = []
    var skipped: [(step: Step, blame: StepID)] = []
  }

  /// Applies the result of a quorum check; starts at most one step or rollback, because each needs its own check.
  mutating func take(
    _ answers: [HostName: EtcdStatus], now: Duration, mayBegin: Bool = true
  ) -> Tally {
    votes.take(answers, at: now)
    var tally = Tally()
    undoByVotes(&tally, now)
    if stopping == nil, mayBegin, tally.undone == nil { beginByVotes(&tally, now) }
    votes.pause(hasGranted: tally.begun != nil || tally.undone != nil, now: now)
    return tally
  }

  private mutating func beginByVotes(_ tally: inout Tally, _ now: Duration) {
    var left: [Int] = []
    var refused: [Int] = []
    var rest = ready[...]
    while tally.begun == nil, let position = rest.popFirst() {
      guard let claim = QuorumTracker.Claim(steps[position]) else {
        left.append(position)
        continue
      }
      switch votes.decide(claim, at: position, now: now, isIdle: runningCount == 0) {
      case .granted:
        votes.grant(claim, to: position)
        run(position)
        tally.begun = steps[position]
      case .waits(let reason):
        left.append(position)
        if votes.isNews(reason, of: position) { tally.waiting.append((steps[position], reason)) }
      case .failed(let reason, let patience):
        let diagnostic = noVote(for: steps[position], reason, patience)
        states[position] = .ended(.failed(diagnostic))
        tally.failed.append((steps[position], diagnostic))
        refused.append(position)
      }
    }
    ready = left + rest
    for position in refused { tally.skipped += release(from: position) }
  }

  private mutating func run(_ position: Int) {
    states[position] = .running
    runningCount += 1
    votes.startOver()
  }

  private func spends(_ position: Int) -> Bool { steps[position].spends != nil }

  /// Records the outcome of a running step or of its rollback.
  ///
  /// - Returns: The steps that are skipped as a result, each with the failed step that caused the skip; nil if the
  ///   step must be rolled back first.
  mutating func end(_ id: StepID, _ outcome: StepOutcome) -> [(step: Step, blame: StepID)]? {
    guard let position = positions[id] else { return [] }
    switch (states[position], outcome) {
    case (.running, .failed(let failure)) where !steps[position].undo.isEmpty:
      states[position] = .toUndo(failure)
      toUndo.append(position)
      votes.startOver()
      votes.hurry()
      return nil
    case (.running, _), (.undoing, _): return settle(position, outcome)
    case (.waiting, _), (.toUndo, _), (.ended, _): return []
    }
  }

  private mutating func settle(
    _ position: Int, _ outcome: StepOutcome
  ) -> [(step: Step, blame: StepID)] {
    runningCount -= 1
    votes.startOver()
    votes.release(position, outcome)
    states[position] = .ended(outcome)
    // Only a run that is being stopped interrupts its steps.
    if outcome == .interrupted { stopping = stopping ?? .atOnce }
    return release(from: position)
  }

  /// Marks the dependents of a finished step as ready or skipped, and returns all transitively skipped steps.
  private mutating func release(from start: Int) -> [(step: Step, blame: StepID)] {
    var skipped: [(step: Step, blame: StepID)] = []
    var queue = [start]
    while let position = queue.popLast() {
      for (dependent, needsSuccess) in dependents[position] {
        pendings[dependent] -= 1
        guard case .waiting = states[dependent] else { continue }
        if needsSuccess, let blame = blame(for: position), !tolerates(dependent, position, blame) {
          states[dependent] = .ended(.skipped(blame: blame))
          skipped.append((steps[dependent], blame))
          queue.append(dependent)
        } else if pendings[dependent] == 0 {
          insertReady(dependent)
        }
      }
    }
    return skipped
  }

  /// Returns whether a step can run although a deferral has kept its dependency from succeeding.
  private func tolerates(_ dependent: Int, _ dependency: Int, _ blame: StepID) -> Bool {
    guard steps[dependent].toleratesDeferralOf?.contains(steps[dependency].id) == true,
      let origin = positions[blame], case .ended(let outcome) = states[origin]
    else { return false }
    return outcome.deferral(of: steps[origin]) != nil
  }

  /// Returns the failed step that causes this step's dependents to be skipped, if there is one.
  ///
  /// The dependents of an interrupted step are not skipped: the run is stopping, so they never start.
  private func blame(for position: Int) -> StepID? {
    guard case .ended(let outcome) = states[position] else { return nil }
    switch outcome {
    case .failed: return steps[position].id
    case .skipped(let blame): return blame
    case .done, .interrupted, .notBegun: return nil
    }
  }

  private mutating func insertReady(_ position: Int) {
    if spends(position) { votes.hurry() }
    var low = 0
    var high = ready.count
    while low < high {
      let middle = (low + high) / 2
      if ready[middle] < position { low = middle + 1 } else { high = middle }
    }
    ready.insert(position, at: low)
  }

  private func noVote(for step: Step, _ reason: String, _ patience: Int?) -> Diagnostic {
    Diagnostic(
      "step \"\(step.title)\" was not started: it could cost etcd its quorum"
        + (patience.map { " (waited \($0) s)" } ?? ""),
      reason: reason, remedy: votes.remedy,
      at: .resource(step.id.address))
  }
}

// MARK: - Rollback

extension GraphWalk {
  /// Starts the rollbacks that need no quorum check, and requests a check for the others.
  private mutating func beginToUndo(_ turn: inout Batch, _ now: Duration) {
    for position in toUndo {
      if let claim = QuorumTracker.Claim(steps[position]) {
        switch votes.ask(for: claim, at: position, now: now) {
        case .goesAhead: break
        case .counts:
          turn.countsVotes = true
          continue
        case .waits, .waitsForCount: continue
        }
      }
      if let begun = undo(position) { turn.undone.append(begun) }
    }
  }

  private mutating func undoByVotes(_ tally: inout Tally, _ now: Duration) {
    let isIdle = runningCount == toUndo.count
    for position in toUndo where tally.undone == nil {
      guard let claim = QuorumTracker.Claim(steps[position]) else { continue }
      switch votes.decide(claim, at: position, now: now, isIdle: isIdle) {
      case .granted: tally.undone = undo(position)
      case .waits(let reason):
        guard votes.isNews(reason, of: position) else { continue }
        tally.waiting.append(
          (steps[position], "the step failed, and its rollback is on hold: \(reason)"))
      case .failed(let reason, _):
        let remedy = votes.remedy
        leave(position, &tally) { failure, _ in
          failure.notUndone(lackingQuorum: reason, remedy: remedy)
        }
      }
    }
  }

  private mutating func undo(_ position: Int) -> (step: Step, failure: Diagnostic)? {
    guard case .toUndo(let failure) = states[position] else { return nil }
    toUndo.removeAll { $0 == position }
    states[position] = .undoing(failure)
    return (steps[position], failure)
  }

  /// Marks all steps that await rollback as failed without rolling them back, for an immediate stop.
  mutating func leaveUndone() -> Tally {
    var tally = Tally()
    for position in toUndo {
      leave(position, &tally) { failure, step in
        failure.notUndone(
          step.undo, "the step was not rolled back because the run was stopped", on: step.host)
      }
    }
    return tally
  }

  private mutating func leave(
    _ position: Int, _ tally: inout Tally, describedBy describe: (Diagnostic, Step) -> Diagnostic
  ) {
    guard case .toUndo(let failure) = states[position] else { return }
    toUndo.removeAll { $0 == position }
    let diagnostic = describe(failure, steps[position])
    tally.failed.append((steps[position], diagnostic))
    tally.skipped += settle(position, .failed(diagnostic))
  }
}
