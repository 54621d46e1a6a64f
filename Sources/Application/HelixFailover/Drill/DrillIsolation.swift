import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// Stops workloads with external side effects in a drill cluster, and subjects Cilium to the drill firewall.
///
/// This resource is applied while the scheduler is disabled.
struct DrillIsolation: Resource {
  let host: HostName
  /// Additional Deployments, StatefulSets and DaemonSets to stop, as `namespace/name`.
  let additionalWorkloads: [String]
  /// The method that restores the volumes, whose controllers keep running.
  ///
  /// `WorkloadPause` makes Velero's backup locations read-only.
  var restoreMethod: AWSSpec.Restore.Method?

  var address: ResourceAddress { ResourceAddress(.cluster, kind: "quiet") }
  var requiredFacts: [FactQuery] { [FactQuery(K3sHostState.fact, on: host)] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    .change(
      ResourceChange(
        .update, fields: [FieldChange("workloads with external side effects", after: "stopped")],
        reason: "production cluster is still running",
        steps: [
          step(
            "stop", "stop workloads that could affect production", on: host,
            [stop, routeThroughNetfilter], timeout: 600)
        ]))
  }

  /// Returns the image name substrings that identify workloads with external side effects.
  ///
  /// These workloads manage GitOps, DNS records, certificates, tunnels, machines, volumes, backups, upgrades and
  /// alerts.
  static func sideEffectImages(restoringWith method: AWSSpec.Restore.Method?) -> [String] {
    let backups: [String] =
      switch method {
      case .velero?: WorkloadPause.backupOperatorImages
      case .commands?: ["velero"]
      case nil: ["velero"] + WorkloadPause.backupOperatorImages
      }
    return WorkloadPause.gitOpsImages + backups + [
      "external-dns", "cert-manager", "cloudflared", "tailscale", "cluster-autoscaler", "karpenter",
      "cloud-controller-manager", "csi-provisioner", "csi-attacher", "system-upgrade-controller",
      "alertmanager", "prometheus-operator/",
    ]
  }

  var routeThroughNetfilter: Instruction {
    .run(
      titled: "make Cilium route through netfilter",
      renderScript(PackageResources.drill_cilium_sh, using: [.kubectl]))
  }

  var stop: Instruction {
    .run(
      titled: "stop workloads with external side effects",
      renderScript(
        PackageResources.quiet_copy_sh,
        [
          "actors": Self.sideEffectImages(restoringWith: restoreMethod).joined(separator: "|"),
          "others": additionalWorkloads.joined(separator: " "),
        ],
        using: [.kubectl]))
  }
}
