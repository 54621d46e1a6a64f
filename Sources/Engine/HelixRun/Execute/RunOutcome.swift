package import HelixPlan

/// The result of applying a plan, used to determine which goals were reached.
package struct RunOutcome: Sendable {
  package let plan: Plan
  /// The summary of the run; nil if the plan had no steps.
  package let summary: RunSummary?

  package init(plan: Plan, summary: RunSummary?) {
    self.plan = plan
    self.summary = summary
  }

  /// Returns whether every resource of a goal is in the plan and needs no further change.
  package func isReached(_ goal: Goal) -> Bool {
    guard goal.isAttainable else { return false }
    let done = Set((summary?.stepResults ?? []).filter { $0.outcome == .done }.map(\.step))
    let complete = plan.changes.filter {
      $0.status == .planned && $0.steps.allSatisfy(done.contains)
    }
    return Set(complete.map(\.address))
      .isSuperset(of: goal.resources ?? plan.changes.map(\.address))
  }

  /// Returns the sentence that reports the result for a goal.
  package func resultMessage(for goal: Goal) -> String? {
    if isReached(goal) { return goal.successMessage }
    guard let notStarted = goal.notStarted else { return goal.incompleteMessage }
    // Count failed and interrupted steps as attempted, because they may still have taken effect.
    let isAttempted = (summary?.stepResults ?? []).contains { end in
      switch end.outcome {
      case .done, .failed, .interrupted: notStarted.isFirstStep(end.step)
      case .skipped, .notStarted: false
      }
    }
    return isAttempted ? goal.incompleteMessage : notStarted.message
  }
}
