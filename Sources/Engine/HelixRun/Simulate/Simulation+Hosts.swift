import HelixModel
import HelixPlan

// MARK: - Step effects

extension Simulation {
  /// Schedules the effects and the result of a step that starts now.
  mutating func simulateStep(_ position: Int) {
    let step = setup.graph.steps[position]
    let effect = setup.effects[position]
    if let host = step.host, lostHosts.contains(host) {
      return scheduleStepEnd(position, .unknown, after: random.number(5000...30_000))
    }
    let duration = random.number(effect == .none ? 500...60_000 : 10_000...240_000)
    switch stepFaults[position] {
    case .fail: simulateFailure(position, effect, duration, isBroken: false)
    case .broken: simulateFailure(position, effect, duration, isBroken: true)
    case .badChange: rollBack(position, effect, duration)
    case .disconnect: simulateDisconnection(position, duration)
    default:
      scheduleEffects(position, duration)
      scheduleStepEnd(position, .done, after: duration)
    }
  }

  private mutating func scheduleStepEnd(
    _ position: Int, _ end: EventQueue.StepResult, after duration: Int
  ) {
    runningSteps[position] = queue.add(
      .ends(position, number: queue.addedEventCount + 1, end), at: now + duration)
  }

  /// Schedules the effects of a successful step.
  private mutating func scheduleEffects(_ position: Int, _ duration: Int) {
    switch setup.effects[position] {
    case .none: break
    case .starts(let server): schedule(.starts(server), after: random.number(0...duration))
    case .stops(let server):
      let stop = random.number(0...duration / 2)
      schedule(.stops(server, byRun: true), after: stop)
      schedule(.starts(server), after: random.number(stop...duration))
    case .adds(let server):
      schedule(.joinsAsLearner(server), after: duration / 5)
      schedule(.becomesVoter(server), after: random.number(duration / 4...duration))
    case .removes(let server):
      let stop = random.number(0...duration / 2)
      schedule(.stops(server, byRun: true), after: stop)
      schedule(.leaves(server), after: random.number(stop...duration))
    }
  }

  /// Schedules the effects of a failing step; if `isBroken` is true, the step's server stays down.
  private mutating func simulateFailure(
    _ position: Int, _ effect: SimulationSetup.Effect, _ duration: Int, isBroken: Bool
  ) {
    let end = random.number(0...duration)
    switch effect {
    case .none: break
    case .starts(let server):
      if !isBroken, random.once(in: 2) { schedule(.starts(server), after: end) }
    case .stops(let server):
      // A queued restart can stop the member shortly after the step has failed.
      if !isBroken, random.once(in: 3) { break }
      let stop = random.number(0...end + 8000)
      schedule(.stops(server, byRun: true), after: stop)
      if !isBroken { schedule(.starts(server), after: stop + random.number(0...60_000)) }
    case .adds(let server):
      if random.once(in: 2) { schedule(.joinsAsLearner(server), after: random.number(0...end)) }
      if random.once(in: 2) {
        schedule(.becomesVoter(server), after: end + random.number(0...30_000))
      }
      if isBroken { schedule(.stops(server, byRun: true), after: end + 30_000) }
    case .removes(let server):
      if random.once(in: 2) { schedule(.stops(server, byRun: true), after: random.number(0...end)) }
      if random.once(in: 2) { schedule(.leaves(server), after: end) }
    }
    scheduleStepEnd(position, .failed, after: end)
  }

  /// Simulates a restart that rolls itself back within the same step.
  private mutating func rollBack(_ position: Int, _ effect: SimulationSetup.Effect, _ duration: Int)
  {
    if case .stops(let server) = effect {
      let stop = random.number(0...duration / 4)
      schedule(.stops(server, byRun: true), after: stop)
      schedule(.starts(server), after: random.number(stop...duration))
    }
    trace("the change fails its health check and is rolled back")
    scheduleStepEnd(position, .failed, after: duration)
  }

  /// Simulates a rollback, which stops the member again; the step stays failed whatever the result.
  mutating func simulateRollback(_ position: Int) {
    let duration = random.number(1000...120_000)
    if case .stops(let server) = setup.effects[position], !isLost(server) {
      let stop = random.number(0...duration)
      schedule(.stops(server, byRun: true), after: stop)
      if !random.once(in: 4) { schedule(.starts(server), after: random.number(stop...duration)) }
    }
    scheduleStepEnd(position, failures[position] ?? .failed, after: duration)
  }

  /// Simulates a lost connection: the run either reconnects and gets the result, or gives up while the step continues.
  private mutating func simulateDisconnection(_ position: Int, _ duration: Int) {
    if random.once(in: 2) {
      scheduleEffects(position, duration)
      scheduleStepEnd(position, .done, after: duration + random.number(0...120_000))
    } else {
      scheduleEffects(position, duration * 4)
      scheduleStepEnd(position, .unknown, after: random.number(0...duration))
    }
    trace("the connection is lost during the step")
  }

  private mutating func schedule(_ event: EventQueue.HostEvent, after delay: Int) {
    queue.add(.host(event), at: now + delay)
  }
}

// MARK: - Host events

extension Simulation {
  mutating func handle(_ event: EventQueue.HostEvent) {
    switch event {
    case .stops(let server, let byRun):
      guard cluster.servers.indices.contains(server), cluster.servers[server].isUp else { return }
      cluster.stop(server, byRun: byRun, at: now, election: random.number(500...3000))
      trace("etcd on \(hostName(of: server)) is down: \(voterSummary)")
      if byRun, cluster.servers[server].isVoter { checkStoppedVoters(server) }
    case .starts(let server):
      guard !isLost(server), !cluster.servers[server].isUp else { return }
      cluster.start(server, at: now)
      trace("etcd on \(hostName(of: server)) is up again: \(voterSummary)")
    case .joinsAsLearner(let server):
      guard !isLost(server) else { return }
      cluster.addLearner(server)
    case .becomesVoter(let server):
      guard !isLost(server), !cluster.servers[server].isVoter,
        cluster.runningVoterCount >= cluster.majority
          || cluster.voterCount == 0
      else { return }
      cluster.promoteToVoter(server)
      trace("\(hostName(of: server)) becomes a voting member: \(voterSummary)")
    case .leaves(let server):
      guard cluster.servers[server].isVoter, cluster.runningVoterCount >= cluster.majority else {
        return
      }
      cluster.removeMember(server)
      trace("\(hostName(of: server)) is removed from etcd: \(voterSummary)")
    case .unreachable(let server, let isUnreachable):
      if isUnreachable || !isLost(server) { cluster.setUnreachable(server, isUnreachable) }
    }
  }

  private func hostName(of server: Int) -> String { cluster.servers[server].identity.host.rawValue }
  private var voterSummary: String {
    "\(cluster.runningVoterCount) of \(cluster.voterCount) voting members up"
  }
  private func isLost(_ server: Int) -> Bool {
    lostHosts.contains(cluster.servers[server].identity.host)
  }

  /// Injects an external fault, such as a reboot or a lost host.
  mutating func inject(_ fault: SimulatedFault) {
    let server = cluster.servers.firstIndex { $0.identity.host == fault.host }
    switch fault.kind {
    case .fail, .badChange, .broken, .disconnect: break
    case .lost:
      guard let host = fault.host, lostHosts.insert(host).inserted else { return }
      trace("\(host) is permanently lost")
      failHost(host, server)
    case .reboot:
      guard let host = fault.host, !lostHosts.contains(host) else { return }
      trace("\(host) reboots unexpectedly")
      failHost(host, server)
      let back = random.number(60_000...180_000)
      if let server {
        schedule(.unreachable(server, false), after: back)
        schedule(.starts(server), after: back)
      }
    case .voterDies:
      guard let server else { return }
      trace("etcd on \(hostName(of: server)) crashes")
      handle(.stops(server, byRun: false))
      if random.once(in: 2) { schedule(.starts(server), after: random.number(10_000...300_000)) }
    case .ctrlC:
      guard walk.stop(.afterRunning) else { return }
      isStopping = true
      trace("the operator presses Ctrl-C: running steps are allowed to finish")
      if random.once(in: 2) {
        queue.add(.immediateStopRequested, at: now + random.number(0...60_000))
      }
    }
  }

  private mutating func failHost(_ host: HostName, _ server: Int?) {
    if let server {
      handle(.stops(server, byRun: false))
      cluster.failHost(server)
      cluster.setUnreachable(server, true)
    }
    for position in runningSteps.keys.sorted() where setup.graph.steps[position].host == host {
      scheduleStepEnd(position, .unknown, after: random.number(1000...60_000))
    }
  }
}

// MARK: - Fault scheduling

extension Simulation {
  mutating func scheduleFaults(_ faults: [SimulatedFault]) {
    for var fault in faults {
      let position = fault.step.flatMap { setup.positions[$0] }
      if let position {
        fault.host = fault.host ?? setup.graph.steps[position].host
        switch fault.kind {
        case .fail, .badChange, .broken, .disconnect: stepFaults[position] = fault.kind
        default: concurrentFaults[position, default: []].append(fault)
        }
      } else {
        queue.add(.fault(fault), at: random.number(0...60_000))
      }
    }
  }

  mutating func scheduleRandomFaults() {
    for position in setup.graph.steps.indices where random.once(in: 10) {
      let kinds: [SimulatedFault.Kind] = [.fail, .broken, .disconnect, .badChange]
      stepFaults[position] = kinds[random.number(0...3)]
    }
    let hosts =
      cluster.servers.map(\.identity.host) + setup.graph.steps.prefix(1).compactMap(\.host)
    guard !hosts.isEmpty else { return }
    for _ in 0..<max(0, random.number(0...5) - 2) {
      let kinds: [SimulatedFault.Kind] = [.lost, .reboot, .voterDies, .voterDies, .ctrlC]
      let fault = SimulatedFault(
        kinds[random.number(0...4)], host: hosts[random.number(0...hosts.count - 1)])
      queue.add(.fault(fault), at: random.number(0...600_000))
    }
  }
}
