import HelixModel

/// Simulates a step graph to find the steps that can never pass the quorum check.
///
/// The simulation assumes the best case: steps run one at a time and always succeed. Members are recounted after each
/// step. If a step is still blocked at the end, it would wait forever in a real run.
package struct QuorumForecast {
  /// A step that can never pass the quorum check.
  package struct Refusal {
    package let step: Step
    /// The reason for the refusal.
    ///
    /// Its member counts include members recovered by earlier steps in the plan.
    package let reason: String
    fileprivate let remedy: Remedy
  }

  /// The refused steps in graph order, excluding steps that only depend on a refused step.
  package private(set) var refusals: [Refusal] = []

  private let steps: [Step]
  private var tracker: QuorumTracker
  private var dependents: [[Int]] = []
  /// The number of unfinished dependencies of each step.
  private var dependencyCounts: [Int] = []
  private var readySteps: [Int] = []
  /// The steps that are blocked only by the quorum check.
  private var blockedByQuorum: [Int] = []

  /// Runs the simulation, starting from the observed members.
  package init(_ graph: StepGraph, votes tracker: QuorumTracker) {
    steps = graph.steps
    self.tracker = tracker
    guard steps.contains(where: { $0.quorumCost != nil }) else { return }
    (dependents, dependencyCounts) = steps.dependencyLinks()
    readySteps = steps.indices.filter { dependencyCounts[$0] == 0 }
    while let position = readySteps.popLast() { simulate(position) }
    refusals = blockedByQuorum.sorted().compactMap { position in
      blockingReason(position).map {
        Refusal(step: steps[position], reason: $0, remedy: tracker.remedy)
      }
    }
  }

  private mutating func simulate(_ position: Int) {
    guard blockingReason(position) == nil else { return blockedByQuorum.append(position) }
    let step = steps[position]
    tracker.assumeSuccess(step)
    if step.healthyVoterOnSuccess != nil || step.quorumCost?.changesMembers == true {
      readySteps += blockedByQuorum
      blockedByQuorum = []
    }
    for dependent in dependents[position] {
      dependencyCounts[dependent] -= 1
      if dependencyCounts[dependent] == 0 { readySteps.append(dependent) }
    }
  }

  private func blockingReason(_ position: Int) -> String? {
    QuorumTracker.Claim(steps[position]).flatMap(tracker.blockingReason)
  }
}

extension QuorumForecast.Refusal {
  /// The diagnostic with which the step's resource is refused.
  var diagnostic: Diagnostic {
    Diagnostic(
      summary, reason: reason, remedy: remedy, at: .resource(step.id.address))
  }

  private var summary: String {
    switch step.quorumCost {
    case .voter(let host): "restarting k3s on \(host) would make the cluster unavailable"
    case .membership, .removal: "cannot safely change etcd membership: \(step.title)"
    case nil: "this step would make the cluster unavailable: \(step.title)"
    }
  }
}
