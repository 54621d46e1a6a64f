import HelixModel
package import HelixPlan

/// A run in virtual time: the scheduler and quorum checks of a real run, on simulated hosts.
///
/// The seed determines all randomness, so every run is reproducible. The simulation checks that the run never causes
/// etcd to lose quorum, that it terminates, and that no step runs twice or before its dependencies.
package struct Simulation {
  /// A timestamped line of the trace.
  package struct Line: Hashable, Sendable {
    package let milliseconds: Int
    package let text: String
  }

  /// The result of a simulated run.
  package struct Result: Sendable {
    package let ends: [(step: Step, outcome: StepOutcome)]
    package let milliseconds: Int
    /// The running and total voting members when the most members were down; nil if there are no members.
    package let fewestVoters: (up: Int, of: Int)?
    /// Violated safety rules; empty when there are none.
    package let violations: [String]
    /// The trace; empty unless `isTracing` was set.
    package let story: [Line]
  }

  let setup: SimulationSetup
  let parallelism: Int
  var random: SplitMix64
  var walk: GraphWalk
  var cluster: SimulatedCluster
  var queue = EventQueue()
  var now = 0
  /// The fault injected into each step, by position in the graph.
  var fates: [Int: SimulatedFault.Kind] = [:]
  /// The external faults that occur while each step runs.
  var companions: [Int: [SimulatedFault]] = [:]
  var lostHosts: Set<HostName> = []
  /// Running steps and the number of the event that will end each.
  var running: [Int: Int] = [:]
  /// The failures of the steps whose rollback is pending or running.
  var failures: [Int: EventQueue.End] = [:]
  var states: [SimulationChecks.State]
  var checks = SimulationChecks()
  var isStopping = false
  private var alarm = -1
  /// The trace buffer, which is a class so that tracing does not mutate the simulation.
  private let story: Story?

  /// Creates a simulation with the given faults, or with random faults if `faults` is nil.
  package init(
    _ setup: SimulationSetup, parallelism: Int, seed: UInt64, faults: [SimulatedFault]? = nil,
    isTracing: Bool = false
  ) {
    self.setup = setup
    self.parallelism = max(1, parallelism)
    story = isTracing ? Story() : nil
    random = SplitMix64(seed: seed)
    walk = GraphWalk(setup.graph, quorum: setup.quorum)
    cluster = SimulatedCluster(setup)
    states = setup.graph.steps.map { _ in .waiting }
    if let faults { place(faults) } else { placeRandomFaults() }
  }

  /// Runs the simulation to completion.
  package mutating func run() -> Result {
    while checks.violations.isEmpty {
      beginSteps()
      if walk.isOver { break }
      guard let (time, event) = queue.next(), queue.count < SimulationChecks.mostEvents else {
        checks.violate("the run is stuck and never finishes")
        break
      }
      now = time
      take(event)
    }
    // Effects that steps started on hosts continue after the run.
    while checks.violations.isEmpty, let (time, event) = queue.next() {
      now = time
      if case .host(let event) = event { take(event) }
    }
    checkEnds()
    return Result(
      ends: walk.outcomes, milliseconds: now, fewestVoters: cluster.fewest,
      violations: checks.violations, story: story?.lines ?? [])
  }

  func trace(_ text: @autoclosure () -> String) {
    if let story { story.lines.append(Line(milliseconds: now, text: text())) }
  }

  private final class Story { var lines: [Line] = [] }
}

// MARK: - Scheduling

extension Simulation {
  private var time: Duration { .milliseconds(now) }

  private mutating func beginSteps() {
    let turn = walk.begin(atMost: parallelism, now: time)
    for (step, reason) in turn.waiting { trace("\(step.title) is waiting: \(reason)") }
    for (step, _) in turn.undone { undo(step, countedAt: now) }
    for step in turn.begun { begin(step, countedAt: now) }
    if turn.countsVotes { beginCount() }
    guard let next = walk.nextCount(after: time) else { return }
    let wake = Int(next.inMilliseconds)
    guard alarm <= now || wake < alarm else { return }
    alarm = wake
    queue.add(.wake, at: wake)
  }

  /// Samples the etcd status now and delivers it after a random delay.
  private mutating func beginCount() {
    let delay = random.number(100...(cluster.hasSilent ? 10_000 : 3000))
    queue.add(.counted(cluster.answers(at: now), since: now), at: now + delay)
  }

  private mutating func take(_ event: EventQueue.Event) {
    switch event {
    case .wake: break
    case .counted(let answers, let since): take(answers, since)
    case .ends(let position, let number, let end):
      if running[position] == number { self.end(position, end) }
    case .host(let event): take(event)
    case .fault(let fault): inject(fault)
    case .mustStop:
      guard walk.stop(.atOnce) else { return }
      trace("the operator presses Ctrl-C again: running steps are interrupted")
      take(walk.leaveUndone())
      for position in running.keys.sorted() { end(position, failures[position] ?? .interrupted) }
    }
  }

  private mutating func take(_ answers: [HostName: EtcdStatus], _ since: Int) {
    let tally = walk.take(answers, now: time)
    take(tally)
    if let (step, _) = tally.undone { undo(step, countedAt: since) }
    if let step = tally.begun { begin(step, countedAt: since) }
  }

  private mutating func take(_ tally: GraphWalk.Tally) {
    for (step, reason) in tally.waiting { trace("\(step.title) is waiting: \(reason)") }
    for (step, diagnostic) in tally.failed {
      trace("\(step.title) is abandoned: \(diagnostic.reason ?? diagnostic.summary)")
      note(step.id, .failed)
    }
    skip(tally.skipped)
  }

  private mutating func begin(_ step: Step, countedAt moment: Int) {
    guard let position = setup.positions[step.id] else { return }
    trace("\(step.title) starts")
    checkBegin(position, countedAt: moment)
    states[position] = .running
    play(position)
    for fault in companions.removeValue(forKey: position) ?? [] {
      queue.add(.fault(fault), at: now + random.number(0...5000))
    }
  }

  private mutating func undo(_ step: Step, countedAt moment: Int) {
    guard let position = setup.positions[step.id] else { return }
    trace("\(step.title) is being rolled back")
    checkUndo(position, countedAt: moment)
    playUndo(position)
  }

  private mutating func end(_ position: Int, _ end: EventQueue.End) {
    running[position] = nil
    let step = setup.graph.steps[position]
    let outcome: StepOutcome
    switch end {
    case .done:
      outcome = .done
      trace("\(step.title) is done")
    case .failed:
      outcome = .failed(
        Diagnostic("the step failed", evidence: .init(command: "", status: 1, lastLines: [])))
      trace("\(step.title) fails")
    case .adrift:
      outcome = .failed(Diagnostic("the step's result is unknown"))
      trace("\(step.title) fails: its result is unknown")
    case .interrupted:
      outcome = .interrupted
      trace("\(step.title) is interrupted")
    }
    guard let skipped = walk.end(step.id, outcome) else {
      failures[position] = end
      return
    }
    note(step.id, end == .done ? .done : end == .interrupted ? .interrupted : .failed)
    skip(skipped)
  }

  private mutating func skip(_ skipped: [(step: Step, blame: StepID)]) {
    for (step, blame) in skipped {
      trace("\(step.title) is skipped because \(blame) failed")
      note(step.id, .skipped)
      checkBlame(step.id, blame)
    }
  }

  private mutating func note(_ id: StepID, _ state: SimulationChecks.State) {
    guard let position = setup.positions[id] else { return }
    states[position] = state
    failures[position] = nil
  }
}
