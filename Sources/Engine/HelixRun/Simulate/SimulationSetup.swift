package import HelixModel
package import HelixPlan

/// The input of a simulation: a step graph, the effects of its steps on etcd, and the initial cluster state.
package struct SimulationSetup: Sendable {
  /// The effect of a step on an etcd member.
  enum Effect: Hashable, Sendable {
    case none
    /// Starts a server's member if it is down.
    case starts(Int)
    /// Stops a server's member and starts it again.
    case stops(Int)
    case adds(Int)
    case removes(Int)
  }

  package let graph: StepGraph
  package let quorum: QuorumCheck?
  /// The servers that are voting members before the run.
  let voters: Set<Int>
  let initiallyDown: Set<Int>
  /// The effect of each step, in graph order.
  let effects: [Effect]
  let after: [[Int]]
  let follows: [[Int]]
  let positions: [StepID: Int]

  /// Creates a setup in which all servers start as voting members, except servers that join during the run.
  ///
  /// `additions` lists the steps that add a member. All other membership changes remove a member. Servers in
  /// `downHosts` are voting members that stay down until a step starts them.
  package init(
    _ graph: StepGraph, quorum: QuorumCheck?, additions: Set<StepID>, downHosts: Set<HostName> = []
  ) {
    self.graph = graph
    self.quorum = quorum
    var serverIndices: [HostName: Int] = [:]
    for (number, server) in (quorum?.servers ?? []).enumerated() {
      serverIndices[server.host] = number
    }
    var positions: [StepID: Int] = [:]
    positions.reserveCapacity(graph.steps.count)
    for (position, step) in graph.steps.enumerated() { positions[step.id] = position }
    var voters = Set(0..<serverIndices.count)
    var settled: Set<Int> = []
    effects = graph.steps.map { step in
      guard let claim = QuorumTracker.Claim(step) else {
        return step.healthyVoterOnSuccess.flatMap { serverIndices[$0] }.map(Effect.starts) ?? .none
      }
      guard let server = claim.subject.flatMap({ serverIndices[$0] }) else { return .none }
      guard claim.cost.changesMembers else { return .stops(server) }
      let isAddition = additions.contains(step.id)
      // If a server's first membership change is an addition, it was not a member before the run.
      if settled.insert(server).inserted, isAddition { voters.remove(server) }
      return isAddition ? .adds(server) : .removes(server)
    }
    after = graph.steps.map { $0.after.compactMap { positions[$0] } }
    follows = graph.steps.map { $0.follows.compactMap { positions[$0] } }
    self.positions = positions
    self.voters = voters
    initiallyDown = Set(downHosts.compactMap { serverIndices[$0] })
  }
}

extension SimulationSetup {
  /// Creates the setup for a plan.
  ///
  /// Each server starts as a healthy member, unless the plan adds or replaces it.
  package init(_ plan: Plan) {
    var additions: Set<StepID> = []
    var downHosts: Set<HostName> = []
    let steps = plan.stepsByID
    for change in plan.pendingChanges {
      for step in change.steps where steps[step]?.quorumCost?.changesMembers == true {
        switch change.action {
        case .create, .update, .none: additions.insert(step)
        case .replace: if let host = step.address.host { downHosts.insert(host) }
        case .delete: break
        }
      }
    }
    self.init(plan.graph, quorum: plan.quorum, additions: additions, downHosts: downHosts)
  }

  /// All servers and all hosts that run a step, sorted.
  package var hosts: [HostName] {
    Set(graph.steps.compactMap(\.host) + (quorum?.servers.map(\.host) ?? [])).sorted()
  }
}

/// A fault in a simulated run.
package struct SimulatedFault: Hashable, Sendable {
  package enum Kind: String, Hashable, Sendable, CaseIterable {
    /// A step fails; any member that it stopped eventually recovers.
    case fail
    /// A restart applies a bad change, which the host rolls back.
    case badChange = "bad-change"
    /// The connection is lost during a step, which continues on the host.
    case disconnect
    /// A host is permanently lost.
    case lost
    /// A host reboots unexpectedly.
    case reboot
    /// A step fails and leaves k3s on its host down.
    case broken
    /// A voting etcd member crashes, and may recover later.
    case voterDies = "voter-dies"
    /// The operator presses Ctrl-C.
    case ctrlC = "ctrl-c"
  }

  package var kind: Kind
  /// The affected host; nil for the step's host.
  package var host: HostName?
  /// The step during which the fault occurs; nil for a random time.
  package var step: StepID?

  package init(_ kind: Kind, host: HostName? = nil, step: StepID? = nil) {
    self.kind = kind
    self.host = host
    self.step = step
  }
}
