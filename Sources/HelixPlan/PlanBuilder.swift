import HelixModel

/// A resource and the result of its comparison.
struct ResourceComparison {
  let resource: any Resource
  let outcome: ComparisonOutcome
  let relied: [UsedFact]
  /// Whether it was found on a host and not declared.
  let isFound: Bool

  var address: ResourceAddress { resource.address }
  var change: ResourceChange? {
    if case .change(let change) = outcome { change } else { nil }
  }

  /// Returns the targets of the resource's dependencies, followed by those of its change.
  func dependencies(_ condition: Dependency.Condition) -> [ResourceAddress] {
    resource.dependencies.targets(condition) + (change?.dependencies.targets(condition) ?? [])
  }

  func with(_ change: ResourceChange) -> ResourceComparison {
    ResourceComparison(
      resource: resource, outcome: .change(change), relied: relied, isFound: isFound)
  }
}

/// One play whose resources have been looked at, item by item.
struct ComparedStage {
  let title: String
  let items: [[ResourceComparison]]
}

/// Orders the results of the comparisons as changes and steps.
struct PlanBuilder {
  /// In the order of the playbooks.
  private(set) var changes: [Change] = []
  private(set) var steps: [Step] = []
  private(set) var problems: [Diagnostic] = []
  private(set) var warnings: [Diagnostic] = []
  /// Changes that are refused beside those that refuse themselves.
  private let refusals: [ResourceAddress: Diagnostic]
  /// For every resource laid out so far, the steps after which it is as it should be.
  private var ends: [ResourceAddress: [StepID]] = [:]
  /// The last steps of detached changes.
  private var detached: [ResourceAddress: [StepID]] = [:]
  /// The resource type that each hook surrounds.
  private var hooks: [ResourceAddress: String] = [:]
  /// Resources that will not be as they should be after this plan, and why.
  private var blocked: [ResourceAddress: Blockage] = [:]
  /// Why changes of the present item are not made, as far as it is known before they are laid out.
  private var obstacles: [ResourceAddress: Diagnostic] = [:]
  /// Whether nobody looks at the plan before it is applied.
  private let isUnattended: Bool
  /// The resources of the latest item on each host.
  private var latest: [HostName: [ResourceAddress]] = [:]
  /// The hosts with a step that can defer their change during the run.
  private var deferrable: Set<HostName?> = []

  private struct Blockage {
    let blame: ResourceAddress
    let diagnostic: Diagnostic
  }

  init(
    _ stages: [ComparedStage], refusals: [ResourceAddress: Diagnostic], isUnattended: Bool
  ) {
    self.refusals = refusals
    self.isUnattended = isUnattended
    for (number, stage) in stages.enumerated() { add(stage, number: number + 1) }
    pruneUnusedHooks()
  }
}

extension PlanBuilder {
  private mutating func add(_ stage: ComparedStage, number: Int) {
    let barrier = StepID(ResourceAddress(.cluster, kind: "play", name: String(number)), "begin")
    let before = steps.count
    for item in stage.items { add(item, behind: before > 0 ? barrier : nil) }
    guard before > 0, steps.count > before else { return }
    steps.insert(
      Step(
        barrier, title: "begin play \(number): \(stage.title)", host: nil,
        follows: steps[..<before].map(\.id), instructions: []),
      at: before)
  }

  private mutating func add(_ item: [ResourceComparison], behind barrier: StepID?) {
    obstacles = obstacles(in: item)
    let item = item.inRolloutOrder {
      obstacles[$0.address] != nil && $0.change?.confirmationReason == nil
    }
    // The rollout order passes a host's confirmation reason on to later hosts.
    if isUnattended { obstacles = obstacles(in: item) }
    var laid: [Change?] = item.map { _ in nil }
    for place in ItemOrder(of: item).order { laid[place] = lay(item[place], behind: barrier) }
    changes += laid.compactMap(\.self)
    var onHost: [HostName: [ResourceAddress]] = [:]
    for comparison in item where !comparison.isFound {
      if let host = comparison.address.host { onHost[host, default: []].append(comparison.address) }
    }
    latest.merge(onHost) { _, new in new }
  }

  /// - Returns: nil for what is declared twice.
  private mutating func lay(_ comparison: ResourceComparison, behind barrier: StepID?) -> Change? {
    let address = comparison.address
    guard ends[address] == nil else {
      problems.append(declaredTwice(comparison.resource))
      return nil
    }
    let waits = waits(of: comparison.resource)
    var change = Change(address: address, action: .none, reason: "", relied: comparison.relied)
    ends[address] = ends(of: waits)
    switch comparison.outcome {
    case .unchanged(let reason, let warning):
      change.reason = reason
      if let warning, !warnings.contains(warning) { warnings.append(warning) }
      // What it waits for may still be amiss, and so everything behind it.
      blocked[address] = blockage(among: waits)
    case .change(let wanted):
      change.action = wanted.action
      change.fields = wanted.fields
      change.reason = wanted.reason
      change.disruption = wanted.disruption
      change.bundle = wanted.bundle
      let waits =
        waits + declared(wanted.dependencies.targets(.succeeded), for: comparison.resource)
      let earlier = wanted.dependencies.targets(.succeededIfChanged).filter { blocked[$0] == nil }
      ends[address] = ends(of: waits + earlier)
      lay(wanted, of: comparison.resource, into: &change, waits: waits, behind: barrier)
    case .deferred(let diagnostic):
      block(&change, .deferred(diagnostic), Blockage(blame: address, diagnostic: diagnostic))
    case .refused(let diagnostic):
      block(&change, .refused(diagnostic), Blockage(blame: address, diagnostic: diagnostic))
    }
    return change
  }

  /// Takes in a change, unless it is refused, waits for what is blocked, or leads to what is refused.
  private mutating func lay(
    _ wanted: ResourceChange, of resource: any Resource, into change: inout Change,
    waits: [ResourceAddress],
    behind barrier: StepID?
  ) {
    if let refusal = refusals[change.address] {
      let blockage = Blockage(blame: change.address, diagnostic: refusal)
      block(&change, .refused(refusal), blockage)
    } else if let blockage = blockage(among: waits) {
      block(&change, .deferred(deferred("it depends on", blockage)), blockage)
    } else if isUnattended, let reason = wanted.confirmationReason {
      block(&change, .deferred(reason), Blockage(blame: change.address, diagnostic: reason))
    } else if let next = wanted.dependencies.targets(.planned).first(where: { obstacles[$0] != nil }
    ),
      let obstacle = obstacles[next]
    {
      let blockage = Blockage(blame: next, diagnostic: obstacle)
      block(&change, .deferred(deferred("it requires", blockage)), blockage)
    } else if let blockage = blockage(among: wanted.steps.flatMap(\.after).map(\.address)) {
      // A step may wait for one step of another change, which is then not in the plan.
      block(&change, .deferred(deferred("it depends on", blockage)), blockage)
    } else {
      take(wanted, of: resource, into: &change, requiring: waits, behind: barrier)
    }
  }

  private mutating func take(
    _ wanted: ResourceChange, of resource: any Resource, into change: inout Change,
    requiring required: [ResourceAddress], behind barrier: StepID?
  ) {
    let address = resource.address
    if case .around(let type) = wanted.hook { hooks[address] = type }
    let own = Set(wanted.steps.map(\.id))
    let waits =
      (ends[address] ?? [])
      + wanted.dependencies.targets(.succeededIfDetached).flatMap { detached[$0] ?? [] }
    let follows = ends(of: wanted.dependencies.targets(.finished))
    for warning in wanted.warnings + [wanted.confirmationReason].compactMap(\.self)
    where !warnings.contains(warning) { warnings.append(warning) }
    // As in a plan, a deferred change does not block those that only come after it in a rollout.
    let tolerated = (ends[address] ?? []).filter {
      deferrable.contains($0.address.host) && !ends(of: required).contains($0)
    }
    var awaited: Set<StepID> = []
    for var step in wanted.steps {
      if !step.after.contains(where: own.contains) {
        step.after = (step.after + waits).uniqued()
        if !tolerated.isEmpty { step.toleratesDeferralOf = tolerated }
        if let barrier { step.follows.append(barrier) }
        step.follows += follows.filter { !step.after.contains($0) }
      }
      // The success of a step does not imply that of the steps whose deferral it tolerates.
      let mayBeDeferred = step.toleratesDeferralOf ?? []
      awaited.formUnion(step.after.filter { !mayBeDeferred.contains($0) })
      if step.mayDefer { deferrable.insert(address.host) }
      steps.append(step)
    }
    change.steps = wanted.steps.map(\.id)
    let last = change.steps.filter { !awaited.contains($0) }
    if !last.isEmpty {
      if wanted.isDetached { detached[address] = last } else { ends[address] = last }
    }
  }
}

extension PlanBuilder {
  private mutating func pruneUnusedHooks() {
    let types = Set(
      changes.filter { $0.action != .none && $0.status == .planned }.map(\.address.kind))
    var left: Set<StepID> = []
    for place in changes.indices {
      guard let type = hooks[changes[place].address], !types.contains(type) else { continue }
      left.formUnion(changes[place].steps)
      changes[place] = Change(
        address: changes[place].address, action: .none,
        reason: "no planned change triggers this hook",
        relied: changes[place].relied)
    }
    guard !left.isEmpty else { return }
    steps.removeAll { left.contains($0.id) }
    for place in steps.indices {
      steps[place].after.removeAll(where: left.contains)
      steps[place].follows.removeAll(where: left.contains)
    }
  }
}

// MARK: - Waits

extension PlanBuilder {
  private func ends(of addresses: [ResourceAddress]) -> [StepID] {
    addresses.flatMap { ends[$0] ?? [] }.uniqued()
  }

  /// The resources it waits for: those it names, and the line before it on its host.
  private mutating func waits(of resource: any Resource) -> [ResourceAddress] {
    let onHost = resource.address.host.flatMap { latest[$0] } ?? []
    return declared(resource.dependencies.targets(.succeeded), for: resource) + onHost
  }

  private mutating func declared(_ after: [ResourceAddress], for resource: any Resource)
    -> [ResourceAddress]
  {
    for address in after where ends[address] == nil {
      problems.append(
        Diagnostic(
          "\(resource.address) depends on \(address), which is not declared before it",
          at: .resource(resource.address)))
    }
    return after
  }

  /// Why changes are not made, by themselves and for those they wait for or lead to.
  private func obstacles(in item: [ResourceComparison]) -> [ResourceAddress: Diagnostic] {
    var found: [ResourceAddress: Diagnostic] = [:]
    for comparison in item { found[comparison.address] = obstacle(to: comparison) }
    var known = -1
    // Dependencies point in both directions, so one pass is not enough.
    while found.count > known {
      known = found.count
      for comparison in item where found[comparison.address] == nil {
        for other in comparison.dependencies(.succeeded) + comparison.dependencies(.planned) {
          guard let why = found[other] ?? blocked[other]?.diagnostic else { continue }
          found[comparison.address] = why
          break
        }
      }
    }
    return found
  }

  /// Why what was compared is not changed.
  private func obstacle(to comparison: ResourceComparison) -> Diagnostic? {
    if let refusal = refusals[comparison.address] { return refusal }
    return switch comparison.outcome {
    case .deferred(let why), .refused(let why): why
    case .change(let wanted): isUnattended ? wanted.confirmationReason : nil
    case .unchanged: nil
    }
  }

  private func blockage(among waits: [ResourceAddress]) -> Blockage? {
    for address in waits {
      if let blockage = blocked[address] { return blockage }
    }
    return nil
  }

  private mutating func block(
    _ change: inout Change, _ status: ChangeStatus, _ blockage: Blockage
  ) {
    change.status = status
    blocked[change.address] = blockage
  }

  private func deferred(_ how: String, _ blockage: Blockage) -> Diagnostic {
    var diagnostic = blockage.diagnostic
    diagnostic.reason = "\(how) \(blockage.blame): \(diagnostic.summary)"
    diagnostic.summary = Diagnostic.consequence
    return diagnostic
  }

  private func declaredTwice(_ resource: any Resource) -> Diagnostic {
    Diagnostic(
      "\(resource.address) is declared twice",
      reason: "two declarations of the same resource would overwrite each other on every run",
      remedy: "remove one of the declarations",
      at: resource.location.map { .source($0) } ?? .resource(resource.address))
  }
}
