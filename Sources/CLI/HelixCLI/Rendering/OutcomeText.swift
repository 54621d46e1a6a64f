import HelixApp
import HelixModel
import HelixPlan
import HelixRun

/// The end of a run's output: the skipped hosts, then one line with the outcome and what to do next.
struct OutcomeText {
  let outcome: RunOutcome
  /// The name of the command, such as `apply` or `token rotate`.
  let command: String

  /// The rendered text, which is empty if the run succeeded and the plan has no goals to report.
  var text: String {
    let hooks = outcome.summary?.pendingHooksMessage
    let sentences =
      [interruptionMessage] + goals.map(outcome.resultMessage) + [
        rollbackMessage, hooks, nextStepAdvice,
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
  private var nextStepAdvice: String? {
    // Suggest the original command, because `apply` refuses to resume operations such as a rotation.
    let again = command == "apply" ? "apply again" : "the same command again"
    let rest = command == "apply" ? ": it makes only the remaining changes." : "."
    if let summary = outcome.summary {
      let isUnfinished = summary.verdict == .interrupted || !summary.failures.isEmpty
      if isUnfinished, outcome.hasRestoredCluster(in: command) {
        // The message of the incomplete goal already has this advice.
        return goals.allSatisfy(outcome.isReached) ? "To continue, run: helix-infra apply" : nil
      }
      if summary.verdict == .interrupted { return "Run \(again)\(rest)" }
      if summary.verdict == .failed {
        return "No step succeeded. Fix the errors, then run \(again)."
      }
      if summary.hasOnlyDeferrals { return "Run \(again) when the deferred nodes can be drained." }
      if !summary.failures.isEmpty { return "Fix the errors, then run \(again)\(rest)" }
    }
    guard goals.allSatisfy(outcome.isReached) else {
      return "Run \(again) when the remaining nodes can be changed."
    }
    return goals.compactMap(\.nextAction).first
  }
}
