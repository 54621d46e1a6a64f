import HelixModel

/// A resource and the result of its comparison.
///
/// It is a class, because the builder passes over these large values many times.
final class ResourceComparison {
  let resource: any Resource
  let address: ResourceAddress
  /// The dependencies of the resource, without those of its change.
  let declaredDependencies: [Dependency]
  let outcome: ComparisonOutcome
  let change: ResourceChange?
  let usedFacts: [UsedFact]
  /// Whether the resource was discovered on a host rather than declared.
  let isDiscovered: Bool

  init(
    resource: any Resource, dependencies: [Dependency], outcome: ComparisonOutcome,
    usedFacts: [UsedFact], isDiscovered: Bool
  ) {
    self.resource = resource
    address = resource.address
    declaredDependencies = dependencies
    self.outcome = outcome
    change = if case .change(let change) = outcome { change } else { nil }
    self.usedFacts = usedFacts
    self.isDiscovered = isDiscovered
  }

  /// Returns the dependency targets of the resource and then of its change.
  func dependencies(_ condition: Dependency.Condition) -> [ResourceAddress] {
    declaredDependencies.targets(condition) + (change?.dependencies.targets(condition) ?? [])
  }

  func replacingChange(_ change: ResourceChange) -> ResourceComparison {
    ResourceComparison(
      resource: resource, dependencies: declaredDependencies, outcome: .change(change),
      usedFacts: usedFacts, isDiscovered: isDiscovered
    )
  }
}

/// The comparison results of one play, grouped by task or role.
struct ComparedStage {
  let title: String
  let items: [[ResourceComparison]]
}

/// Builds the changes and ordered steps of a plan from the comparison results.
struct PlanBuilder {
  /// The changes, in playbook order.
  private(set) var changes: [Change] = []
  private(set) var steps: [Step] = []
  private(set) var problems: [Diagnostic] = []
  private(set) var warnings: [Diagnostic] = []
  /// The errors for changes that would break etcd quorum; errors from the resources themselves are not included.
  private let refusals: [ResourceAddress: Diagnostic]
  /// For each resource added so far, the steps that must finish before it reaches its desired state.
  private var finalSteps: [ResourceAddress: [StepID]] = [:]
  /// The final steps of changes that dependents do not normally wait for (`ResourceChange.isDetached`).
  private var detachedFinalSteps: [ResourceAddress: [StepID]] = [:]
  /// The resource type that triggers each hook.
  private var hookTriggerTypes: [ResourceAddress: String] = [:]
  /// The resources that will not reach their desired state in this plan, with the cause.
  private var blockers: [ResourceAddress: Blocker] = [:]
  /// The reason for each blocked change of the task or role being added, computed before its changes are added.
  private var blockingReasons: [ResourceAddress: Diagnostic] = [:]
  /// Whether the plan is applied without interactive approval.
  private let isUnattended: Bool
  /// The resources of the most recently added task or role on each host.
  private var previousTaskResources: [HostName: [ResourceAddress]] = [:]
  /// The hosts whose changes may be deferred at run time.
  private var deferrableHosts: Set<HostName?> = []
  private var sharedPrerequisites = SharedPrerequisites()

  private struct Blocker {
    let cause: ResourceAddress
    let diagnostic: Diagnostic
  }

  init(
    _ stages: [ComparedStage], refusals: [ResourceAddress: Diagnostic], isUnattended: Bool
  ) {
    self.refusals = refusals
    self.isUnattended = isUnattended
    for (number, stage) in stages.enumerated() { add(stage, number: number + 1) }
    pruneUnusedHooks()
    warnings = warnings.uniqued()
  }
}

extension PlanBuilder {
  private mutating func add(_ stage: ComparedStage, number: Int) {
    let barrier = StepID(ResourceAddress(.cluster, kind: "play", name: String(number)), "begin")
    let before = steps.count
    for item in stage.items { add(item, afterBarrier: before > 0 ? barrier : nil) }
    guard before > 0, steps.count > before else { return }
    steps.insert(
      Step(
        barrier, title: "begin play \(number): \(stage.title)", host: nil,
        follows: steps[..<before].map(\.id), instructions: []),
      at: before)
  }

  private mutating func add(_ item: [ResourceComparison], afterBarrier barrier: StepID?) {
    blockingReasons = blockingReasons(in: item)
    let item = item.inRolloutOrder {
      blockingReasons[$0.address] != nil && $0.change?.confirmationReason == nil
    }
    // Recompute the reasons, because rollout ordering copies a host's confirmation reason to later hosts.
    if isUnattended { blockingReasons = blockingReasons(in: item) }
    var itemChanges: [Change?] = item.map { _ in nil }
    for index in ItemOrder(of: item).order {
      itemChanges[index] = addResource(item[index], afterBarrier: barrier)
    }
    CanaryOverlap(in: item)?.apply(to: &steps)
    changes += itemChanges.compactMap(\.self)
    var onHost: [HostName: [ResourceAddress]] = [:]
    for comparison in item where !comparison.isDiscovered {
      if let host = comparison.address.host { onHost[host, default: []].append(comparison.address) }
    }
    previousTaskResources.merge(onHost) { _, new in new }
  }

  /// Adds a resource's steps and returns its change; nil if the resource is a duplicate.
  private mutating func addResource(_ comparison: ResourceComparison, afterBarrier barrier: StepID?)
    -> Change?
  {
    let address = comparison.address
    guard finalSteps[address] == nil else {
      problems.append(duplicateResourceError(comparison.resource))
      return nil
    }
    let waits = prerequisites(of: comparison)
    var change = Change(
      address: address, action: .none, reason: "", usedFacts: comparison.usedFacts)
    finalSteps[address] = finalSteps(of: waits)
    switch comparison.outcome {
    case .unchanged(let reason, let warning):
      change.reason = reason
      if let warning { warnings.append(warning) }
      // An unchanged resource with a blocked dependency still blocks its own dependents.
      blockers[address] = blocker(among: waits)
    case .change(let proposed):
      change.action = proposed.action
      change.fields = proposed.fields
      change.reason = proposed.reason
      change.disruption = proposed.disruption
      change.losses = proposed.losses.isEmpty ? nil : proposed.losses
      change.bundle = proposed.bundle
      let added = validatedDependencies(
        proposed.dependencies.targets(.succeeded), for: comparison.resource)
      let waits = waits + added
      let earlier = proposed.dependencies.targets(.succeededIfChanged).filter {
        blockers[$0] == nil
      }
      if !added.isEmpty || !earlier.isEmpty {
        finalSteps[address] = finalSteps(of: waits + earlier)
      }
      addChange(
        proposed, of: comparison.resource, into: &change, waits: waits, afterBarrier: barrier)
    case .deferred(let diagnostic):
      markBlocked(&change, .deferred(diagnostic), Blocker(cause: address, diagnostic: diagnostic))
    case .refused(let diagnostic):
      markBlocked(&change, .refused(diagnostic), Blocker(cause: address, diagnostic: diagnostic))
    }
    return change
  }

  /// Adds the steps of a change, or marks the change as refused or deferred if it cannot run.
  private mutating func addChange(
    _ proposed: ResourceChange, of resource: any Resource, into change: inout Change,
    waits: [ResourceAddress],
    afterBarrier barrier: StepID?
  ) {
    if let refusal = refusals[change.address] {
      let blocker = Blocker(cause: change.address, diagnostic: refusal)
      markBlocked(&change, .refused(refusal), blocker)
    } else if let blocker = blocker(among: waits) {
      markBlocked(&change, .deferred(deferralDiagnostic("it depends on", blocker)), blocker)
    } else if isUnattended, let reason = proposed.confirmationReason {
      markBlocked(&change, .deferred(reason), Blocker(cause: change.address, diagnostic: reason))
    } else if let next = proposed.dependencies.targets(.planned).first(where: {
      blockingReasons[$0] != nil
    }
    ),
      let blockingReason = blockingReasons[next]
    {
      let blocker = Blocker(cause: next, diagnostic: blockingReason)
      markBlocked(&change, .deferred(deferralDiagnostic("it requires", blocker)), blocker)
    } else if let blocker = blocker(among: proposed.steps.flatMap(\.after).map(\.address)) {
      // Defer this change too: one of its steps depends on a step that was blocked and omitted from the plan.
      markBlocked(&change, .deferred(deferralDiagnostic("it depends on", blocker)), blocker)
    } else {
      addSteps(proposed, of: resource, into: &change, requiring: waits, afterBarrier: barrier)
    }
  }

  private mutating func addSteps(
    _ proposed: ResourceChange, of resource: any Resource, into change: inout Change,
    requiring required: [ResourceAddress], afterBarrier barrier: StepID?
  ) {
    let address = resource.address
    if case .around(let type) = proposed.hook { hookTriggerTypes[address] = type }
    let own = Set(proposed.steps.map(\.id))
    var waits =
      (finalSteps[address] ?? [])
      + proposed.dependencies.targets(.succeededIfDetached).flatMap { detachedFinalSteps[$0] ?? [] }
    let follows = finalSteps(of: proposed.dependencies.targets(.finished))
    warnings += proposed.warnings
    if let reason = proposed.confirmationReason { warnings.append(reason) }
    // Let this host proceed if an earlier host in the rollout defers its change at run time, just as at plan time.
    let tolerated = (finalSteps[address] ?? []).filter {
      deferrableHosts.contains($0.address.host) && !finalSteps(of: required).contains($0)
    }
    // Only batchable steps are that numerous, and no rollout or hook inspects their edges.
    if !proposed.batchableWork.isEmpty, tolerated.isEmpty {
      waits = sharedPrerequisites.replacing(waits, addingTo: &steps)
    }
    var awaited: Set<StepID> = []
    for var step in proposed.steps {
      if !step.after.contains(where: own.contains) {
        step.after = (step.after + waits).uniqued()
        if !tolerated.isEmpty { step.toleratesDeferralOf = tolerated }
        if let barrier { step.follows.append(barrier) }
        step.follows += follows.filter { !step.after.contains($0) }
      }
      // Exclude dependencies that may be deferred: this step's success does not prove that they succeeded.
      let mayBeDeferred = step.toleratesDeferralOf ?? []
      awaited.formUnion(step.after.filter { !mayBeDeferred.contains($0) })
      if step.mayDefer { deferrableHosts.insert(address.host) }
      steps.append(step)
    }
    change.steps = proposed.steps.map(\.id)
    let last = change.steps.filter { !awaited.contains($0) }
    if !last.isEmpty {
      if proposed.isDetached {
        detachedFinalSteps[address] = last
      } else {
        finalSteps[address] = last
      }
    }
  }
}

extension PlanBuilder {
  private mutating func pruneUnusedHooks() {
    // One change can have the steps of several hosts and their hooks, so the steps count instead of the changes.
    let types = Set(steps.map(\.id.address.kind))
    var pruned: Set<StepID> = []
    for index in changes.indices {
      guard let type = hookTriggerTypes[changes[index].address], !types.contains(type) else {
        continue
      }
      pruned.formUnion(changes[index].steps)
      changes[index] = Change(
        address: changes[index].address, action: .none,
        reason: "no planned change triggers this hook",
        usedFacts: changes[index].usedFacts)
    }
    guard !pruned.isEmpty else { return }
    steps.removeAll { pruned.contains($0.id) }
    for index in steps.indices {
      steps[index].after.removeAll(where: pruned.contains)
      steps[index].follows.removeAll(where: pruned.contains)
    }
  }
}

// MARK: - Dependencies

extension PlanBuilder {
  private func finalSteps(of addresses: [ResourceAddress]) -> [StepID] {
    addresses.flatMap { finalSteps[$0] ?? [] }.uniqued()
  }

  /// Returns a resource's declared dependencies, and the resources of the previous task or role on its host.
  private mutating func prerequisites(of comparison: ResourceComparison) -> [ResourceAddress] {
    let onHost = comparison.address.host.flatMap { previousTaskResources[$0] } ?? []
    let declared = comparison.declaredDependencies.targets(.succeeded)
    return validatedDependencies(declared, for: comparison.resource) + onHost
  }

  private mutating func validatedDependencies(
    _ after: [ResourceAddress], for resource: any Resource
  ) -> [ResourceAddress] {
    for address in after where finalSteps[address] == nil {
      problems.append(
        Diagnostic(
          "\(resource.address) depends on \(address), which is not declared before it",
          at: .resource(resource.address)))
    }
    return after
  }

  /// Returns the reason for each blocked change of a task or role, including changes blocked by a dependency.
  private func blockingReasons(in item: [ResourceComparison]) -> [ResourceAddress: Diagnostic] {
    var found: [ResourceAddress: Diagnostic] = [:]
    for comparison in item { found[comparison.address] = blockingReason(to: comparison) }
    guard !found.isEmpty || !blockers.isEmpty else { return found }
    var known = -1
    // Repeat until nothing new is found, because a dependency can point to an earlier or a later resource.
    while found.count > known {
      known = found.count
      for comparison in item where found[comparison.address] == nil {
        for other in comparison.dependencies(.succeeded) + comparison.dependencies(.planned) {
          guard let why = found[other] ?? blockers[other]?.diagnostic else { continue }
          found[comparison.address] = why
          break
        }
      }
    }
    return found
  }

  /// Returns the reason that a change is blocked, ignoring its dependencies; nil if it can run.
  private func blockingReason(to comparison: ResourceComparison) -> Diagnostic? {
    if let refusal = refusals[comparison.address] { return refusal }
    return switch comparison.outcome {
    case .deferred(let why), .refused(let why): why
    case .change(let proposed): isUnattended ? proposed.confirmationReason : nil
    case .unchanged: nil
    }
  }

  private func blocker(among waits: [ResourceAddress]) -> Blocker? {
    for address in waits {
      if let blocker = blockers[address] { return blocker }
    }
    return nil
  }

  private mutating func markBlocked(
    _ change: inout Change, _ status: ChangeStatus, _ blocker: Blocker
  ) {
    change.status = status
    blockers[change.address] = blocker
  }

  private func deferralDiagnostic(_ relation: String, _ blocker: Blocker) -> Diagnostic {
    var diagnostic = blocker.diagnostic
    diagnostic.reason = "\(relation) \(blocker.cause): \(diagnostic.summary)"
    diagnostic.summary = Diagnostic.deferredSummary
    return diagnostic
  }

  private func duplicateResourceError(_ resource: any Resource) -> Diagnostic {
    Diagnostic(
      "\(resource.address) is declared twice",
      reason: "two declarations of the same resource would overwrite each other on every run",
      remedy: "remove one of the declarations",
      at: resource.location.map { .source($0) } ?? .resource(resource.address))
  }
}
