import HelixAWS
import HelixApp
import HelixClusterRecord
import HelixModel
import HelixSpec

/// The phase that switches traffic to the active site.
extension FailoverSites {
  func switchTraffic(to site: SiteName) async throws {
    guard site != .home else { return try await checkAndSwitchTraffic(to: site) }
    try await home.drillDeadline(of: target).cleanUp(with: runner) {
      try await checkAndSwitchTraffic(to: site)
    }
  }

  private func checkAndSwitchTraffic(to site: SiteName) async throws {
    try await resetDNSOfStoppedTargets(except: site)
    do {
      try await require(at: site) { $0.servingPhase }
      try await runChecksAndUpdateDNS(of: site)
    } catch let failure as Failure where failure.status != .interrupted {
      try await listUnreadyWorkloads(at: site)
      throw failure
    }
    try await listUnreadyWorkloads(at: site)
  }

  private func runChecksAndUpdateDNS(of site: SiteName) async throws {
    let isHome = site == .home
    let addresses =
      try await isHome ? home.homeAddresses(of: target) : home.platform(of: target.name).addresses()
    try await runner.apply(
      "switch traffic to site \(site)",
      TargetOperation.switchTraffic(of: target, to: addresses, site: site),
      at: home)
  }

  /// Resets the DNS records of stopped targets to the primary site's addresses.
  ///
  /// This is needed because AWS reassigns the addresses of stopped machines to other customers. The DNS record updated
  /// by this failover or failback is skipped.
  private func resetDNSOfStoppedTargets(except site: SiteName) async throws {
    for name in siteTargets where name != site {
      let former = try failoverTarget(name)
      guard former.hasDNSRecord(otherThanThatOf: target),
        let machines = try? await home.platform(of: name).cloudState().machines,
        machines.stoppedCount > 0
      else { continue }
      try await runner.apply(
        "reset the DNS record of \(name)",
        TargetOperation.resetTraffic(of: former, to: home.homeAddresses(of: former)), at: home)
    }
  }
}

extension Site {

  /// Returns the addresses that a target's DNS record should contain while the primary site is active.
  func homeAddresses(of target: FailoverTarget) -> [String] {
    if case .route53(_, _, let home) = target.target.dns { return home }
    guard let k3s = inventory.cluster?.k3s else { return [] }
    return (k3s.agents.isEmpty ? k3s.servers : k3s.agents).compactMap {
      inventory.host($0)?.connection.address
    }
  }
}
