import HelixApp
import HelixModel
import HelixPlan
import HelixRun

/// The end of a run's output: the skipped hosts, then one line with the outcome and what to do next.
struct OutcomeText {
  let outcome: RunOutcome
  var style = Style.plain

  /// The rendered text, which is empty if the run succeeded and the plan has no goals to report.
  var text: String {
    let hooks = outcome.summary?.pendingHooksMessage
    let sentences =
      [interruptionMessage] + goals.map(outcome.resultMessage) + [
        rollbackMessage, hooks, nextStepAdvice.map(style.text),
      ]
    let last = sentences.compactMap(\.self).map { printable($0) }.joined(separator: " ")
    let leftOut = (outcome.plan.deferredScopes + (outcome.summary?.deferredScopes ?? [])).uniqued()
    let skipped = RunText.unappliedSummary(leftOut: leftOut, rolledBackHosts: []) ?? ""
    return [skipped, last].filter { !$0.isEmpty }.map { $0 + "\n" }.joined()
  }

  private var goals: [Goal] { outcome.plan.notes.goals }

  private var interruptionMessage: String? {
    outcome.summary?.verdict == .interrupted ? "The run was interrupted." : nil
  }

  private var rollbackMessage: String? {
    guard let hosts = outcome.summary?.rolledBackHosts, !hosts.isEmpty else { return nil }
    return "The change was rolled back on \(hosts.map(\.rawValue).joined(separator: ", "))."
  }

  /// The suggested next step.
  ///
  /// The advice is printed last because it may end with a command.
  private var nextStepAdvice: Remedy? {
    let next: FixCommand = outcome.nextCommand
    if let summary = outcome.summary {
      if summary.verdict == .interrupted { return "To continue, run \(next)" }
      if summary.verdict == .failed { return "No step succeeded. Fix the errors, then run \(next)" }
      if summary.hasOnlyDeferrals {
        return "When the deferred nodes are ready for the change, run \(next)"
      }
      if !summary.failures.isEmpty { return "Fix the errors, then run \(next)" }
    }
    let losses: [DataLoss] = outcome.plan.lossesWithoutConsent
    guard losses.isEmpty else {
      return "A deferred change \(losses.summary). To apply it anyway, run \(.allowDataLoss)"
    }
    guard goals.allSatisfy(outcome.isReached) else {
      return "When the remaining nodes can be changed, run \(next)"
    }
    return goals.compactMap(\.nextAction).first
  }
}
