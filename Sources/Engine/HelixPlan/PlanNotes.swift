package import HelixModel

/// Information that resources add to a plan besides their changes.
///
/// The notes are not saved, because `apply` plans again before it runs a saved plan.
package struct PlanNotes: Sendable {
  package var goals: [Goal] = []
  /// The changes that only accompany others, such as a hook or a restart for a new file.
  package var consequences: Set<ResourceAddress> = []
  /// The hosts whose facts could not be read, with the reason.
  package var unreachable: [HostName: Diagnostic] = [:]

  package init() {}

  /// Adds the notes of a compared resource; it reads from a copy of `facts`, so that nothing is recorded as used.
  mutating func add(_ resource: any Resource, _ outcome: ComparisonOutcome, _ facts: FactReader) {
    var facts = facts
    let address = resource.address
    // The comparison has already reported a fact that cannot be read.
    if let goal = try? resource.goal(outcome, &facts) { goals.append(goal) }
    if case .change(let change) = outcome, resource.isConsequence(change, facts) {
      consequences.insert(address)
    }
    if let host = address.host, case .unreachable(let why) = facts.observation.hosts[host] {
      unreachable[host] = why
    }
  }
}
