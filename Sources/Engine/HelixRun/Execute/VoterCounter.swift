import HelixModel
import HelixPlan

/// Counts etcd's voting members for display in run events.
///
/// The counter sends no queries and does not affect scheduling. Between quorum checks it updates the counts from step
/// outcomes, so it misses members that fail for unrelated reasons.
struct VoterCounter {
  private var tracker: QuorumTracker
  private var hasChecked = false
  /// The nodes whose etcd member may be stopped by a running step.
  private var changingNodes: Set<String> = []
  /// The nodes on which a step failed since the last quorum check and was not rolled back.
  private var failedNodes: Set<String> = []

  init(servers: [QuorumCheck.Server]) { tracker = QuorumTracker(servers: servers) }

  /// The current member counts; nil before the first quorum check.
  var voters: Event.Voters? {
    guard hasChecked else { return nil }
    let healthy = tracker.votes.healthyVoters.subtracting(failedNodes)
    return Event.Voters(
      healthy: healthy.subtracting(changingNodes).count,
      changing: healthy.intersection(changingNodes).count, total: tracker.votes.voters.count)
  }

  mutating func record(_ answers: [HostName: EtcdStatus]) {
    tracker.record(answers, at: .zero)
    hasChecked = true
    failedNodes = []
  }

  mutating func recordStepStart(_ step: Step) {
    if let node = node(of: step) { changingNodes.insert(node) }
  }

  mutating func recordStepEnd(_ step: Step, _ outcome: StepOutcome) {
    let isHealthy = outcome == .done || outcome.isRolledBack
    if isHealthy { tracker.assumeSuccess(step) }
    guard let node = node(of: step) else { return }
    changingNodes.remove(node)
    if !isHealthy { failedNodes.insert(node) }
  }

  private func node(of step: Step) -> String? {
    QuorumTracker.Claim(step)?.subject.map(tracker.node(of:))
  }
}
