package import HelixModel

/// What resources report about a plan besides their changes.
///
/// It is not saved: apply plans again before it runs a saved plan.
package struct PlanNotes: Sendable {
  package var goals: [Goal] = []
  /// The changes that only accompany others, such as a hook or a restart for a new file.
  package var consequences: Set<ResourceAddress> = []
  package var generated: [ResourceAddress: GeneratedContent] = [:]
  /// The hosts whose facts could not be read, with the reason.
  package var unreachable: [HostName: Diagnostic] = [:]

  package init() {}

  /// Adds the notes of a compared resource; it reads a copy of the facts, so that no change relies on them.
  mutating func add(_ resource: any Resource, _ outcome: ComparisonOutcome, _ facts: FactReader) {
    var facts = facts
    let address = resource.address
    // The comparison has already reported a fact that cannot be read.
    if let goal = try? resource.goal(outcome, &facts) { goals.append(goal) }
    generated[address] = resource.generatedContent(&facts)
    if case .change(let change) = outcome, resource.isConsequence(change, facts) {
      consequences.insert(address)
    }
    if let host = address.host, case .unreachable(let why) = facts.observation.hosts[host] {
      unreachable[host] = why
    }
  }
}

/// The desired content of a resource that comes from helix-infra's own templates, and so can differ between versions.
package struct GeneratedContent: Sendable {
  /// The content of all its files, in the order in which a new host receives them.
  package var text: String
  /// The names of the fields that no edit of the user's files changes.
  package var fixedFields: Set<String>
  /// Whether the resource recognizes the content on the host as that of an earlier version.
  package var replacesEarlierVersion = false

  package init(_ text: String, fixedFields: Set<String> = []) {
    self.text = text
    self.fixedFields = fixedFields
  }
}
