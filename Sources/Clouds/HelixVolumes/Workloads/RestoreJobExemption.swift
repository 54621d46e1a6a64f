package import HelixKubernetes
import HelixModel
import HelixPlan

/// Exempts the Jobs of the restore command from the drill firewall while that command runs.
///
/// A node exempts a Job only if it can read the Job's owner, so one role binding controls all nodes.
package struct RestoreJobExemption {
  private static let name = "helix-drill-restore"

  package let api: KubernetesAPI

  package init(api: KubernetesAPI) {
    self.api = api
  }

  package var grantPhase: PhaseChange {
    let name = Self.name
    return PhaseChange(
      type: "drill-firewall", title: "exempt restore Jobs from the firewall", host: api.host,
      reason: "they download the backup",
      instructions: [
        api.run(
          ["create", "clusterrole", name, "--verb=list", "--resource=jobs.batch"],
          titled: "create ClusterRole \(name)"),
        api.run(
          ["create", "clusterrolebinding", name, "--clusterrole=\(name)", "--group=system:nodes"],
          titled: "allow nodes to list Jobs"),
      ])
  }

  /// Returns the phase that ends the exemption, and stops the backup operators that the command may have used.
  package func revocationPhase(stoppingOperatorsAmong objects: [PausableObject]) -> PhaseChange {
    let operators = objects.filter {
      $0.kind == .deployment && $0.usesImage(among: WorkloadPause.backupOperatorImages)
    }
    let patches = operators.map(\.drillStop)
    let deletion = api.run(
      ["delete", "clusterrolebinding,clusterrole", Self.name],
      titled: "delete ClusterRole \(Self.name)")
    return PhaseChange(
      type: "drill-firewall", title: "end the exemption of restore Jobs", host: api.host,
      fields: operators.map { FieldChange("Deployment \($0.name)", after: "stopped") },
      reason: "the volumes are restored",
      instructions: [deletion] + api.patchInstructions(patches, titled: "stop backup operators"))
  }
}
