package import HelixModel
import HelixSpec

/// Runs the kubectl of k3s on a server.
package enum Kubectl {
  /// The words that run k3s's kubectl, through its link where the host has one.
  ///
  /// k3s-upgrade fails when a second command line has "k3s " and then "server" or "agent"
  /// (k3s-io/k3s-upgrade scripts/upgrade.sh, `get_k3s_process_info`), as a node's name may.
  package static let command =
    "$([ \(link) -ef \(K3sPaths.binary) ] && echo \(link) || echo \(K3sPaths.binary) kubectl)"
  private static let link = "/usr/local/bin/kubectl"
}

extension ScriptLibrary {
  /// Defines `helix_kubectl`, `helix_kubectl_within` and `helix_served`.
  package static let kubectl = ScriptLibrary("kubectl.sh", PackageResources.kubectl_sh)
  /// Defines `helix_blocking_budgets` and `helix_report_blocking_budgets`.
  package static let disruptionBudgets = ScriptLibrary(
    "disruption-budgets.sh", PackageResources.disruption_budgets_sh,
    ["helix_lifted_budget": DisruptionBudgets.liftedInDrain], using: [.kubectl])
}
