package import HelixCluster
import HelixKubernetes
package import HelixModel
package import HelixPlan

/// Runs `ChangeVerification` on a node upgraded by system-upgrade-controller, using Scripts/verify-upgrade.sh.
package struct UpgradeVerification {
  package enum Action: String {
    case record
    /// Records the baseline, as `record` does, for a node whose upgrade may already have begun.
    case resume
    case verify
    /// Verifies a node upgraded by an earlier run.
    case repeatCheck = "repeat"
  }

  private let node: K3sNode
  private let version: K3sVersion?
  /// The time in seconds that the canary must stay healthy; 0 if the node is not the canary.
  package let watch: Int

  /// Creates the verification of a node that runs `version` at plan time.
  package init(node: K3sNode, version: K3sVersion?, watch: Int) {
    self.node = node
    self.version = version
    self.watch = watch
  }

  /// The fact that reads a node's previous version; the value is nil unless its last upgrade is still unverified.
  package static let fact = Fact<String?>(
    "k3s-unverified-upgrade",
    command: "[ ! -s \(pendingFile) ] || sed 's/^/from /' \(pendingFile)",
    parse: { (answer) throws(Diagnostic) in FactLines(answer.output)["from"] },
    summary: { version in version.map { "upgrade from \($0) not verified" } ?? "none" })

  private static let pendingFile = "/var/lib/helix-infra/k3s-upgrade"

  /// The lines that show the user's checks in the plan.
  package var fields: [FieldChange] { RolloutChecks(on: node, watch: watch).fields }

  package func instruction(_ action: Action) -> Instruction {
    let verification = ChangeVerification(node: node, watch: watch)
    let script = renderScript(
      .verifyUpgrade(
        action: action.rawValue, node: node.name, role: node.role.rawValue,
        version: version?.description ?? "unknown", watch: watch, verifyChange: verification.library
      ))
    let records = action == .record || action == .resume
    return .launch(
      BackgroundScript(
        "\(records ? "record" : "check") the workloads on \(node.name)", script: script,
        timeout: verification.timeout, failures: records ? nil : failures))
  }

  private var failures: [Int: Diagnostic] {
    let unhealthy = Diagnostic(
      "\(node.host) failed its health check after the upgrade",
      reason: "system-upgrade-controller does not roll back, so the node keeps the new version;"
        + " no further node is released",
      remedy: "fix the cause in the output, then repeat the check with \(.resume); for the k3s"
        + " log: \(.logs(of: node.host))")
    let unreadable = Diagnostic(
      "cannot verify the upgrade of \(node.host)",
      reason: "the Kubernetes API stopped responding; no further node is released",
      remedy: "once the API responds, run \(.resume); to check the servers: \(.status)")
    return [1: unhealthy, 2: unhealthy, 3: unreadable, 4: unhealthy]
  }
}
