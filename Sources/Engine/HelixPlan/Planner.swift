package import HelixModel

/// Computes a plan from the desired state and the observed facts; the same input always produces an identical plan.
///
/// Every resource is compared once. The steps are then simulated against etcd's current voting members. If a step could
/// never run without losing quorum, its change is refused and the plan is rebuilt.
package struct Planner {
  private var facts: FactReader
  private let approval: Approval
  /// The etcd quorum, loaded from the first resource whose steps affect quorum.
  private var quorum: Quorum?
  private var notes = PlanNotes()

  private init(facts: FactReader, approval: Approval) {
    self.facts = facts
    self.approval = approval
  }

  /// Returns the plan; in an unattended run, changes that need interactive approval are deferred.
  ///
  /// A resource in `refusals` is refused if it has a change.
  ///
  /// - Throws: diagnostics for duplicate resources, unknown dependencies and dependency cycles.
  package static func plan(
    _ desired: DesiredState, observation: Observation, fingerprints: any Fingerprinter,
    warnings: [Diagnostic] = [], refusals: [ResourceAddress: Diagnostic] = [:],
    approval: Approval = .reviewed
  ) throws(Diagnostics) -> Plan {
    var planner = Planner(
      facts: FactReader(observation: observation, fingerprints: fingerprints), approval: approval)
    planner.facts.declaredAddresses = Set(desired.resources.map(\.address))
    let stages = desired.stages.map { stage in
      ComparedStage(title: stage.title, items: stage.items.map { planner.compare($0) })
    }
    var refusals: [ResourceAddress: Diagnostic] = refusals
    while true {
      let builder = PlanBuilder(stages, refusals: refusals, isUnattended: approval != .reviewed)
      guard builder.problems.isEmpty else { throw Diagnostics(builder.problems) }
      let graph = try StepGraph(builder.steps)
      let found = planner.refusals(in: graph, of: builder.changes)
      guard found.isEmpty else {
        refusals.merge(found) { first, _ in first }
        continue
      }
      var plan = Plan(
        changes: builder.changes, graph: graph,
        quorum: builder.steps.contains { $0.quorumCost != nil } ? planner.quorum?.check : nil,
        warnings: warnings + builder.warnings)
      plan.notes = planner.notes
      return plan
    }
  }
}

extension Planner {
  /// Returns a refusal for each change with a step that could never pass the quorum check.
  private func refusals(
    in graph: StepGraph, of changes: [Change]
  ) -> [ResourceAddress: Diagnostic] {
    guard let quorum else { return [:] }
    let refused = QuorumForecast(graph, votes: quorum.tracker).refusals
    guard !refused.isEmpty else { return [:] }
    var owners: [StepID: ResourceAddress] = [:]
    for change in changes { for step in change.steps { owners[step] = change.address } }
    var refusals: [ResourceAddress: Diagnostic] = [:]
    for refusal in refused {
      guard let owner = owners[refusal.step.id], refusals[owner] == nil else { continue }
      refusals[owner] = refusal.diagnostic
    }
    return refusals
  }

  private mutating func compare(_ item: Stage.Item) -> [ResourceComparison] {
    var comparisons: [ResourceComparison] = []
    for resource in item.resources {
      comparisons.append(compare(resource, isDiscovered: false))
      for found in resourcesDiscovered(by: resource) {
        comparisons.append(compare(found, isDiscovered: true))
      }
    }
    return comparisons
  }

  private mutating func compare(_ resource: any Resource, isDiscovered: Bool) -> ResourceComparison
  {
    let outcome = approval.requiringConsent(
      for: loadQuorumIfNeeded(outcome(of: resource), of: resource))
    if case .change(let change) = outcome { facts.recordPlannedChange(change, of: resource) }
    notes.add(resource, outcome, facts)
    return ResourceComparison(
      resource: resource, dependencies: resource.dependencies, outcome: outcome,
      usedFacts: facts.takeUsedFacts(),
      isDiscovered: isDiscovered)
  }

  /// Loads the quorum state if this change is the first to affect quorum.
  ///
  /// Refuses the change if the state cannot be loaded.
  private mutating func loadQuorumIfNeeded(_ outcome: ComparisonOutcome, of resource: any Resource)
    -> ComparisonOutcome
  {
    guard quorum == nil, case .change(let change) = outcome,
      let step = change.steps.first(where: { $0.quorumCost != nil })
    else { return outcome }
    do throws(Diagnostic) {
      quorum = try resource.quorum(&facts)
    } catch {
      return .refused(error)
    }
    guard quorum == nil else { return outcome }
    return .refused(
      Diagnostic(
        "cannot check etcd quorum for this step: \(step.title)",
        reason: "\(resource.address.kind) does not report the cluster's quorum",
        remedy: "report this as a bug in helix-infra", at: .resource(resource.address)))
  }

  /// Returns the resources discovered by `resource`.
  ///
  /// Errors are ignored, because the comparison has already reported them.
  private mutating func resourcesDiscovered(by resource: any Resource) -> [any Resource] {
    let found = (try? resource.discoveredResources(&facts)) ?? []
    _ = facts.takeUsedFacts()
    return found
  }

  private mutating func outcome(of resource: any Resource) -> ComparisonOutcome {
    let outcome = outcomeBeforeDeferral(resource)
    guard resource.defersOnRefusal, case .refused(let why) = outcome,
      !(why.kind is PermanentRefusal)
    else { return outcome }
    return .deferred(why)
  }

  /// Returns the result of comparing a resource, before a refusal is converted to a deferral.
  private mutating func outcomeBeforeDeferral(_ resource: any Resource) -> ComparisonOutcome {
    do throws(Diagnostic) {
      if let host = resource.address.host,
        let reason = facts.observation.unreachableReason(of: host)
      {
        return try resource.outcome(whenUnreachable: reason, &facts)
      }
      return try resource.compare(&facts)
    } catch {
      return .refused(error)
    }
  }
}
