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
    package let outcomes: [(step: Step, outcome: StepOutcome)]
    package let milliseconds: Int
    /// The number of running and total voting members at the worst point of the run; nil if there are no members.
    package let fewestVoters: (up: Int, of: Int)?
    /// Violated safety rules; empty when there are none.
    package let violations: [String]
    /// The trace; empty unless `isTracing` was set.
    package let trace: [Line]
  }

  let setup: SimulationSetup
  let parallelism: Int
  var random: SplitMix64
  var walk: GraphWalk
  var cluster: SimulatedCluster
  var queue = EventQueue()
  var now = 0
  /// The fault injected into each step, by position in the graph.
  var stepFaults: [Int: SimulatedFault.Kind] = [:]
  /// The external faults that occur while each step runs.
  var concurrentFaults: [Int: [SimulatedFault]] = [:]
  var lostHosts: Set<HostName> = []
  /// The sequence number of each running step's end event, by step position.
  var runningSteps: [Int: Int] = [:]
  /// The failures of the steps whose rollback is pending or running.
  var failures: [Int: EventQueue.StepResult] = [:]
  var states: [SimulationChecks.State]
  var checks = SimulationChecks()
  var isStopping = false
  private var timerDeadline = -1
  /// The trace buffer, which is a class so that tracing does not mutate the simulation.
  private let traceBuffer: TraceBuffer?

  /// Creates a simulation with the given faults, or with random faults if `faults` is nil.
  package init(
    _ setup: SimulationSetup, parallelism: Int, seed: UInt64, faults: [SimulatedFault]? = nil,
    isTracing: Bool = false
  ) {
    self.setup = setup
    self.parallelism = max(1, parallelism)
    traceBuffer = isTracing ? TraceBuffer() : nil
    random = SplitMix64(seed: seed)
    walk = GraphWalk(setup.graph, quorum: setup.quorum)
    cluster = SimulatedCluster(setup)
    states = setup.graph.steps.map { _ in .waiting }
    if let faults { scheduleFaults(faults) } else { scheduleRandomFaults() }
  }

  /// Runs the simulation to completion.
  package mutating func run() -> Result {
    while checks.violations.isEmpty {
      beginSteps()
      if walk.isFinished { break }
      guard let (time, event) = queue.next(), queue.addedEventCount < SimulationChecks.maxEvents
      else {
        checks.recordViolation("the run is stuck and never finishes")
        break
      }
      now = time
      handle(event)
    }
    // Process the remaining host events, because a step's effects can outlast the run.
    while checks.violations.isEmpty, let (time, event) = queue.next() {
      now = time
      if case .host(let event) = event { handle(event) }
    }
    checkOutcomes()
    return Result(
      outcomes: walk.outcomes, milliseconds: now, fewestVoters: cluster.fewestVoters,
      violations: checks.violations, trace: traceBuffer?.lines ?? [])
  }

  func trace(_ text: @autoclosure () -> String) {
    if let traceBuffer { traceBuffer.lines.append(Line(milliseconds: now, text: text())) }
  }

  private final class TraceBuffer { var lines: [Line] = [] }
}

// MARK: - Scheduling

extension Simulation {
  private var time: Duration { .milliseconds(now) }

  private mutating func beginSteps() {
    let batch = walk.begin(atMost: parallelism, now: time)
    for (step, reason) in batch.waiting { trace("\(step.title) is waiting: \(reason)") }
    for (step, _) in batch.rollbacks { beginRollback(step, checkedAt: now) }
    for step in batch.started { beginStep(step, checkedAt: now) }
    if batch.needsQuorumCheck { startQuorumCheck() }
    guard let next = walk.nextCheckTime(after: time) else { return }
    let wake = Int(next.inMilliseconds)
    guard timerDeadline <= now || wake < timerDeadline else { return }
    timerDeadline = wake
    queue.add(.wake, at: wake)
  }

  /// Samples the etcd status now and delivers it after a random delay.
  private mutating func startQuorumCheck() {
    let delay = random.number(100...(cluster.hasUnreachableServer ? 10_000 : 3000))
    queue.add(.quorumChecked(cluster.etcdStatuses(at: now), since: now), at: now + delay)
  }

  private mutating func handle(_ event: EventQueue.Event) {
    switch event {
    case .wake: break
    case .quorumChecked(let answers, let since): finishQuorumCheck(answers, since)
    case .ends(let position, let number, let end):
      if runningSteps[position] == number { endStep(position, end) }
    case .host(let event): handle(event)
    case .fault(let fault): inject(fault)
    case .immediateStopRequested:
      guard walk.stop(.atOnce) else { return }
      trace("the operator presses Ctrl-C again: running steps are interrupted")
      handle(walk.abandonRollbacks())
      for position in runningSteps.keys.sorted() {
        endStep(position, failures[position] ?? .interrupted)
      }
    }
  }

  private mutating func finishQuorumCheck(_ answers: [HostName: EtcdStatus], _ since: Int) {
    let result = walk.applyQuorumCheck(answers, now: time)
    handle(result)
    if let (step, _) = result.rollback { beginRollback(step, checkedAt: since) }
    if let step = result.started { beginStep(step, checkedAt: since) }
  }

  private mutating func handle(_ result: GraphWalk.QuorumCheckResult) {
    for (step, reason) in result.waiting { trace("\(step.title) is waiting: \(reason)") }
    for (step, diagnostic) in result.failed {
      trace("\(step.title) is abandoned: \(diagnostic.reason ?? diagnostic.summary)")
      setState(step.id, .failed)
    }
    recordSkipped(result.skipped)
  }

  private mutating func beginStep(_ step: Step, checkedAt checkTime: Int) {
    guard let position = setup.positions[step.id] else { return }
    trace("\(step.title) starts")
    checkStepStart(position, checkedAt: checkTime)
    states[position] = .running
    simulateStep(position)
    for fault in concurrentFaults.removeValue(forKey: position) ?? [] {
      queue.add(.fault(fault), at: now + random.number(0...5000))
    }
  }

  private mutating func beginRollback(_ step: Step, checkedAt checkTime: Int) {
    guard let position = setup.positions[step.id] else { return }
    trace("\(step.title) is being rolled back")
    checkRollbackStart(position, checkedAt: checkTime)
    simulateRollback(position)
  }

  private mutating func endStep(_ position: Int, _ end: EventQueue.StepResult) {
    runningSteps[position] = nil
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
    case .unknown:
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
    setState(step.id, end == .done ? .done : end == .interrupted ? .interrupted : .failed)
    recordSkipped(skipped)
  }

  private mutating func recordSkipped(_ skipped: [(step: Step, blame: StepID)]) {
    for (step, blame) in skipped {
      trace("\(step.title) is skipped because \(blame) failed")
      setState(step.id, .skipped)
      checkSkipCause(step.id, blame)
    }
  }

  private mutating func setState(_ id: StepID, _ state: SimulationChecks.State) {
    guard let position = setup.positions[id] else { return }
    states[position] = state
    failures[position] = nil
  }
}
