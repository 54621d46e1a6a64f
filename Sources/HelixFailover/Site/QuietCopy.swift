import HelixK3s
import HelixKubernetes
import HelixModel
import HelixPlan

/// A copy of a cluster that does nothing outside itself; made while its scheduler is off.
struct QuietCopy: Resource {
  let host: HostName
  /// `namespace/name` of deployments and stateful sets.
  let others: [String]

  var address: ResourceAddress { ResourceAddress(.cluster, kind: "quiet") }
  var requiredFacts: [FactQuery] { [FactQuery(K3sHostState.fact, on: host)] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    .change(
      ResourceChange(
        .update, fields: [FieldChange("what acts outside the cluster", after: "stopped")],
        reason: "the cluster that it was copied from runs",
        steps: [
          step("stop", "stop what would act on production", on: host, run: script, timeout: 600)
        ]))
  }

  /// What acts on the world outside the cluster, by parts of its images' names: GitOps, DNS records,
  /// certificates, tunnels, machines, volumes, backups, upgrades, alerts.
  private static let actors = [
    "fluxcd/", "argocd", "external-dns", "cert-manager", "cloudflared", "tailscale",
    "cluster-autoscaler", "karpenter", "cloud-controller-manager", "csi-provisioner",
    "csi-attacher",
    "velero", "system-upgrade-controller", "alertmanager", "prometheus-operator/",
  ]

  private var script: String {
    """
    set -e
    \(ScriptLibrary.kubectl)
    images='{range .items[*]}{.metadata.namespace} {.metadata.name} {.spec.template.spec.containers[*].image}{"\\n"}{end}'
    for kind in deployments statefulsets daemonsets; do
      all=$(helix_kubectl get "$kind" -A -o jsonpath="$images")
      printf '%s\\n' "$all" | while read -r namespace name images; do
        [ -n "$name" ] || continue
        case \(shellQuoted(" \(others.joined(separator: " ")) ")) in
        *" $namespace/$name "*) ;;
        *) printf '%s\\n' "$images" | grep -qE \(shellQuoted(Self.actors.joined(separator: "|"))) || continue ;;
        esac
        case $kind in
        # A daemon set has no size: no node has this label.
        daemonsets) patch='{"spec":{"template":{"spec":{"nodeSelector":{"helix.infra/drill":"none"}}}}}' ;;
        *) patch='{"spec":{"replicas":0}}' ;;
        esac
        helix_kubectl -n "$namespace" patch "$kind" "$name" --type merge -p "$patch"
      done
    done
    for kind in cronjobs jobs; do
      all=$(helix_kubectl get "$kind" -A \\
        -o jsonpath='{range .items[*]}{.metadata.namespace} {.metadata.name}{"\\n"}{end}')
      printf '%s\\n' "$all" | while read -r namespace name; do
        [ -z "$name" ] ||
          helix_kubectl -n "$namespace" patch "$kind" "$name" --type merge -p '{"spec":{"suspend":true}}'
      done
    done
    """
  }
}
