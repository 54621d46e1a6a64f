package import HelixModel

/// The votes of a cluster as its servers tell of them, and whether one more of them may be spent.
///
/// The one arithmetic for both times at which it matters: when a plan is made, and just before a
/// step runs. A voter is a node that any answering server lists as one, or whose own etcd votes.
/// One that a job of the cluster's own may restart, an upgrade that goes on without us, counts as not
/// well. What a claim costs:
///
/// - `voter`: the healthy voters, without its own and without those that other steps have
///   claimed, must still be a majority of all.
/// - `membership`: alone, and only while every voter but its own is healthy and nobody else is a
///   learner, since etcd takes in one member at a time.
///
/// One or two voters can never spare one; there a restart is an outage which the plan announces. So
/// a claim is granted alone, while every other voter is healthy. A voter that has said for a while
/// that it is unhealthy has no vote to lose: it may be touched alone, whatever is left, or it could
/// never be mended. A silent one may be alive for the others, and is not touched for that.
package struct QuorumTracker: Sendable {
  /// What a step asks for.
  package struct Claim: Hashable, Sendable {
    package var cost: QuorumCost
    /// The server that it is about.
    package var subject: HostName?

    package init(_ cost: QuorumCost, subject: HostName? = nil) {
      self.cost = cost
      self.subject = subject
    }

    /// What a step asks for, if it spends anything.
    package init?(_ step: Step) {
      guard let cost = step.spends else { return nil }
      if case .voter(let host) = cost {
        self.init(cost, subject: host)
      } else {
        self.init(cost, subject: step.id.address.host)
      }
    }
  }

  /// A claim that has been granted.
  package struct GrantedClaim: Hashable, Sendable {
    /// The state of the step that holds it.
    package enum State: Hashable, Sendable {
      case running
      /// It failed, and all it had begun has ended; what it stopped may come back late, or stop late.
      case failed
      /// Nobody saw its end, so it may still go on.
      case adrift
    }

    package var claim: Claim
    package var state: State

    package init(_ claim: Claim, _ state: State = .running) {
      self.claim = claim
      self.state = state
    }
  }

  /// Whether a claim may be taken.
  package enum Decision: Hashable, Sendable {
    case granted
    /// The reason, with the number of voters.
    case refused(String)
  }

  /// For so long all readings must have said the same of a voter before more is concluded from it:
  /// an election makes all of them look unwell for a moment, and what was just told to stop looks
  /// well for one.
  static let steadiness: Duration = .seconds(30)
  /// Readings that are further apart than this are not of one row, and so many make one: two moments
  /// may be two elections.
  private static let widestGap: Duration = .seconds(60)
  private static let fewestReadings = 3

  /// Readings in a row with the same state of a server: healthy, unhealthy or unknown.
  private struct Streak {
    var isWell: Bool?
    var since: Duration
    var last: Duration
    var readings = 1
  }

  let seats: [QuorumCheck.Server]
  /// The voters according to the latest answers.
  package private(set) var votes = Votes()
  private var streaks: [HostName: Streak] = [:]
  private var now = Duration.zero

  package init(seats: [QuorumCheck.Server]) { self.seats = seats }

  /// Takes in what the servers say at a moment; a silent one says nothing.
  package mutating func take(_ statuses: [HostName: EtcdStatus], at now: Duration) {
    votes = Votes(statuses, seats: seats)
    self.now = now
    for seat in seats {
      let isWell = statuses[seat.host] == nil ? nil : votes.well.contains(seat.node)
      if var streak = streaks[seat.host], streak.isWell == isWell,
        now - streak.last <= Self.widestGap
      {
        streak.last = now
        streak.readings += 1
        streaks[seat.host] = streak
      } else {
        streaks[seat.host] = Streak(isWell: isWell, since: now, last: now)
      }
    }
  }

  /// From now on only later readings count for a server, since something was done to it.
  package mutating func doubt(_ host: HostName?) {
    guard let host else { return streaks = [:] }
    streaks[host] = nil
  }

  /// Counts what a step changes when it has succeeded.
  package mutating func suppose(_ step: Step) {
    if let host = step.brings {
      let node = node(of: host)
      // Who was taken out before its turn does not come back by a restart.
      if case .voter = step.spends, !votes.voters.contains(node) { return }
      votes.count([node])
    } else if step.spends?.changesMembers == true, let subject = step.id.address.host {
      votes.remove(node(of: subject))
    }
  }

  package func node(of host: HostName) -> String {
    seats.first { $0.host == host }?.node ?? host.rawValue.lowercased()
  }

  /// Whether a server has been healthy, or has reported itself unhealthy, for a while.
  func isSteadily(well: Bool, _ host: HostName) -> Bool {
    guard let streak = streaks[host] else { return false }
    return streak.isWell == well && now - streak.since >= Self.steadiness
      && streak.readings >= Self.fewestReadings
  }
}
