import HelixModel

extension QuorumTracker {
  /// Whether a claim may be taken now, beside those that are held.
  package func decide(_ claim: Claim, held: [GrantedClaim]) -> Decision {
    ClaimCheck(self, claim, held: held.filter(isHeldStill)) { isSteadily(well: false, $0) }
      .decision
  }

  /// Why a claim could not be granted however long it waits, if the servers stay as they are; nil
  /// when it could.
  package func obstacle(to claim: Claim) -> String? {
    let check = ClaimCheck(self, claim, held: []) { !votes.silent.contains(node(of: $0)) }
    guard case .refused(let message) = check.decision else { return nil }
    return message
  }

  /// Whether a claim could be granted beside those held if all were healthy; if not, there is
  /// no use in asking them.
  package func mightGrant(_ claim: Claim, held: [GrantedClaim]) -> Bool {
    var check = ClaimCheck(self, claim, held: held, isSteady: { _ in false })
    check.votes.count(seats.map(\.node))
    return check.decision == .granted
  }

  /// Whether a claim could not be granted beside those held even if all members were healthy.
  package func isHopeless(_ claim: Claim, held: [GrantedClaim]) -> Bool {
    var check = ClaimCheck(self, claim, held: held, isSteady: { _ in false })
    check.votes.count(votes.voters + votes.learners)
    check.votes.comeTogether()
    return check.decision != .granted
  }

  /// What a failed step did is over when its server has been healthy for a while.
  private func isHeldStill(_ held: GrantedClaim) -> Bool {
    guard held.state == .failed else { return true }
    guard let subject = held.claim.subject else {
      return !seats.allSatisfy { isSteadily(well: true, $0.host) }
    }
    return !isSteadily(well: true, subject)
  }
}

/// One claim against one count of votes.
private struct ClaimCheck {
  var votes: QuorumTracker.Votes
  private let claim: QuorumTracker.Claim
  private let held: [QuorumTracker.GrantedClaim]
  private let isSteady: (HostName) -> Bool
  /// The node that the claim is about.
  private let own: String?
  /// Voters that others have claimed.
  private let claimed: Set<String>

  init(
    _ tracker: QuorumTracker, _ claim: QuorumTracker.Claim, held: [QuorumTracker.GrantedClaim],
    isSteady: @escaping (HostName) -> Bool
  ) {
    votes = tracker.votes
    self.claim = claim
    self.held = held
    self.isSteady = isSteady
    own = claim.subject.map(tracker.node)
    var claimed: Set<String> = []
    for other in held.map(\.claim) {
      switch other.cost {
      case .voter(let host): claimed.insert(tracker.node(of: host))
      case .membership, .removal:
        // It came half-way in, or half-way out: a voter in doubt.
        guard let subject = other.subject else { break }
        claimed.insert(tracker.node(of: subject))
        votes.doubt(tracker.node(of: subject))
      }
    }
    self.claimed = claimed
  }

  var decision: QuorumTracker.Decision {
    if let apart = votes.apart {
      return .refused("\(apart.joined(separator: " and ")) belong to different etcd clusters")
    }
    // Another start could spread the damage, or end the last good copy.
    if votes.isCorrupt {
      return .refused("etcd reports that its data is corrupt (alarm CORRUPT)")
    }
    if held.contains(where: { $0.state == .running && $0.claim.cost.changesMembers }) {
      return .refused("an etcd membership change is in progress\(inWork)")
    }
    switch claim.cost {
    case .voter(let host): return voter(host)
    case .membership, .removal: return membership
    }
  }
}

// MARK: - The two claims

extension ClaimCheck {
  private func voter(_ host: HostName) -> QuorumTracker.Decision {
    guard let own, votes.voters.contains(own) else {
      return votes.voters.isEmpty ? aloneWithoutVoters : .granted
    }
    let others = claimed.subtracting([own])
    let isAlone = others.isEmpty
    if votes.voters.count > 2 {
      let left = votes.well.subtracting(others).subtracting([own]).count
      if left >= votes.majority { return .granted }
      if isAlone, mayMend(host, own) { return .granted }
      return .refused("\(tally)\(inWork); \(rest(left, without: host.rawValue))")
    }
    if isAlone, votes.unwell.allSatisfy({ $0 == own }) || mayMend(host, own) { return .granted }
    return .refused("\(tally)\(inWork); \(neverOne)")
  }

  /// Whether an unhealthy voter may be restarted although the others are no healthy majority:
  /// its vote is lost already, or etcd alone does well without it.
  private func mayMend(_ host: HostName, _ own: String) -> Bool {
    guard !votes.well.contains(own), isSteady(host) else { return false }
    let voting = votes.voting.subtracting([own]).count
    return !votes.voting.contains(own)
      || voting >= min(votes.majority, votes.voters.count - 1)
  }

  private var membership: QuorumTracker.Decision {
    guard held.allSatisfy({ $0.state != .running && $0.claim.subject == claim.subject }) else {
      return .refused("etcd membership cannot change while another step may stop a member\(inWork)")
    }
    if !votes.isListed {
      let holders = votes.holders.filter { $0 != own }
      guard votes.voting.isEmpty, holders.isEmpty || holders.allSatisfy(isSilent) else {
        return .refused("no server's API is responding, so etcd quorum cannot be checked")
      }
      return .granted
    }
    if let learner = votes.learners.first(where: { $0 != own }) {
      let name = learner == EtcdStatus.joining ? "a joining server" : learner
      return .refused("\(name) is still a learner, and etcd adds one member at a time")
    }
    // One that is down can be taken out while others are, too (etcd server/etcdserver/server.go,
    // mayRemoveMember); a new one joins only healthy ones.
    let isEnough = claim.cost == .removal && votes.well.count >= votes.majority
    guard isEnough || votes.unwell.allSatisfy({ $0 == own }) else {
      return .refused(
        "\(tally); etcd membership can change only while all voting members are healthy")
    }
    return .granted
  }

  /// Before there are votes, and where there is no etcd, steps go one by one.
  private var aloneWithoutVoters: QuorumTracker.Decision {
    held.isEmpty
      ? .granted : .refused("etcd has no voting member yet, so steps run one at a time\(inWork)")
  }

  private func isSilent(_ node: String) -> Bool { votes.silent.contains(node) }
}

// MARK: - Messages

extension QuorumTracker {
  /// What people can do about a job of the cluster's own that may restart a server.
  package static let jobRemedy =
    "wait for the job, or delete its UpgradePlan if it is no longer needed, then run apply again; to"
    + " see what blocks it: helix-infra upgrade status"

  /// What people can do where etcd can spare no vote.
  ///
  /// A server that an upgrade job may restart is up, so bringing it back would mend nothing.
  package var remedy: String {
    if votes.isCorrupt {
      return
        "find the inconsistent member in the k3s journals, then restore an earlier snapshot; to list them:"
        + " helix-infra etcd list"
    }
    return votes.upgrading.isEmpty
      ? "recover the unhealthy servers, then run apply again" : Self.jobRemedy
  }
}

extension ClaimCheck {
  private var tally: String {
    let count = votes.voters.count
    let well = votes.voters.count - votes.unwell.count
    let names = votes.unwell.map { name in
      votes.upgrading.contains(name) ? "\(name), which an upgrade job may restart" : name
    }
    let unwell = names.isEmpty ? "" : " (not healthy: \(names.joined(separator: " and ")))"
    return "\(well) of \(count) \(count == 1 ? "etcd member" : "etcd members") "
      + "\(well == 1 ? "is" : "are") healthy\(unwell)"
  }

  private func rest(_ left: Int, without whom: String) -> String {
    "stopping \(whom) would leave \(max(0, left)), but quorum requires \(votes.majority)"
  }

  private var neverOne: String {
    "with two members, one can be restarted only while the other is healthy"
  }

  private var inWork: String {
    let running = held.filter { $0.state == .running }
    let others = held.filter { $0.state != .running }
    var message = ""
    if !running.isEmpty {
      message += "; a step is in progress on \(names(of: running))"
    }
    if !others.isEmpty {
      message += "; a failed step may still stop \(names(of: others))"
    }
    return message
  }

  private func names(of held: [QuorumTracker.GrantedClaim]) -> String {
    held.map { $0.claim.subject?.rawValue ?? "one of the servers" }.joined(separator: " and ")
  }
}
