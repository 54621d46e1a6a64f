import HelixPlan
import HelixRun

extension RunOutcome {
  /// Returns the exit status; deferred changes do not count in a run that skips unreachable hosts.
  func status(skipsUnreachableHosts: Bool = false) -> ExitStatus {
    if summary?.verdict == .interrupted { return .interrupted }
    if summary?.verdict == .failed { return .failed }
    if let summary, !summary.failures.isEmpty, !(skipsUnreachableHosts && summary.hasOnlyDeferrals)
    {
      return .partlyApplied
    }
    if !plan.deferred.isEmpty, !skipsUnreachableHosts { return .partlyApplied }
    guard plan.notes.goals.contains(where: \.isFailure) else { return .success }
    return summary == nil ? .failed : .partlyApplied
  }
}
