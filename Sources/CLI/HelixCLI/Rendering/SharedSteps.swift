import HelixModel
import HelixPlan
import HelixRun

/// Groups steps so that each group is reported on one output line.
///
/// A group is either one resource on several hosts or the objects of a manifest bundle. Steps that interrupt a node and
/// steps of multi-step resources are never grouped, because users follow the run's progress by them.
struct SharedSteps {
  private struct Group {
    let name: String
    let steps: [StepID]
    var stepsLeft: Int
    var done: Set<StepID> = []
    var longestStepSeconds = 0.0
  }

  private var groups: [Group] = []
  private var groupIndices: [StepID: Int] = [:]

  init() {}

  init(_ plan: Plan, excluding excluded: Set<StepID>) {
    let ungrouped = excluded.union(
      plan.graph.steps.filter { $0.quorumCost != nil || $0.healthyVoterOnSuccess != nil }.map(\.id))
    let simple = plan.pendingChanges.filter {
      $0.steps.count == 1 && $0.disruption == nil && !ungrouped.contains($0.steps[0])
    }
    for (name, changes) in simple.groups(by: { $0.bundle ?? $0.address.localName })
    where changes.count > 1 {
      for change in changes { groupIndices[change.steps[0]] = groups.count }
      groups.append(Group(name: name, steps: changes.map { $0.steps[0] }, stepsLeft: changes.count))
    }
  }

  func contains(_ step: StepID) -> Bool { groupIndices[step] != nil }

  /// The successful steps of a group.
  struct Result {
    let title: String
    let seconds: Double
  }

  /// Records that a step ended, and returns the group's result once all steps in the group have ended.
  mutating func recordEnd(_ event: Event.StepEnded) -> Result? {
    guard let index = groupIndices[event.step] else { return nil }
    groups[index].stepsLeft -= 1
    if event.outcome == .done {
      groups[index].done.insert(event.step)
      groups[index].longestStepSeconds = max(groups[index].longestStepSeconds, event.seconds)
    }
    return groups[index].stepsLeft == 0 ? result(groups[index]) : nil
  }

  /// The partial results of groups left unfinished by an interrupted run.
  var incompleteResults: [Result] { groups.filter { $0.stepsLeft > 0 }.compactMap(result) }

  private func result(_ group: Group) -> Result? {
    let hosts = group.steps.filter(group.done.contains).map(\.subject).uniqued()
    guard !hosts.isEmpty else { return nil }
    return Result(
      title: "\(nameRanges(hosts, limit: 4)): \(group.name)", seconds: group.longestStepSeconds)
  }
}
