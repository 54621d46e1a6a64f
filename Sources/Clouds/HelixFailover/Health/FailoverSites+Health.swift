import FoundationEssentials
import HelixApp
import HelixClusterRecord
import HelixKubernetes
import HelixModel
import HelixVolumes

/// The phases that check whether a site works.
extension FailoverSites {
  func health(through api: KubernetesAPI) -> SiteHealth {
    SiteHealth(api: api, target: target.target, purpose: outline == nil ? .drill : .failover)
  }

  /// Runs a health check at a site, unless `--skip-checks` is set.
  func require(at name: SiteName, _ phase: (SiteHealth) -> PhaseChange) async throws {
    guard !skipsChecks else { return }
    let api = try await objects(at: name).api
    try await runner.apply(
      phase(health(through: api)), at: home.platform(of: name).hosts(), skipsUnreachableHosts: true)
  }

  /// Records the workloads that do not fail the drill, because they were already unready at `time`.
  func recordWorkloads(unreadyAt time: Date, at site: Site) async throws {
    let api = try await site.objects().api
    workloadsUnreadyBefore = try await site.read(
      health(through: api).workloads(unreadyAt: time), on: api.host)
  }

  /// Warns about the restored workloads that are not ready, without waiting for them.
  func listUnreadyWorkloads(at name: SiteName) async throws {
    let remedy: Remedy = "check the pods and their events at that site"
    try await runner.runBestEffort("the workloads at \(name) were not checked", remedy: remedy) {
      let api = try await objects(at: name).api
      let unready = try await home.platform(of: name).hosts().read(
        health(through: api).unreadyWorkloads, on: api.host)
      guard !unready.isEmpty else { return }
      var warning = Diagnostic(
        "these workloads are not ready at site \(name)",
        reason: outline == nil
          ? "they were unready before, lack a volume that is not restored, or need more nodes"
          : "they may still be starting",
        remedy: outline == nil ? "see docs/guides/drills.md#results" : remedy, severity: .warning)
      warning.items = unready
      ui.report([warning])
    }
  }
}
