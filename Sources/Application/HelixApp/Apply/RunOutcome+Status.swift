import HelixPlan
import HelixRun

extension RunOutcome {
  /// Returns the exit status of the run.
  ///
  /// If `skipsUnreachableHosts` is true, deferred changes do not affect the status.
  func status(skipsUnreachableHosts: Bool = false) -> ExitStatus {
    if summary?.verdict == .interrupted { return .interrupted }
    if summary?.verdict == .failed { return .failed }
    if isRemovalBlocked { return .refused }
    if let summary, !summary.failures.isEmpty, !(skipsUnreachableHosts && summary.hasOnlyDeferrals)
    {
      return .partlyApplied
    }
    if !plan.deferred.isEmpty, !skipsUnreachableHosts { return .partlyApplied }
    guard plan.notes.goals.contains(where: \.isFailure) else { return .success }
    return summary == nil ? .failed : .partlyApplied
  }

  /// Whether a PodDisruptionBudget blocked a node removal before any removal step completed.
  private var isRemovalBlocked: Bool {
    guard let summary, summary.hasOnlyDeferrals else { return false }
    let removals = Set(plan.pendingChanges.filter { $0.action == .delete }.flatMap(\.steps))
    return summary.failures.allSatisfy { removals.contains($0.step) }
      && !summary.stepResults.contains { $0.outcome == .done && removals.contains($0.step) }
  }
}
