package import HelixModel

extension QuorumTracker {
  /// Decides whether a claim can be granted now, in addition to the claims in `held`.
  package func decide(_ claim: Claim, held: [GrantedClaim]) -> Decision {
    ClaimCheck(self, claim, held: held.filter(isStillHeld)) { isConsistently(healthy: false, $0) }
      .decision
  }

  /// Returns the reason that the servers' current state rules out a claim; nil if the claim can be granted.
  package func blockingReason(to claim: Claim) -> String? {
    let check = ClaimCheck(self, claim, held: []) {
      !votes.unreachableServers.contains(node(of: $0))
    }
    guard case .refused(let message) = check.decision else { return nil }
    return message
  }

  /// Returns whether a claim could be granted if all servers were healthy.
  ///
  /// If the result is false, there is no need to query the servers.
  package func mightGrant(_ claim: Claim, held: [GrantedClaim]) -> Bool {
    var check = ClaimCheck(self, claim, held: held, isStablyUnhealthy: { _ in false })
    check.votes.assumeHealthy(servers.map(\.node))
    return check.decision == .granted
  }

  /// Returns whether a claim would still be refused if every etcd member were healthy.
  ///
  /// The claims in `held` are assumed to stay in effect. If the result is true, waiting for a recovery cannot help.
  package func isRefusedEvenIfHealthy(_ claim: Claim, held: [GrantedClaim]) -> Bool {
    var check = ClaimCheck(self, claim, held: held, isStablyUnhealthy: { _ in false })
    check.votes.assumeHealthy(votes.voters + votes.learners)
    check.votes.clearSplitBrain()
    return check.decision != .granted
  }

  /// Returns whether a claim is still held.
  ///
  /// A failed step keeps its claim until the affected server is consistently healthy.
  private func isStillHeld(_ held: GrantedClaim) -> Bool {
    guard held.state == .failed else { return true }
    guard let subject = held.claim.subject else {
      return !servers.allSatisfy { isConsistently(healthy: true, $0.host) }
    }
    return !isConsistently(healthy: true, subject)
  }
}

/// Evaluates one claim against a snapshot of the etcd members.
private struct ClaimCheck {
  var votes: QuorumTracker.Votes
  private let claim: QuorumTracker.Claim
  private let held: [QuorumTracker.GrantedClaim]
  private let isStablyUnhealthy: (HostName) -> Bool
  /// The node that the claim affects.
  private let subjectNode: String?
  /// The voting members that other steps have claimed.
  private let claimedVoters: Set<String>

  init(
    _ tracker: QuorumTracker, _ claim: QuorumTracker.Claim, held: [QuorumTracker.GrantedClaim],
    isStablyUnhealthy: @escaping (HostName) -> Bool
  ) {
    votes = tracker.votes
    self.claim = claim
    self.held = held
    self.isStablyUnhealthy = isStablyUnhealthy
    subjectNode = claim.subject.map(tracker.node)
    var claimed: Set<String> = []
    for other in held.map(\.claim) {
      switch other.cost {
      case .voter(let host): claimed.insert(tracker.node(of: host))
      case .membership, .removal:
        // The member may be partly added or removed, so count it as a voting member that may be unhealthy.
        guard let subject = other.subject else { break }
        claimed.insert(tracker.node(of: subject))
        votes.addUnhealthyVoter(tracker.node(of: subject))
      }
    }
    self.claimedVoters = claimed
  }

  var decision: QuorumTracker.Decision {
    if let servers = votes.splitBrain {
      return .refused("\(servers.joined(separator: " and ")) belong to different etcd clusters")
    }
    // Refuse all claims if etcd is corrupt. A restart could spread the corruption or destroy the last good copy.
    if votes.isCorrupt {
      return .refused("etcd reports that its data is corrupt (alarm CORRUPT)")
    }
    if held.contains(where: { $0.state == .running && $0.claim.cost.changesMembers }) {
      return .refused("an etcd membership change is in progress\(heldClaimsMessage)")
    }
    switch claim.cost {
    case .voter(let host): return voterDecision(host)
    case .membership, .removal: return membershipDecision
    }
  }
}

// MARK: - Voter and membership claims

extension ClaimCheck {
  private func voterDecision(_ host: HostName) -> QuorumTracker.Decision {
    guard let subjectNode, votes.voters.contains(subjectNode) else {
      return votes.voters.isEmpty ? decisionWithoutVoters : .granted
    }
    let others = claimedVoters.subtracting([subjectNode])
    let isAlone = others.isEmpty
    if votes.voters.count > 2 {
      let remaining = votes.healthyVoters.subtracting(others).subtracting([subjectNode]).count
      if remaining >= votes.majority { return .granted }
      if isAlone, canRestartUnhealthyMember(host, subjectNode) { return .granted }
      return .refused(
        "\(healthSummary)\(heldClaimsMessage); \(quorumShortfallMessage(remaining, without: host.rawValue))"
      )
    }
    if isAlone,
      votes.unhealthyVoters.allSatisfy({ $0 == subjectNode })
        || canRestartUnhealthyMember(host, subjectNode)
    {
      return .granted
    }
    return .refused("\(healthSummary)\(heldClaimsMessage); \(twoMemberRestartRuleMessage)")
  }

  /// Returns whether an unhealthy member may be restarted even without a healthy majority.
  ///
  /// This is safe if the member has already stopped voting, or if enough other members still vote.
  private func canRestartUnhealthyMember(_ host: HostName, _ subjectNode: String) -> Bool {
    guard !votes.healthyVoters.contains(subjectNode), isStablyUnhealthy(host) else { return false }
    let voting = votes.activeVoters.subtracting([subjectNode]).count
    return !votes.activeVoters.contains(subjectNode)
      || voting >= min(votes.majority, votes.voters.count - 1)
  }

  private var membershipDecision: QuorumTracker.Decision {
    guard held.allSatisfy({ $0.state != .running && $0.claim.subject == claim.subject }) else {
      return .refused(
        "etcd membership cannot change while another step may stop a member\(heldClaimsMessage)")
    }
    if !votes.hasMemberList {
      let holders = votes.serversWithData.filter { $0 != subjectNode }
      guard votes.activeVoters.isEmpty, holders.isEmpty || holders.allSatisfy(isUnreachable) else {
        return .refused("no server's API is responding, so etcd quorum cannot be checked")
      }
      return .granted
    }
    if let learner = votes.learners.first(where: { $0 != subjectNode }) {
      let name = learner == EtcdStatus.unnamedMember ? "a joining server" : learner
      return .refused("\(name) is still a learner, and etcd adds one member at a time")
    }
    // etcd can remove a failed member while others are also down (etcd server/etcdserver/server.go,
    // mayRemoveMember), but adds a member only while all are healthy.
    let isEnough = claim.cost == .removal && votes.healthyVoters.count >= votes.majority
    guard isEnough || votes.unhealthyVoters.allSatisfy({ $0 == subjectNode }) else {
      return .refused(
        "\(healthSummary); etcd membership can change only while all voting members are healthy")
    }
    return .granted
  }

  /// The decision if etcd is unused or has no voting members yet: only one step may run at a time.
  private var decisionWithoutVoters: QuorumTracker.Decision {
    held.isEmpty
      ? .granted
      : .refused("etcd has no voting member yet, so steps run one at a time\(heldClaimsMessage)")
  }

  private func isUnreachable(_ node: String) -> Bool { votes.unreachableServers.contains(node) }
}

// MARK: - Messages

extension QuorumTracker {
  /// The suggested fix when an in-cluster upgrade job may restart a server.
  package static let jobRemedy: Remedy =
    "wait for the job, or delete its UpgradePlan if it is no longer needed, then run"
    + " \(.resume); to see what blocks it: \(.upgradeStatus)"

  /// The suggested fix when etcd cannot tolerate the loss of another member.
  ///
  /// If an upgrade job is the cause, the server is still running, so the fix refers to the job instead of recovery.
  package var remedy: Remedy {
    if votes.isCorrupt {
      return
        "find the inconsistent member in the k3s journals, then restore an earlier snapshot; to"
        + " list them: \(.etcdList)"
    }
    return votes.upgradingVoters.isEmpty
      ? "recover the unhealthy servers, then run \(.resume)" : Self.jobRemedy
  }
}

extension ClaimCheck {
  private var healthSummary: String {
    let count = votes.voters.count
    let healthyCount = votes.voters.count - votes.unhealthyVoters.count
    let names = votes.unhealthyVoters.map { name in
      votes.upgradingVoters.contains(name) ? "\(name), which an upgrade job may restart" : name
    }
    let unhealthyNote = names.isEmpty ? "" : " (not healthy: \(names.joined(separator: " and ")))"
    return "\(healthyCount) of \(count) \(count == 1 ? "etcd member" : "etcd members") "
      + "\(healthyCount == 1 ? "is" : "are") healthy\(unhealthyNote)"
  }

  private func quorumShortfallMessage(_ remaining: Int, without member: String) -> String {
    "stopping \(member) would leave \(max(0, remaining)), but quorum requires \(votes.majority)"
  }

  private var twoMemberRestartRuleMessage: String {
    "with two members, one can be restarted only while the other is healthy"
  }

  private var heldClaimsMessage: String {
    let running = held.filter { $0.state == .running }
    let others = held.filter { $0.state != .running }
    var message = ""
    if !running.isEmpty {
      message += "; a step is in progress on \(claimNames(of: running))"
    }
    if !others.isEmpty {
      message += "; a failed step may still stop \(claimNames(of: others))"
    }
    return message
  }

  private func claimNames(of held: [QuorumTracker.GrantedClaim]) -> String {
    held.map { $0.claim.subject?.rawValue ?? "one of the servers" }.joined(separator: " and ")
  }
}
