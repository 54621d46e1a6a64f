import HelixApp
import HelixClusterRecord
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixVolumes

/// The phases that pause and resume admission webhooks.
extension FailoverSites {
  /// Pauses the webhooks that the start of k3s has not paused, or that have become fail-closed again.
  func pauseWebhooks(among objects: ClusterObjects, at site: Site) async throws {
    guard let phase = WebhookPause(objects: objects).pausePhase else { return }
    try await runner.apply(phase, at: site)
  }

  /// Resumes any paused webhooks with their backends, and returns the updated objects.
  func resumeWebhooks(
    _ scope: WorkloadPause.Scope, among objects: ClusterObjects, at name: SiteName
  ) async throws -> ClusterObjects {
    let webhooks = objects.webhooks
    guard webhooks.pausedSince != nil || webhooks.all.contains(where: \.isPaused),
      !objects.api.isEKS
    else { return objects }
    let site = try loadSite(name)
    for phase in try WebhookPause(objects: objects).resumePhases(scope) {
      try await runner.apply(phase, at: site, skipsUnreachableHosts: true)
    }
    let resumed = WebhookPause(objects: try await site.objects())
    ui.report(resumed.unavailableWarnings(scope, inventory: site.path))
    // The source of a move, also of a cancelled one, may have served traffic since an earlier pause.
    let isDestination = await heldRecord.record.destination == name
    let isStarting = scope == .drill || (isDestination && outline?.origin != .neverLeft)
    if let fact = MissedPods.fact(of: resumed, mayServeTraffic: !isStarting) {
      try await runner.runBestEffort(
        "admission webhooks may have missed the pods that started during the pause",
        remedy: "restart the workloads that need their changes or checks"
      ) {
        let missed = try await site.read(fact, on: resumed.objects.api.host)
        ui.report(missed.warnings)
        guard let phase = missed.recreationPhase else { return }
        try await runner.apply(phase, at: site, skipsUnreachableHosts: true)
      }
    }
    try await runner.apply(resumed.completionPhase, at: site, skipsUnreachableHosts: true)
    return resumed.objects
  }
}
