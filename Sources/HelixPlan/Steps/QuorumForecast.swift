import HelixModel

/// The best that can become of a graph's claims on etcd's majority.
///
/// Whatever step can begin does, alone, and succeeds; the votes are counted after each as in a
/// run. A step that still gets no vote when nothing else can begin would get none
/// however long it waits.
package struct QuorumForecast {
  /// A step that could never get its vote.
  package struct Refusal {
    package let step: Step
    /// The arithmetic, with every voter counted that the plan brings back first.
    package let reason: String
    fileprivate let remedy: String
  }

  /// In the order of the graph.
  ///
  /// What waits for one of these is not among them.
  package private(set) var refusals: [Refusal] = []

  private let steps: [Step]
  private var tracker: QuorumTracker
  private var dependents: [[Int]] = []
  /// How many steps each one still waits for.
  private var pendings: [Int] = []
  private var ready: [Int] = []
  /// Steps that could begin but for the vote.
  private var starving: [Int] = []

  /// Walks a graph from the votes that were seen.
  package init(_ graph: StepGraph, votes tracker: QuorumTracker) {
    steps = graph.steps
    self.tracker = tracker
    guard steps.contains(where: { $0.spends != nil }) else { return }
    (dependents, pendings) = steps.links()
    ready = steps.indices.filter { pendings[$0] == 0 }
    while let position = ready.popLast() { begin(position) }
    refusals = starving.sorted().compactMap { position in
      obstacle(position).map {
        Refusal(step: steps[position], reason: $0, remedy: tracker.remedy)
      }
    }
  }

  private mutating func begin(_ position: Int) {
    guard obstacle(position) == nil else { return starving.append(position) }
    let step = steps[position]
    tracker.suppose(step)
    if step.brings != nil || step.spends?.changesMembers == true {
      ready += starving
      starving = []
    }
    for dependent in dependents[position] {
      pendings[dependent] -= 1
      if pendings[dependent] == 0 { ready.append(dependent) }
    }
  }

  private func obstacle(_ position: Int) -> String? {
    QuorumTracker.Claim(steps[position]).flatMap(tracker.obstacle)
  }
}

extension QuorumForecast.Refusal {
  /// Why the resource that the step serves is refused.
  var diagnostic: Diagnostic {
    Diagnostic(
      summary, reason: reason, remedy: remedy, at: .resource(step.id.address))
  }

  private var summary: String {
    switch step.spends {
    case .voter(let host): "restarting k3s on \(host) would make the cluster unavailable"
    case .membership, .removal: "cannot safely change etcd membership: \(step.title)"
    case nil: "this step would make the cluster unavailable: \(step.title)"
    }
  }
}
