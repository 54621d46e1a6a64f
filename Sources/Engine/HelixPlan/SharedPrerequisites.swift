import HelixModel

/// The empty steps that each stand for a long list of prerequisites.
///
/// Every workload waits for all configuration objects of its namespace. With an edge for each pair, the graph, the
/// saved plan and the run record would grow with the square of the number of objects.
struct SharedPrerequisites {
  fileprivate static let kind: String = "prerequisites"
  /// The longest list that a step keeps, because a diagram is easier to read with direct edges.
  private static let directLimit: Int = 20

  private var stepIDs: [[StepID]: StepID] = [:]

  /// Returns the dependencies that replace `prerequisites`, and appends a new shared step to `steps`.
  mutating func replacing(_ prerequisites: [StepID], addingTo steps: inout [Step]) -> [StepID] {
    guard prerequisites.count > Self.directLimit else { return prerequisites }
    if let known: StepID = stepIDs[prerequisites] { return [known] }
    let address = ResourceAddress(.cluster, kind: Self.kind, name: String(stepIDs.count + 1))
    let id = StepID(address, "wait")
    stepIDs[prerequisites] = id
    steps.append(
      Step(
        id, title: "wait for \(prerequisites.count) earlier steps", host: nil,
        after: prerequisites.uniqued(), instructions: []))
    return [id]
  }
}

extension [StepID: Step] {
  /// Returns the steps that must succeed before a step, with each shared step replaced by those that it stands for.
  package func prerequisites(of step: Step) -> [StepID] {
    step.after.flatMap { $0.isSharedPrerequisite ? self[$0]?.after ?? [] : [$0] }
  }
}

extension StepID {
  /// Whether the step only stands for the steps that it depends on.
  package var isSharedPrerequisite: Bool {
    address.scope == .cluster && address.kind == SharedPrerequisites.kind
  }
}
