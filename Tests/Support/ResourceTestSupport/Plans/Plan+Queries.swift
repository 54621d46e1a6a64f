import HelixModel
import HelixPlan
import Testing

extension Plan {
  /// The hosts on which k3s is restarted.
  var restartedHosts: [String] {
    graph.steps.filter { $0.id.name == "restart" }.compactMap { $0.host?.rawValue }.sorted()
  }

  /// The addresses of all changes that are planned, deferred or refused.
  var changedAddresses: [String] {
    changes.filter { $0.action != .none || $0.status != .planned }.map { "\($0.address)" }
  }

  func requireStep(_ id: String) throws -> Step {
    let step = graph.steps.first { $0.id.description == id }
    return try #require(step, "no step \(id)")
  }

  /// Returns whether the step `later` starts only after the step `earlier` has succeeded.
  func runs(_ later: String, after earlier: String) throws -> Bool {
    let steps = Dictionary(uniqueKeysWithValues: graph.steps.map { ($0.id, $0) })
    return try requireStep(later).waits(for: requireStep(earlier).id, among: steps)
  }
}

extension Step {
  /// Returns whether this step depends on another, directly or transitively.
  func waits(for other: StepID, among steps: [StepID: Step]) -> Bool {
    var pending = after
    var seen: Set<StepID> = []
    while let next = pending.popLast() {
      if next == other { return true }
      if seen.insert(next).inserted { pending += steps[next]?.after ?? [] }
    }
    return false
  }
}
