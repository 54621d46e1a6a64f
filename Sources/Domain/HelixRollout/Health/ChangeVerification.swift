package import HelixCluster
package import HelixModel
package import HelixPlan

/// Verifies a change by comparing a node's workloads with a baseline, and by monitoring the canary.
///
/// See Scripts/verify-change.sh for the implementation and docs/design/rollouts.md#workload-health for the rationale.
package struct ChangeVerification {
  let node: K3sNode
  /// The time in seconds that the canary must stay healthy; 0 if the node is not the canary.
  let watch: Int

  package init(node: K3sNode, watch: Int) {
    self.node = node
    self.watch = watch
  }

  private var checks: RolloutChecks { RolloutChecks(on: node, watch: watch) }

  /// Defines `helix_before_change` and `helix_verify_change`.
  package var library: ScriptLibrary {
    ScriptLibrary(.verifyChange(rolloutChecks: checks.library))
  }

  /// The timeout in seconds for the shell functions in `library`.
  ///
  /// It includes waiting for the node lease and the pods. With user-defined checks, these waits run twice.
  package var timeout: Int { watch + 900 + (checks.isEmpty ? 0 : checks.timeout + 400) }

  /// Returns the instructions that run before and after the OS update of a canary.
  package func osUpdateInstructions(service: String) -> (before: Instruction, after: Instruction) {
    func launch(_ title: String, watch: Int) -> Instruction {
      let script = renderScript(
        .watchOSUpdate(
          node: node.name, unit: "\(service).service", watch: watch, verifyChange: library))
      return .launch(BackgroundScript(title, script: script, timeout: timeout))
    }
    return (
      launch("record the workloads on \(node.name)", watch: 0),
      launch("watch \(node.name)", watch: watch)
    )
  }
}
