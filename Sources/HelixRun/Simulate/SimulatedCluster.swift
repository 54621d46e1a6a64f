import HelixModel
import HelixPlan

/// The etcd membership and health of the simulated servers.
struct SimulatedCluster {
  struct Server {
    let seat: QuorumCheck.Server
    var isVoter: Bool
    var isLearner = false
    /// Whether k3s is running.
    var isUp: Bool
    /// Whether a step of the run stopped the server.
    var isDownByUs = false
    /// Whether the host is unreachable because it is lost or rebooting.
    var isSilent = false
    /// The time of the last outage that the run did not cause.
    var diedAt = -1
    var cameUpAt = -1

    /// The etcd member name, in the format that k3s uses.
    var member: String { "\(seat.node)-00000000" }
  }

  private(set) var servers: [Server]
  private var leader: Int?
  /// The end of the current leader election; until then, every server reports etcd as unhealthy.
  private var electionEnds = 0
  /// The running and total voting members at the time when the most members were down.
  private(set) var fewest: (up: Int, of: Int)?

  init(_ setup: SimulationSetup) {
    servers = (setup.quorum?.seats ?? []).enumerated().map { number, seat in
      let isVoter = setup.voters.contains(number)
      return Server(
        seat: seat, isVoter: isVoter, isUp: isVoter && !setup.ghosts.contains(number))
    }
    leader = servers.firstIndex { $0.isUp && $0.isVoter }
    note()
  }

  var voters: Int { servers.count { $0.isVoter } }
  var majority: Int { voters / 2 + 1 }
  var up: Int { servers.count { $0.isVoter && $0.isUp } }
  var downByUs: Int { servers.count { $0.isVoter && !$0.isUp && $0.isDownByUs } }
  /// The number of voting members that the run may stop without losing quorum.
  ///
  /// A cluster with one or two members allows one, because the plan announces that outage.
  var allowance: Int { voters <= 2 ? 1 : voters - majority }

  private mutating func note() {
    let (up, voters) = (up, voters)
    guard voters > 0, up - voters < (fewest.map { $0.up - $0.of } ?? 1) else { return }
    fewest = (up, voters)
  }
}

extension SimulatedCluster {
  mutating func stop(_ number: Int, byUs: Bool, at now: Int, election: Int) {
    guard servers[number].isUp else { return }
    servers[number].isUp = false
    servers[number].isDownByUs = byUs
    if !byUs { servers[number].diedAt = now }
    if leader == number {
      leader = servers.firstIndex { $0.isUp && $0.isVoter }
      electionEnds = now + election
    }
    note()
  }

  /// Attributes a server's outage to a host failure, even if the run had stopped the server before.
  mutating func goDown(_ number: Int) {
    servers[number].isDownByUs = false
  }

  mutating func start(_ number: Int, at now: Int) {
    guard servers[number].isVoter || servers[number].isLearner else { return }
    servers[number].cameUpAt = now
    servers[number].isUp = true
    servers[number].isDownByUs = false
    leader = leader ?? number
  }

  mutating func beginLearning(_ number: Int) {
    guard !servers[number].isVoter else { return }
    servers[number].isLearner = true
    servers[number].isUp = true
  }

  mutating func beginVoting(_ number: Int) {
    servers[number].isLearner = false
    servers[number].isVoter = true
    servers[number].isUp = true
    leader = leader ?? number
    note()
  }

  mutating func takeOut(_ number: Int) {
    servers[number].isVoter = false
    servers[number].isLearner = false
    servers[number].isUp = false
    servers[number].isDownByUs = false
    if leader == number { leader = servers.firstIndex { $0.isUp && $0.isVoter } }
  }

  mutating func silence(_ number: Int, _ isSilent: Bool) { servers[number].isSilent = isSilent }

  /// Returns the etcd status from each reachable server; as in k3s, a failed member's node keeps a stale condition.
  func answers(at now: Int) -> [HostName: EtcdStatus] {
    let hasQuorum = voters > 0 && up >= majority && now >= electionEnds
    var (members, voters): ([String: Bool], [String: Bool]) = ([:], [:])
    for server in servers where server.isVoter || server.isLearner {
      members[server.member] = server.isVoter
      if server.isVoter { voters[server.seat.node] = true }
    }
    var answers: [HostName: EtcdStatus] = [:]
    for server in servers where !server.isSilent {
      let isMember = server.isVoter || server.isLearner
      let isWell = hasQuorum && server.isUp && server.isVoter
      var word = EtcdStatus(
        etcd: !isMember ? .absent : isWell ? .healthy : .unhealthy,
        isLearner: server.isLearner && server.isUp, isReady: isWell, voters: nil)
      if isMember { word.member = server.member }
      if isWell {
        word.voters = voters
        word.members = members
      }
      answers[server.seat.host] = word
    }
    return answers
  }

  var hasSilent: Bool { servers.contains { $0.isSilent } }
}
