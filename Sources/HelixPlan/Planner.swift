package import HelixModel

/// Turns desired state and observation into a plan; pure, so the same input gives the same bytes.
///
/// Every resource is compared once. The steps of all changes are then simulated against the current
/// voters of etcd: a change with a step that could never run without losing the quorum is refused, and
/// the rest is ordered again without it.
package struct Planner {
  private var facts: FactReader
  /// As the first resource told of it that has steps which cost a vote.
  private var quorum: Quorum?
  private var notes = PlanNotes()

  private init(facts: FactReader) { self.facts = facts }

  /// Makes the plan; what is in doubt is left out where nobody looks at it before it is applied.
  ///
  /// - Throws: resources declared twice, waits for unknown resources, cycles.
  package static func plan(
    _ desired: DesiredState, observation: Observation, fingerprints: any Fingerprinter,
    warnings: [Diagnostic] = [], isUnattended: Bool = false
  ) throws(Diagnostics) -> Plan {
    var planner = Planner(
      facts: FactReader(observation: observation, fingerprints: fingerprints))
    let stages = desired.stages.map { stage in
      ComparedStage(title: stage.title, items: stage.items.map { planner.compare($0) })
    }
    var refusals: [ResourceAddress: Diagnostic] = [:]
    while true {
      let layout = PlanBuilder(stages, refusals: refusals, isUnattended: isUnattended)
      guard layout.problems.isEmpty else { throw Diagnostics(layout.problems) }
      let graph = try StepGraph(layout.steps)
      let found = planner.refusals(in: graph, of: layout.changes)
      guard found.isEmpty else {
        refusals.merge(found) { first, _ in first }
        continue
      }
      var plan = Plan(
        changes: layout.changes, graph: graph,
        quorum: layout.steps.contains { $0.spends != nil } ? planner.quorum?.counting : nil,
        warnings: warnings + layout.warnings)
      plan.notes = planner.notes
      return plan
    }
  }
}

extension Planner {
  /// Changes with a step that could never get the vote it costs, and why.
  private func refusals(
    in graph: StepGraph, of changes: [Change]
  ) -> [ResourceAddress: Diagnostic] {
    guard let quorum else { return [:] }
    let refused = QuorumForecast(graph, votes: quorum.seen).refusals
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
      comparisons.append(compare(resource, isFound: false))
      for found in found(by: resource) { comparisons.append(compare(found, isFound: true)) }
    }
    return comparisons
  }

  private mutating func compare(_ resource: any Resource, isFound: Bool) -> ResourceComparison {
    let outcome = counted(outcome(of: resource), of: resource)
    if case .change(let change) = outcome { facts.expect(change, of: resource) }
    notes.add(resource, outcome, facts)
    return ResourceComparison(
      resource: resource, outcome: outcome, relied: facts.takeUsedFacts(), isFound: isFound)
  }

  /// Nothing that costs a vote comes into a plan whose votes nobody can count.
  private mutating func counted(_ outcome: ComparisonOutcome, of resource: any Resource)
    -> ComparisonOutcome
  {
    guard quorum == nil, case .change(let change) = outcome,
      let step = change.steps.first(where: { $0.spends != nil })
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

  /// What cannot be read has been told by the resource's own verdict.
  private mutating func found(by resource: any Resource) -> [any Resource] {
    let found = (try? resource.discovered(&facts)) ?? []
    _ = facts.takeUsedFacts()
    return found
  }

  private mutating func outcome(of resource: any Resource) -> ComparisonOutcome {
    let outcome = compared(resource)
    guard resource.isRefusalLocal, case .refused(let why) = outcome else { return outcome }
    return .deferred(why)
  }

  private mutating func compared(_ resource: any Resource) -> ComparisonOutcome {
    do throws(Diagnostic) {
      if let host = resource.address.host,
        let silence = facts.observation.unreachableReason(of: host)
      {
        return try resource.outcome(whenUnreachable: silence, &facts)
      }
      return try resource.compare(&facts)
    } catch {
      return .refused(error)
    }
  }
}
