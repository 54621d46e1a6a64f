package import HelixModel

/// Information that resources add to a plan besides their changes.
///
/// The notes are not saved, because `apply` plans again before it runs a saved plan.
package struct PlanNotes: Sendable {
  package var goals: [Goal] = []
  /// The things on the hosts that the files do not declare, with a description; only `drift` reports them.
  package var undeclared: [ResourceAddress: String] = [:]
  /// The changes triggered only by other changes, such as a hook, or a restart after a file update.
  package var triggeredChanges: Set<ResourceAddress> = []
  /// The hosts whose facts could not be read, with the reason.
  package var unreachableHosts: [HostName: Diagnostic] = [:]
  /// How many hosts change at once, if `rollout.concurrency` applies to the plan.
  package var adjustableConcurrency: Int?
  /// The `batchableWork` of all changes.
  package var batchableWork: [StepID: BatchableWork] = [:]
  /// The `declaration` of each change that has one.
  package var declarations: [ResourceAddress: SourceLocation] = [:]
  /// The `equivalentContents` of each change that has them.
  package var equivalentContents: [ResourceAddress: @Sendable () -> [TemplateText]] = [:]

  package init() {}

  /// Adds the notes for a compared resource.
  ///
  /// This method reads from a copy of `facts`, so that no fact is recorded as used.
  mutating func add(_ resource: any Resource, _ outcome: ComparisonOutcome, _ facts: FactReader) {
    var facts = facts
    let address = resource.address
    // Ignore errors here, because the comparison has already reported any unreadable fact.
    if let goal = try? resource.goal(outcome, &facts) { goals.append(goal) }
    if case .change(let change) = outcome,
      change.isUncompared || resource.isTriggeredChange(change, facts)
    {
      triggeredChanges.insert(address)
    }
    undeclared.merge(resource.undeclared(&facts)) { first, _ in first }
    if case .change(let change) = outcome, change.hasAdjustableConcurrency {
      adjustableConcurrency = change.rollout?.concurrency
    }
    // A resource without a host, such as the kubeconfig, may read facts on this machine.
    let host = address.host ?? .controller
    if case .unreachable(let why) = facts.observation.hosts[host] { unreachableHosts[host] = why }
    guard case .change(let change) = outcome else { return }
    for (step, work) in change.batchableWork { batchableWork[step] = work }
    if let declaration = change.declaration { declarations[address] = declaration }
    if let contents = change.equivalentContents { equivalentContents[address] = contents }
  }
}
