import HelixModel
import HelixSpec

/// The phase that switches traffic to the active site.
extension FailoverSites {
  func switchTraffic(to site: String) async throws {
    try await resetFormerRecords(except: site)
    let isHome = site == ClusterRecord.home
    let addresses = try await isHome ? home.homeAddresses(of: target) : home.addresses(of: target)
    try await runner.apply(
      "switch traffic to site \(site)",
      SwitchTraffic(target: target, addresses: addresses, site: site),
      at: home)
  }

  /// Points the DNS record of a stopped target at the primary site, unless this move updates it.
  ///
  /// AWS gives the addresses of stopped machines to other customers.
  private func resetFormerRecords(except site: String) async throws {
    for name in siteTargets where name != site {
      let former = try failoverTarget(name)
      guard former.hasDNSRecord(otherThanThatOf: target),
        let machines = try? await home.machines(of: name), machines.stopped > 0
      else { continue }
      try await runner.apply(
        "reset the DNS record of \(name)",
        ResetTraffic(target: former, addresses: home.homeAddresses(of: former)), at: home)
    }
  }
}

extension Site {
  /// Returns the addresses that receive a target's traffic: those of the fixed agents, or else of the servers.
  func addresses(of target: FailoverTarget) async throws -> [String] {
    guard target.target.platform == .ec2 else {
      return try await read(target.eksState, of: target).addresses
    }
    let machines = try await machines(of: target.target.name.value).all
    let agents = machines.filter { $0.role == .agent }
    return (agents.isEmpty ? machines : agents).map(\.publicAddress)
  }

  /// Returns the addresses of a target's DNS record while the primary site is active.
  func homeAddresses(of target: FailoverTarget) -> [String] {
    if case .route53(_, _, let home) = target.target.dns { return home }
    guard let k3s = inventory.cluster?.k3s else { return [] }
    return (k3s.agents.isEmpty ? k3s.servers : k3s.agents).compactMap {
      inventory.host($0)?.connection.address
    }
  }
}
