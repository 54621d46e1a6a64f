import HelixModel
import HelixPlan

@testable import HelixRun

/// Generates random clusters and step graphs.
enum RandomSetup {
  private static let hosts: [HostName] = (1...7).map { HostName("server-\($0)") }
  private static let agents: [HostName] = (1...10).map { HostName("agent-\($0)") }
  private static let ids: [StepID] = (0..<40).map { id("\($0)") }

  /// Returns a random setup; `timeoutSeconds` is the quorum timeout, or nil for a random timeout.
  static func make(_ random: inout SplitMix64, timeoutSeconds: Int? = nil) -> SimulationSetup {
    let count = random.number(1...7)
    let servers = Array(hosts.prefix(count))
    // Existing members come first and joining servers last; a new cluster has no members.
    let voting = random.once(in: 8) ? 0 : random.number((count + 1) / 2...count)
    var steps: [Step] = []
    var additions: Set<StepID> = []
    var downHosts: Set<HostName> = []
    if voting > 2, random.once(in: 5) {
      addReplacementSteps(servers[voting - 1], &steps, &additions)
      downHosts.insert(servers[voting - 1])
    }
    for server in servers.dropFirst(voting) { addJoinSteps(server, &steps, &additions) }
    if random.once(in: 2) {
      markRandomMembersDown(servers.prefix(voting), &downHosts, &steps, &random)
    }
    for _ in 0..<random.number(0...min(6, voting * 2)) {
      let server = servers[random.number(0...max(0, voting - 1))]
      addStep(.voter(server), on: server, to: &steps, &random)
    }
    for _ in 0..<random.number(0...5) {
      addStep(nil, on: agents[random.number(0...9)], to: &steps, &random)
    }
    let quorum = QuorumCheck(
      servers: servers.map { .init(host: $0, node: $0.rawValue) }, script: "",
      timeoutSeconds: timeoutSeconds ?? random.number(0...90))
    let graph = (try? StepGraph(steps)) ?? .empty
    return SimulationSetup(graph, quorum: quorum, additions: additions, downHosts: downHosts)
  }

  private static func addStep(
    _ cost: QuorumCost?, on host: HostName, to steps: inout [Step], _ random: inout SplitMix64
  ) {
    var (after, follows): ([StepID], [StepID]) = ([], [])
    for step in steps where random.once(in: 5) {
      if random.once(in: 2) { after.append(step.id) } else { follows.append(step.id) }
    }
    steps.append(
      Step(
        ids[steps.count], title: "a step", host: host, after: after, follows: follows,
        instructions: [], undo: random.once(in: 2) ? [.run(script: "undo")] : [],
        quorumCost: cost, healthyVoterOnSuccess: cost == .voter(host) ? host : nil))
  }

  /// Marks random members as down before the run, and adds steps that start some of them.
  private static func markRandomMembersDown(
    _ servers: ArraySlice<HostName>, _ downHosts: inout Set<HostName>, _ steps: inout [Step],
    _ random: inout SplitMix64
  ) {
    for server in servers where random.once(in: 3) {
      guard downHosts.insert(server).inserted, random.once(in: 2) else { continue }
      addStep(nil, on: server, to: &steps, &random)
      steps[steps.count - 1].healthyVoterOnSuccess = server
    }
  }

  private static func addJoinSteps(
    _ host: HostName, after: [StepID] = [], _ steps: inout [Step], _ additions: inout Set<StepID>
  ) {
    let id = StepID(ResourceAddress(host: host, kind: "test"), "join")
    steps.append(
      Step(
        id, title: "a step", host: host, after: after, instructions: [], quorumCost: .membership,
        healthyVoterOnSuccess: host))
    additions.insert(id)
  }

  private static func addReplacementSteps(
    _ host: HostName, _ steps: inout [Step], _ additions: inout Set<StepID>
  ) {
    let id = StepID(ResourceAddress(host: host, kind: "test"), "forget")
    steps.append(
      Step(id, title: "a step", host: hosts[0], instructions: [], quorumCost: .membership))
    addJoinSteps(host, after: [id], &steps, &additions)
  }
}
