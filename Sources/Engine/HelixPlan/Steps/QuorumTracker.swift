package import HelixModel

/// Tracks the health of etcd's voting members, and decides whether a step can run without losing quorum.
///
/// The same rules apply at plan time and immediately before a step runs. A node is a voting member (voter) if any
/// reachable server lists it as one, or if its own etcd votes. A voter that an in-cluster upgrade job may restart
/// counts as unhealthy. A step requests permission with a claim:
///
/// - `voter` is granted if the healthy voters, excluding the step's own and those claimed by other steps, are still a
///   majority.
/// - `membership` is exclusive. It is granted only while all other voters are healthy and no other member is a learner,
///   because etcd adds one member at a time.
///
/// There are two exceptions, each for one claim at a time:
///
/// - With one or two voters, every restart is an outage, which the plan announces. The claim is granted while the other
///   voter is healthy.
/// - A voter that consistently reports itself unhealthy has no vote to lose. It may be restarted without a majority,
///   because otherwise it could never be repaired. This excludes an unreachable server, which may still be voting.
package struct QuorumTracker: Sendable {
  /// A step's request to stop a voting member or to change etcd membership.
  package struct Claim: Hashable, Sendable {
    package var cost: QuorumCost
    /// The server that the step affects.
    package var subject: HostName?

    package init(_ cost: QuorumCost, subject: HostName? = nil) {
      self.cost = cost
      self.subject = subject
    }

    /// Creates the claim of a step; nil if the step does not affect quorum.
    package init?(_ step: Step) {
      guard let cost = step.quorumCost else { return nil }
      if case .voter(let host) = cost {
        self.init(cost, subject: host)
      } else {
        self.init(cost, subject: step.id.address.host)
      }
    }
  }

  /// A granted claim, with the state of the step that holds it.
  package struct GrantedClaim: Hashable, Sendable {
    /// The state of the step that holds the claim.
    package enum State: Hashable, Sendable {
      case running
      /// The step failed and its commands have exited, but the member may still stop or recover after a delay.
      case failed
      /// The step's result is unknown, so it may still be running.
      case outcomeUnknown
    }

    package var claim: Claim
    package var state: State

    package init(_ claim: Claim, _ state: State = .running) {
      self.claim = claim
      self.state = state
    }
  }

  /// Whether a claim is granted.
  package enum Decision: Hashable, Sendable {
    case granted
    /// The claim is refused; the message includes the number of voting members.
    case refused(String)
  }

  /// The minimum time that a member's health must stay unchanged to count as stable.
  ///
  /// All members briefly look unhealthy during a leader election, and a stopping member briefly still looks healthy.
  static let stabilityPeriod: Duration = .seconds(30)
  /// The longest gap between two health readings that still count as consecutive.
  ///
  /// A streak also needs `minimumReadings`, because two readings could coincide with two separate elections.
  private static let maximumReadingGap: Duration = .seconds(60)
  private static let minimumReadings = 3

  /// Consecutive readings in which a server has the same state: healthy, unhealthy or unknown.
  private struct HealthStreak {
    var isHealthy: Bool?
    var startTime: Duration
    var lastReadingTime: Duration
    var readingCount = 1
  }

  let servers: [QuorumCheck.Server]
  /// The voting members according to the latest reading.
  package private(set) var votes = Votes()
  private var healthStreaks: [HostName: HealthStreak] = [:]
  private var now = Duration.zero

  package init(servers: [QuorumCheck.Server]) { self.servers = servers }

  /// Records a reading of all servers; an unreachable server has no entry in `statuses`.
  package mutating func record(_ statuses: [HostName: EtcdStatus], at now: Duration) {
    votes = Votes(statuses, servers: servers)
    self.now = now
    for server in servers {
      let isHealthy = statuses[server.host] == nil ? nil : votes.healthyVoters.contains(server.node)
      if var streak = healthStreaks[server.host], streak.isHealthy == isHealthy,
        now - streak.lastReadingTime <= Self.maximumReadingGap
      {
        streak.lastReadingTime = now
        streak.readingCount += 1
        healthStreaks[server.host] = streak
      } else {
        healthStreaks[server.host] = HealthStreak(
          isHealthy: isHealthy, startTime: now, lastReadingTime: now)
      }
    }
  }

  /// Discards a server's health history after a step has changed the server.
  ///
  /// If `host` is nil, discards the history of all servers.
  package mutating func resetHistory(_ host: HostName?) {
    guard let host else { return healthStreaks = [:] }
    healthStreaks[host] = nil
  }

  /// Updates the members as if the step had succeeded.
  package mutating func assumeSuccess(_ step: Step) {
    if let host = step.healthyVoterOnSuccess {
      let node = node(of: host)
      // A restart does not restore a member that an earlier step removed.
      if case .voter = step.quorumCost, !votes.voters.contains(node) { return }
      // A learner has no name until it has started. etcd admits one at a time, so a new voter was that learner.
      if !votes.voters.contains(node), votes.learners.contains(EtcdStatus.unnamedMember) {
        votes.remove(EtcdStatus.unnamedMember)
      }
      votes.assumeHealthy([node])
    } else if step.quorumCost?.changesMembers == true, let subject = step.id.address.host {
      votes.remove(node(of: subject))
    }
  }

  package func node(of host: HostName) -> String {
    servers.first { $0.host == host }?.node ?? host.rawValue.lowercased()
  }

  /// Returns whether a server has been consistently healthy, or consistently unhealthy, for `stabilityPeriod`.
  func isConsistently(healthy: Bool, _ host: HostName) -> Bool {
    guard let streak = healthStreaks[host] else { return false }
    return streak.isHealthy == healthy && now - streak.startTime >= Self.stabilityPeriod
      && streak.readingCount >= Self.minimumReadings
  }
}
