import HelixModel
import HelixPlan
package import HelixRun

extension RunOutcome {
  /// Returns whether `etcd restore` has restored the cluster, so that repeating it would discard new writes.
  package func hasRestoredCluster(in command: String) -> Bool {
    guard command == "etcd restore", let goal = plan.notes.goals.first else { return false }
    if isReached(goal) { return true }
    // If the goal has a separate `notStarted` message, "incomplete" means that only the container restarts remain.
    return goal.notStarted != nil && resultMessage(for: goal) == goal.incompleteMessage
  }

  /// Returns the failures of the steps, with remedies that refer to the command that continues the run.
  ///
  /// Steps are shared by all commands, so their remedies suggest `apply`. After a failed restore onto bare hosts, an
  /// apply would create an empty cluster.
  func failures(of command: String) -> [Diagnostic] {
    let all: [Diagnostic] = summary?.failures.map(\.diagnostic) ?? []
    guard command != "apply", !hasRestoredCluster(in: command) else { return all }
    return all.map { (original) -> Diagnostic in
      var failure = original
      failure.remedy = original.remedy?.replacing(
        "run apply again", with: "run the same command again")
      return failure
    }
  }
}
