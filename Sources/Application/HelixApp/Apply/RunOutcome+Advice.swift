package import HelixModel
import HelixPlan
package import HelixRun

extension RunOutcome {
  private static let restoreCommand = "etcd restore"

  /// Returns whether `etcd restore` has restored the cluster, so that repeating it would discard new writes.
  package func hasRestoredCluster(in command: String) -> Bool {
    guard command == Self.restoreCommand, let goal = plan.notes.goals.first else { return false }
    if isReached(goal) { return true }
    // If the goal has a separate `notStarted` message, "incomplete" means that only the container restarts remain.
    return goal.notStarted != nil && resultMessage(for: goal) == goal.incompleteMessage
  }

  /// Returns a failure with a remedy that refers to the command that continues the run.
  ///
  /// Steps are shared by all commands, so their remedies suggest `apply`. After a failed restore onto bare hosts, an
  /// apply would create an empty cluster.
  package func correctingRemedy(of failure: Diagnostic, in command: String) -> Diagnostic {
    guard command != "apply", var remedy = failure.remedy else { return failure }
    let (apply, same) = ("run apply again", "run the same command again")
    if hasRestoredCluster(in: command) {
      remedy = remedy.replacing(same, with: apply).replacing("run the command again", with: apply)
    } else {
      remedy = remedy.replacing(apply, with: same)
      // Known k3s errors suggest `apply` to change a setting, which is safe after any other command.
      if command == Self.restoreCommand, !remedy.contains("helix-infra apply --") {
        remedy = remedy.replacing("run: helix-infra apply", with: same)
          .replacing("run helix-infra apply", with: same)
      }
    }
    var corrected = failure
    corrected.remedy = remedy
    return corrected
  }
}
