import HelixK3sOps
import HelixKubernetes
package import HelixModel
package import HelixPlan

/// Makes the webhooks in a cluster fail open until their pods run; see docs/design/failover.md#webhooks-and-operators.
package struct WebhookPause {
  /// The name of the empty ValidatingWebhookConfiguration that exists during the pause.
  ///
  /// Annotations are not enough, because Kyverno replaces those of its configurations (kyverno/kyverno
  /// pkg/controllers/webhook/controller.go).
  package static let marker = SnapshotRestore.webhookPauseMarker

  /// The instruction that pauses the webhooks on a server.
  ///
  /// It lists them itself, because it is planned before the API runs.
  package static var instruction: Instruction {
    .run(titled: "pause admission webhooks", policyScript("pause", []))
  }

  private static func policyScript(_ action: String, _ configurations: [String]) -> String {
    renderScript(
      .webhookPolicy(
        operation: action, configurations: configurations.joined(separator: " "), marker: marker))
  }

  package let objects: ClusterObjects

  package init(objects: ClusterObjects) {
    self.objects = objects
  }

  private var webhooks: [AdmissionWebhooks.Webhook] {
    objects.webhooks.all.filter { $0.service != nil }
  }

  private func backends(of webhook: AdmissionWebhooks.Webhook) -> [PausableObject] {
    objects.webhooks.backends(of: webhook, among: objects.pausableObjects)
  }

  /// The webhooks to resume, which excludes those that a drill has stopped.
  var resumable: [AdmissionWebhooks.Webhook] {
    let stopped = webhooks.filter { backends(of: $0).contains(where: \.isStoppedByDrill) }
      .map(\.configuration)
    return webhooks.filter { !stopped.contains($0.configuration) }
  }

  /// The phase that pauses the webhooks of a running cluster; nil if it has none.
  package var pausePhase: PhaseChange? {
    guard !webhooks.isEmpty else { return nil }
    return PhaseChange(
      type: "pause", title: "pause admission webhooks", host: objects.api.host,
      reason: "their pods may not run during the restore", instructions: [Self.instruction])
  }

  /// Returns the phases that restore each webhook's policy when it serves, or after `limit` seconds.
  ///
  /// Webhooks with paused backends come last. Those backends are often operators, which start applications.
  package func resumePhases(_ scope: WorkloadPause.Scope, limit: Int = 600) throws(Diagnostic)
    -> [PhaseChange]
  {
    let late = resumable.filter { webhook in
      backends(of: webhook).contains { $0.resumePatch != nil }
    }.map(\.configuration)
    let rounds = [
      resumable.filter { !late.contains($0.configuration) },
      resumable.filter { late.contains($0.configuration) },
    ]
    var phases: [PhaseChange] = []
    for round in rounds where !round.isEmpty {
      let workloads = round.flatMap { backends(of: $0) }
      let start = try WorkloadPause(objects: objects).resume(scope, among: workloads)
      phases.append(resumePhase(of: round, after: start, limit: limit))
    }
    return phases
  }

  private func resumePhase(
    of round: [AdmissionWebhooks.Webhook], after start: PhaseChange?, limit: Int
  ) -> PhaseChange {
    // Do not wait for a webhook that was uninstalled or scaled to zero before the move.
    let services = round.filter { webhook in
      backends(of: webhook).contains { $0.isActive || $0.resumePatch != nil }
    }.compactMap { $0.service?.description }.uniqued()
    let wait = renderScript(
      .webhooksServing(services: services.joined(separator: " "), limit: limit))
    let configurations = round.map(\.configuration).uniqued()
    let fields = configurations.map { FieldChange($0, before: "paused") }
    let instructions: [Instruction] = [
      .run(titled: "wait until the webhooks serve", wait),
      .run(titled: "restore their failure policy", Self.policyScript("resume", configurations)),
    ]
    return PhaseChange(
      type: "pause", title: "resume admission webhooks", host: objects.api.host,
      fields: (start?.fields ?? []) + fields, reason: "applications must not bypass them",
      instructions: (start?.instructions ?? []) + instructions)
  }

  /// Returns the warnings about webhooks that have regained their policy without serving.
  ///
  /// The fix names the site's inventory, because the user's kubeconfig may point at another site. A drill prints no
  /// command, because its copy of the cluster is temporary.
  package func unavailableWarnings(_ scope: WorkloadPause.Scope, inventory: String) -> [Diagnostic]
  {
    resumable.filter { !objects.webhooks.isServing($0) }.map { webhook -> Diagnostic in
      let command = FixCommand.kubectl(webhook.failOpenArguments, on: objects.api.host).inventory(
        inventory)
      return Diagnostic(
        "admission webhook \(webhook.name) is unavailable, so the requests that it matches are rejected",
        reason: "Service \(webhook.service?.description ?? "") has no ready endpoint",
        remedy: scope == .drill
          ? "make sure that its pods can run at the target, then repeat the drill"
          : "fix its pods; or, to admit requests without it, run: \(command)",
        severity: .warning)
    }
  }

  /// The phase that deletes the marker.
  package var completionPhase: PhaseChange {
    let deletion = objects.api.run(
      ["delete", "validatingwebhookconfiguration", Self.marker, "--ignore-not-found"],
      titled: "delete the marker \(Self.marker)")
    return PhaseChange(
      type: "pause", title: "end the pause of admission webhooks", host: objects.api.host,
      reason: "they have their failure policy again", instructions: [deletion])
  }
}
