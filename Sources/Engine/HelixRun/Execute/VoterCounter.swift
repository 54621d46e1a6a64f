import HelixModel
import HelixPlan

/// Tracks etcd's voting members for the events of a run.
///
/// It sends no query of its own, and no decision depends on it. Between two quorum checks it follows the steps, so it
/// does not detect a member that fails for another reason.
struct VoterCounter {
  private var tracker: QuorumTracker
  private var hasChecked = false
  /// The nodes whose member a running step can stop.
  private var changing: Set<String> = []
  /// The nodes whose step has failed without a rollback since the last quorum check.
  private var failed: Set<String> = []

  init(seats: [QuorumCheck.Server]) { tracker = QuorumTracker(seats: seats) }

  /// The current member counts; nil before the first quorum check.
  var voters: Event.Voters? {
    guard hasChecked else { return nil }
    let healthy = tracker.votes.healthyVoters.subtracting(failed)
    return Event.Voters(
      healthy: healthy.subtracting(changing).count,
      changing: healthy.intersection(changing).count, total: tracker.votes.voters.count)
  }

  mutating func record(_ answers: [HostName: EtcdStatus]) {
    tracker.record(answers, at: .zero)
    hasChecked = true
    failed = []
  }

  mutating func begin(_ step: Step) {
    if let node = node(of: step) { changing.insert(node) }
  }

  mutating func end(_ step: Step, _ outcome: StepOutcome) {
    let isHealthy = outcome == .done || outcome.isRolledBack
    if isHealthy { tracker.assumeSuccess(step) }
    guard let node = node(of: step) else { return }
    changing.remove(node)
    if !isHealthy { failed.insert(node) }
  }

  private func node(of step: Step) -> String? {
    QuorumTracker.Claim(step)?.subject.map(tracker.node(of:))
  }
}
