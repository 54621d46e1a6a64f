import HelixCluster
import HelixKubernetes
package import HelixModel
package import HelixPlan

/// The check that CoreDNS and the other packaged components are available again after a server's upgrade.
///
/// Both upgrade strategies use this check. See Scripts/packaged-components.sh for the implementation and
/// docs/design/rollouts.md#packaged-components for the rationale.
package struct PackagedComponents {
  let server: HostName

  package init(on server: HostName) { self.server = server }

  /// The instruction that records the available components; it must precede the drain.
  package var recordBaseline: Instruction {
    .launch(
      BackgroundScript(
        "record the available packaged components", script: Self.script("record"), timeout: 600))
  }

  /// Returns the step that waits until the recorded components are available again.
  ///
  /// The step must run after the node is uncordoned.
  package func check(_ id: StepID) -> Step {
    let script = BackgroundScript(
      "check the packaged components", script: Self.script("check"), timeout: 900,
      failures: [1: componentsUnavailableError, 3: apiUnavailableError])
    return Step(
      id, title: "check that the packaged components are available", on: server, [.launch(script)])
  }

  private static func script(_ action: String) -> String {
    renderScript(.packagedComponents(action: action))
  }

  private var componentsUnavailableError: Diagnostic {
    Diagnostic(
      "packaged components are not available after the upgrade of \(server)",
      reason: "they were available before, and a server replaces them with those of its version;"
        + " this check stops the rollout and rolls nothing back",
      remedy: "fix the cause in the output (docs/guides/upgrade.md), then repeat the check with"
        + " \(.resume); for the pods' events:"
        + " \(.kubectl("-n kube-system get events", on: server))")
  }

  private var apiUnavailableError: Diagnostic {
    Diagnostic(
      "cannot check the packaged components on \(server)",
      reason: "the Kubernetes API of this server is not responding",
      remedy: "once the API responds, run \(.resume); to check the servers: \(.status)")
  }
}
