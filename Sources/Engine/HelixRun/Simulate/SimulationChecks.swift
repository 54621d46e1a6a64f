import HelixModel
import HelixPlan

/// The safety rules of every run, and their violations.
struct SimulationChecks {
  enum State {
    case waiting, running, done, failed, skipped, interrupted
  }

  /// The event count at which a run is considered stuck; far more than any plan needs.
  static let maxEvents = 2_000_000

  private(set) var violations: [String] = []
  /// The failed step behind each skip that has passed its check, by position.
  var skipCauses: [Int: Int] = [:]

  mutating func recordViolation(_ text: String) { violations.append(text) }
}

extension Simulation {
  /// Checks that a step starts only once, after its dependencies, within the parallelism limit, and preserves quorum.
  mutating func checkStepStart(_ position: Int, checkedAt checkTime: Int) {
    let step = setup.graph.steps[position]
    guard case .waiting = states[position] else {
      return checks.recordViolation("\(step.id) started twice")
    }
    for other in setup.after[position] {
      guard case .done = states[other] else {
        return checks.recordViolation(
          "\(step.id) started before \(setup.graph.steps[other].id) succeeded")
      }
    }
    for other in setup.follows[position] {
      switch states[other] {
      case .waiting, .running:
        return checks.recordViolation(
          "\(step.id) started before \(setup.graph.steps[other].id) finished")
      case .done, .failed, .skipped, .interrupted: break
      }
    }
    if runningSteps.count >= parallelism {
      checks.recordViolation("more than \(parallelism) steps are running at once")
    }
    if isStopping {
      checks.recordViolation("\(step.id) started after the operator interrupted the run")
    }
    if step.quorumCost != nil { checkQuorum(position, checkedAt: checkTime) }
  }

  /// Checks that a rollback starts only once and preserves quorum.
  mutating func checkRollbackStart(_ position: Int, checkedAt checkTime: Int) {
    let step = setup.graph.steps[position]
    guard failures[position] != nil, runningSteps[position] == nil else {
      return checks.recordViolation("\(step.id) was rolled back although no rollback was pending")
    }
    if step.quorumCost != nil { checkQuorum(position, checkedAt: checkTime) }
  }

  /// Checks that an existing quorum survives even if all running steps stop their members.
  ///
  /// The scheduler cannot know about changes since its quorum check. This method therefore ignores crashes and quorum
  /// recoveries that happened after the check.
  private mutating func checkQuorum(_ position: Int, checkedAt checkTime: Int) {
    let step = setup.graph.steps[position]
    var claimed: Set<Int> = []
    for other in Set(runningSteps.keys).union(failures.keys) where other != position {
      switch setup.effects[other] {
      case .none, .starts: break
      case .stops(let server): claimed.insert(server)
      case .adds, .removes:
        return checks.recordViolation("\(step.id) started during an etcd membership change")
      }
    }
    let isUp = { (server: SimulatedCluster.Server) in
      server.isVoter && (server.isUp || server.crashedAt >= checkTime)
    }
    let own: Int
    switch setup.effects[position] {
    case .none, .starts: return
    case .stops(let server): own = server
    case .adds(let server), .removes(let server):
      own = server
      guard claimed.isEmpty else {
        return checks.recordViolation(
          "\(step.id) changes etcd membership while other steps are stopping members")
      }
      if case .adds = setup.effects[position] { return }
    }
    let servers = cluster.servers
    guard isUp(servers[own]) else { return }
    let counted = servers.count {
      isUp($0) && ($0.startedAt < checkTime || $0.crashedAt >= checkTime)
    }
    guard cluster.voterCount > 0, counted >= cluster.majority else { return }
    let others = servers.indices.filter { $0 != own && isUp(servers[$0]) }
    let safe = others.filter { !claimed.contains($0) && queue.pendingStops[$0, default: 0] == 0 }
    let isEnough =
      cluster.voterCount > 2 ? safe.count >= cluster.majority : safe.count == others.count
    guard !isEnough else { return }
    checks.recordViolation(
      "\(step.id) started with only \(safe.count) of \(cluster.voterCount) voting members remaining"
    )
  }

  /// Checks that the run has not stopped more members than the cluster tolerates.
  mutating func checkStoppedVoters(_ server: Int) {
    guard cluster.stoppedByRunCount > cluster.maxStoppedVoters else { return }
    checks.recordViolation(
      "the run has stopped \(cluster.stoppedByRunCount) of \(cluster.voterCount) voting members, most"
        + " recently on "
        + cluster.servers[server].identity.host.rawValue)
  }

  /// Checks that the step blamed for a skip has failed and is a dependency of the skipped step.
  mutating func checkSkipCause(_ id: StepID, _ blame: StepID) {
    guard let position = setup.positions[id], let culprit = setup.positions[blame] else { return }
    guard case .failed = states[culprit] else {
      return checks.recordViolation("\(id) was skipped because of \(blame), which did not fail")
    }
    // A skip is reported after the skip that causes it, so the direct dependencies are enough.
    guard
      setup.after[position].contains(where: { $0 == culprit || checks.skipCauses[$0] == culprit })
    else {
      return checks.recordViolation(
        "\(id) was skipped because of \(blame), which it does not depend on")
    }
    checks.skipCauses[position] = culprit
  }

  /// Checks that every step has the expected outcome; only a stopped run may leave steps unstarted.
  mutating func checkOutcomes() {
    guard checks.violations.isEmpty else { return }
    for (position, (step, outcome)) in walk.outcomes.enumerated() {
      let isExpected =
        switch (states[position], outcome) {
        case (.done, .done), (.failed, .failed), (.skipped, .skipped),
          (.interrupted, .interrupted):
          true
        case (.waiting, .notStarted): isStopping
        default: false
        }
      if !isExpected {
        checks.recordViolation("\(step.id) ended with the unexpected outcome \(outcome.name)")
      }
    }
  }
}
