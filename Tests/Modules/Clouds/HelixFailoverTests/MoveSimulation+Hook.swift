@testable import HelixClusterRecord

extension MoveSimulation {
  func runHook(at name: SiteName) throws {
    guard state(of: name) == .running, let site = sites[name], !chance(percent: 20) else {
      throw Refusal()
    }
    if !site.volumes.isSchedulerDisabled {
      recordViolation("the hook runs at \(name) while pods are scheduled")
    }
    if site.volumes.mark == .unpaused {
      recordViolation("the hook runs at \(name) before the pause")
    }
  }

  func requireHook(beforeSchedulingAt name: SiteName) {
    if sites[name]?.needsHook == true {
      recordViolation("pods are scheduled at \(name) with another site's settings")
    }
    if history.last?.isHookPending == true {
      recordViolation("pods are scheduled at \(name), but a move back would discard their writes")
    }
  }
}

extension MoveSimulation.Phases {
  func hasHooks(for snapshot: ClusterRecord.Snapshot?, at site: SiteName) -> Bool {
    simulation.hasHook && hasEtcd(site)
  }

  func runPendingHooks(at site: SiteName) async throws {
    guard await simulation.sites[site]?.needsHook == true else { return }
    try await simulation.step(held, "run the hook at \(site)") { try $0.runHook(at: site) }
    try await simulation.step(held, "unmark the hook at \(site)") {
      $0.sites[site]?.needsHook = false
    }
  }
}
