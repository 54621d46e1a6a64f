import HelixModel
import HelixPlan
import HelixRun

/// Groups of steps that share a line of output: one resource on several hosts, or the objects of a bundle.
///
/// A step that interrupts a node, or is one of several for its resource, is a phase of the run and has its own line.
struct SharedSteps {
  private struct Group {
    let name: String
    let steps: [StepID]
    var stepsLeft: Int
    var done: Set<StepID> = []
    var longest = 0.0
  }

  private var groups: [Group] = []
  private var indices: [StepID: Int] = [:]

  init() {}

  init(_ plan: Plan) {
    let phases = Set(plan.graph.steps.filter { $0.spends != nil || $0.brings != nil }.map(\.id))
    let simple = plan.pending.filter {
      $0.steps.count == 1 && $0.disruption == nil && !phases.contains($0.steps[0])
    }
    for (name, changes) in simple.groups(by: { $0.bundle ?? $0.address.localName })
    where changes.count > 1 {
      for change in changes { indices[change.steps[0]] = groups.count }
      groups.append(Group(name: name, steps: changes.map { $0.steps[0] }, stepsLeft: changes.count))
    }
  }

  func contains(_ step: StepID) -> Bool { indices[step] != nil }

  /// The successful steps of a group.
  struct Result {
    let title: String
    let seconds: Double
  }

  /// Records the end of a step, and returns the result of its group if it was the last one.
  mutating func end(_ event: Event.StepEnded) -> Result? {
    guard let index = indices[event.step] else { return nil }
    groups[index].stepsLeft -= 1
    if event.outcome == .done {
      groups[index].done.insert(event.step)
      groups[index].longest = max(groups[index].longest, event.seconds)
    }
    return groups[index].stepsLeft == 0 ? result(groups[index]) : nil
  }

  /// The results of the groups that an interrupted run did not complete.
  var incomplete: [Result] { groups.filter { $0.stepsLeft > 0 }.compactMap(result) }

  private func result(_ group: Group) -> Result? {
    let hosts = group.steps.filter(group.done.contains).map(\.subject).uniqued()
    guard !hosts.isEmpty else { return nil }
    return Result(title: "\(nameRanges(hosts, most: 4)): \(group.name)", seconds: group.longest)
  }
}
