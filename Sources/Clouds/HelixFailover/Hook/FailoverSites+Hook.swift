import HelixApp
import HelixCluster
import HelixClusterRecord
import HelixModel
import HelixSpec
import HelixVolumes

/// The phases that run the hooks of targets.
extension FailoverSites {
  func hooks(for snapshot: ClusterRecord.Snapshot?, at name: SiteName) -> [SiteHook] {
    SiteHook.all(
      of: target.target, from: snapshot.map { SiteName($0.from) }, to: name,
      among: home.inventory.siteTargets)
  }

  func hasHooks(for snapshot: ClusterRecord.Snapshot?, at name: SiteName) -> Bool {
    !hooks(for: snapshot, at: name).isEmpty
  }

  /// Sets the `HookMark` before k3s first starts from a restored snapshot.
  func markHooksPending(at name: SiteName) async throws {
    let site = try loadSite(name)
    let snapshot = await heldRecord.record.snapshot
    guard hasHooks(for: snapshot, at: name), let server = site.firstServer else { return }
    try await runner.apply(HookMark.setPhase(on: server), at: site)
  }

  func runPendingHooks(at name: SiteName) async throws {
    let site = try loadSite(name)
    guard let server = site.firstServer, try await site.read(HookMark.fact, on: server) else {
      return
    }
    // k3s is stopped if the site was fenced after an earlier attempt.
    if try await !site.isAPIReady() {
      try await runner.apply(RestoreMark.startK3sPhase(on: server, isLast: true), at: site)
    }
    let snapshot = await heldRecord.record.snapshot
    try await run(hooks(for: snapshot, at: name), at: name, isDrill: false)
    try await runner.apply(HookMark.removalPhase(on: server), at: site)
  }

  /// Runs the hooks in an isolated drill cluster, and then repeats the isolation, which they may have undone.
  func runDrillHooks(for snapshot: ClusterRecord.Snapshot, at name: SiteName) async throws {
    guard hasHooks(for: snapshot, at: name) else { return }
    try await run(hooks(for: snapshot, at: name), at: name, isDrill: true)
    let isolation = DrillIsolation(objects: try await objects(at: name), target: target.target)
    try await runner.apply(isolation.phase, at: loadSite(name))
  }

  private func run(_ hooks: [SiteHook], at name: SiteName, isDrill: Bool) async throws {
    // No pod serves the webhooks yet, so those that fail closed would reject the hook's requests.
    if !hooks.isEmpty { try await pauseWebhooks(among: objects(at: name), at: loadSite(name)) }
    for hook in hooks {
      let inventory = try loadSite(hook.site).inventory
      let (_, spec) = try inventory.failoverSpecs()
      let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
      let command = LocalCommand(
        type: "hook", title: "run the hook of \(hook.target) for site \(hook.site)",
        command: hook.command, variables: hook.variables(cluster, isDrill: isDrill), timeout: 600,
        avoidsDownEndpoint: true)
      do {
        try await run(command, at: name)
      } catch let failure as Failure where failure.status != .interrupted && !isDrill {
        let record = await heldRecord.record
        throw Failure(failure.status, record.unfinishedHookError)
      }
    }
  }
}
