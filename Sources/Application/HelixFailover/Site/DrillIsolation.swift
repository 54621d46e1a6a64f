import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan

/// Stops workloads with external side effects in a drill cluster.
///
/// This resource is applied while the scheduler is disabled.
struct DrillIsolation: Resource {
  let host: HostName
  /// Additional Deployments, StatefulSets and DaemonSets to stop, as `namespace/name`.
  let additionalWorkloads: [String]
  /// Whether Velero keeps running to restore volumes.
  ///
  /// If so, `WorkloadPause` makes the backup locations read-only.
  var keepsVelero = false

  var address: ResourceAddress { ResourceAddress(.cluster, kind: "quiet") }
  var requiredFacts: [FactQuery] { [FactQuery(K3sHostState.fact, on: host)] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    .change(
      ResourceChange(
        .update, fields: [FieldChange("workloads with external side effects", after: "stopped")],
        reason: "production cluster is still running",
        steps: [
          step(
            "stop", "stop workloads that could affect production", on: host, [stop], timeout: 600)
        ]))
  }

  /// Returns the image name substrings that identify workloads with external side effects.
  ///
  /// These workloads manage GitOps, DNS records, certificates, tunnels, machines, volumes, backups, upgrades and
  /// alerts.
  static func sideEffectImages(keepingVelero keepsVelero: Bool) -> [String] {
    WorkloadPause.gitOpsImages + (keepsVelero ? [] : ["velero"]) + [
      "external-dns", "cert-manager", "cloudflared", "tailscale", "cluster-autoscaler", "karpenter",
      "cloud-controller-manager", "csi-provisioner", "csi-attacher", "system-upgrade-controller",
      "alertmanager", "prometheus-operator/",
    ]
  }

  var stop: Instruction {
    .run(
      titled: "stop workloads with external side effects",
      renderScript(
        PackageResources.quiet_copy_sh,
        [
          "actors": Self.sideEffectImages(keepingVelero: keepsVelero).joined(separator: "|"),
          "others": additionalWorkloads.joined(separator: " "),
        ],
        using: [.kubectl]))
  }
}
