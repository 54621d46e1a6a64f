import HelixModel
import HelixPlan

extension HookStep {
  /// Returns the `after` and `after-all` hooks that still need to run, in plan order.
  static func pending(in outcomes: [(step: Step, outcome: StepOutcome)]) -> [HookStep] {
    let done = Set(outcomes.filter { $0.outcome == .done }.map(\.step.id))
    // Exclude an `after` hook if its `before` hook never started, because there is nothing to undo.
    let notDue = Set(
      outcomes.map(\.step).filter { step in
        step.id == readinessStepID(of: step.id.address)
          && step.after.contains { $0 == markerStepID(of: $0.address) && !done.contains($0) }
      }.map(\.id.address))
    var seen: Set<HookStep> = []
    return outcomes.map(\.step.id).filter { !done.contains($0) && !notDue.contains($0.address) }
      .compactMap { HookStep($0) }
      .filter { [.after, .afterAll].contains($0.phase) && seen.insert($0).inserted }
  }
}

extension RunSummary {
  /// The message about pending hooks for the last line of a run; nil if no hook is pending.
  package var pendingHooksMessage: String? {
    guard !pendingHooks.isEmpty else { return nil }
    return "Hooks NOT completed: \(pendingHooks.map(\.description).joined(separator: ", "))."
      + " The next run completes them once the nodes are back in service."
  }
}
