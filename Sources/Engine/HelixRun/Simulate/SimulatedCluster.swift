import HelixModel
import HelixPlan

/// The etcd membership and health of the simulated servers.
struct SimulatedCluster {
  struct Server {
    let identity: QuorumCheck.Server
    var isVoter: Bool
    var isLearner = false
    /// Whether k3s is running.
    var isUp: Bool
    /// Whether a step of the run stopped the server.
    var isStoppedByRun = false
    /// Whether the host is unreachable because it is lost or rebooting.
    var isUnreachable = false
    /// The time of the last outage that the run did not cause.
    var crashedAt = -1
    var startedAt = -1

    /// The etcd member name, in the format that k3s uses.
    var memberName: String { "\(identity.node)-00000000" }
  }

  private(set) var servers: [Server]
  private var leader: Int?
  /// The end of the current leader election; until then, every server reports etcd as unhealthy.
  private var electionEndTime = 0
  /// The number of running and total voting members at the worst point of the run.
  private(set) var fewestVoters: (up: Int, of: Int)?

  init(_ setup: SimulationSetup) {
    servers = (setup.quorum?.servers ?? []).enumerated().map { number, identity in
      let isVoter = setup.voters.contains(number)
      return Server(
        identity: identity, isVoter: isVoter, isUp: isVoter && !setup.initiallyDown.contains(number)
      )
    }
    leader = servers.firstIndex { $0.isUp && $0.isVoter }
    updateFewestVoters()
  }

  var voterCount: Int { servers.count { $0.isVoter } }
  var majority: Int { voterCount / 2 + 1 }
  var runningVoterCount: Int { servers.count { $0.isVoter && $0.isUp } }
  var stoppedByRunCount: Int { servers.count { $0.isVoter && !$0.isUp && $0.isStoppedByRun } }
  /// The number of voting members that the run may stop without losing quorum.
  ///
  /// With one or two members, the run may still stop one member, because the plan announces that outage.
  var maxStoppedVoters: Int { voterCount <= 2 ? 1 : voterCount - majority }

  private mutating func updateFewestVoters() {
    let (up, voters) = (runningVoterCount, voterCount)
    guard voters > 0, up - voters < (fewestVoters.map { $0.up - $0.of } ?? 1) else { return }
    fewestVoters = (up, voters)
  }
}

extension SimulatedCluster {
  mutating func stop(_ number: Int, byRun: Bool, at now: Int, election: Int) {
    guard servers[number].isUp else { return }
    servers[number].isUp = false
    servers[number].isStoppedByRun = byRun
    if !byRun { servers[number].crashedAt = now }
    if leader == number {
      leader = servers.firstIndex { $0.isUp && $0.isVoter }
      electionEndTime = now + election
    }
    updateFewestVoters()
  }

  /// Attributes a server's outage to a host failure, even if the run had stopped the server before.
  mutating func failHost(_ number: Int) {
    servers[number].isStoppedByRun = false
  }

  mutating func start(_ number: Int, at now: Int) {
    guard servers[number].isVoter || servers[number].isLearner else { return }
    servers[number].startedAt = now
    servers[number].isUp = true
    servers[number].isStoppedByRun = false
    leader = leader ?? number
  }

  mutating func addLearner(_ number: Int) {
    guard !servers[number].isVoter else { return }
    servers[number].isLearner = true
    servers[number].isUp = true
  }

  mutating func promoteToVoter(_ number: Int) {
    servers[number].isLearner = false
    servers[number].isVoter = true
    servers[number].isUp = true
    leader = leader ?? number
    updateFewestVoters()
  }

  mutating func removeMember(_ number: Int) {
    servers[number].isVoter = false
    servers[number].isLearner = false
    servers[number].isUp = false
    servers[number].isStoppedByRun = false
    if leader == number { leader = servers.firstIndex { $0.isUp && $0.isVoter } }
  }

  mutating func setUnreachable(_ number: Int, _ isUnreachable: Bool) {
    servers[number].isUnreachable = isUnreachable
  }

  /// Returns the etcd status reported by each reachable server.
  ///
  /// As in k3s, the node of a failed member keeps a stale condition.
  func etcdStatuses(at now: Int) -> [HostName: EtcdStatus] {
    let hasQuorum = voterCount > 0 && runningVoterCount >= majority && now >= electionEndTime
    var (members, voters): ([String: Bool], [String: Bool]) = ([:], [:])
    for server in servers where server.isVoter || server.isLearner {
      members[server.memberName] = server.isVoter
      if server.isVoter { voters[server.identity.node] = true }
    }
    var answers: [HostName: EtcdStatus] = [:]
    for server in servers where !server.isUnreachable {
      let isMember = server.isVoter || server.isLearner
      let isHealthy = hasQuorum && server.isUp && server.isVoter
      var status = EtcdStatus(
        etcd: !isMember ? .absent : isHealthy ? .healthy : .unhealthy,
        isLearner: server.isLearner && server.isUp, isReady: isHealthy, voters: nil)
      if isMember { status.member = server.memberName }
      if isHealthy {
        status.voters = voters
        status.members = members
      }
      answers[server.identity.host] = status
    }
    return answers
  }

  var hasUnreachableServer: Bool { servers.contains { $0.isUnreachable } }
}
