import HelixKubernetes
import HelixModel
import HelixSpec
import HelixVolumes

/// Finds the operators and webhooks that can still obstruct a move after the pause.
///
/// These checks are heuristics, so they only warn.
struct PauseCheck {
  let objects: ClusterObjects
  let target: AWSSpec.Target
  /// The name of the cluster, and so of its kubeconfig context.
  let cluster: String

  private var kubectl: String { "kubectl --context \(shellQuoted(cluster))" }

  var warnings: [Diagnostic] {
    let webhooks = target.platform == .ec2 ? objects.webhooks.all.compactMap(webhookWarning) : []
    return operatorWarnings + provisionerWarnings + webhooks + pausedWebhookWarnings
  }

  private var pausedWebhookWarnings: [Diagnostic] {
    objects.webhooks.all.filter(\.isPaused).map {
      warning(
        "the admission webhooks of \($0.configuration) are paused, and fail open",
        "a move or restore has not finished, or the cluster has a snapshot from such a time",
        fix: "finish the move; if none is in progress, run:"
          + " \(.shell($0.resumeCommand(using: kubectl)))")
    }.uniqued()
  }

  private var operatorWarnings: [Diagnostic] {
    guard let restore = target.restore else { return [] }
    let paused = WorkloadPause(objects: objects, target: target).objectsAffected(by: restore)
      .map(\.name)
    let claims = objects.volumes(for: restore).map {
      ($0.claim, objects.customOwners(of: $0.claim))
    }
    return claims.flatMap(\.1).uniqued().compactMap { owner -> Diagnostic? in
      let operators = objects.pausableObjects.filter { objects.isOperator($0, of: [owner]) }
      let running = operators.filter {
        $0.isActive && !paused.contains($0.name) && !objects.isLocalProvisioner($0)
      }.map { "\($0.name)" }
      // An operator that cannot be identified may be any of the listed workloads.
      guard operators.isEmpty ? restore.pausedWorkloads.isEmpty : !running.isEmpty else {
        return nil
      }
      let owned = claims.filter { $0.1.contains(owner) }.map { "\($0.0)" }
      let list = (restore.pausedWorkloads + running).joined(separator: ", ")
      return warning(
        "the operator of \(owner.kind) (\(owner.group)) is not paused during a restore",
        "it can start pods on the empty volumes of \(shortList(owned)), which fails the restore",
        fix: running.isEmpty
          ? "list its Deployment under restore.pause in aws.yaml, as NAMESPACE/NAME"
          : "under restore in aws.yaml, set pause: [\(list)]")
    }
  }

  private var provisionerWarnings: [Diagnostic] {
    let listed =
      (target.restore?.pausedWorkloads ?? []) + target.deploymentsStoppedInDrills.map(\.value)
    return objects.pausableObjects.filter {
      listed.contains("\($0.name)") && objects.isLocalProvisioner($0)
    }.map {
      warning(
        "the local provisioner \($0.name) is never paused or stopped",
        "new claims would get no volumes",
        fix: "remove it from restore.pause and quiet in aws.yaml")
    }
  }

  private func webhookWarning(_ webhook: AdmissionWebhooks.Webhook) -> Diagnostic? {
    let summary = "admission webhook \(webhook.name) may be unavailable at \(target.name.value)"
    let alternative =
      "or, to admit requests without it, run: \(kubectl) \(webhook.failOpenArguments)"
    if let url = webhook.url, let evidence = OnSiteServices(siteHosts: []).evidence(for: url) {
      return warning(
        summary, "it fails closed, and \(evidence)",
        fix: "serve it through a Service or a public address; \(alternative)")
    }
    let backends = objects.webhooks.backends(of: webhook, among: objects.pausableObjects)
    let stranded = objects.volumes.map(\.claim).first { claim in
      target.restore?.includes(claim) != true && backends.contains { $0.mounts(claim) }
    }
    return stranded.map {
      warning(
        summary, "it fails closed, and its pods mount \($0), which is not restored",
        fix: "restore that claim; \(alternative)")
    }
  }

  private func warning(_ summary: String, _ reason: String, fix: Remedy) -> Diagnostic {
    Diagnostic(summary, reason: reason, remedy: fix, at: target.name.location, severity: .warning)
  }
}
