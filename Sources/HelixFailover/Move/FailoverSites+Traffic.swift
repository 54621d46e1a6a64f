import HelixModel
import HelixSpec

/// The phase that switches traffic to the active site.
extension FailoverSites {
  func switchTraffic(to site: String) async throws {
    try await resetFormerRecords(except: site)
    let isHome = site == ClusterRecord.home
    let addresses = try await isHome ? homeAddresses(of: target) : addresses(of: site)
    try await apply(
      "switch traffic to site \(site)",
      SwitchTraffic(target: target, addresses: addresses, isHome: isHome),
      at: home)
  }

  /// Points the DNS record of a stopped target at the primary site, unless this move updates it.
  ///
  /// AWS gives the addresses of stopped machines to other customers.
  private func resetFormerRecords(except site: String) async throws {
    for name in ec2Targets where name != site {
      let former = try failoverTarget(name)
      guard former.hasDNSRecord(otherThanThatOf: target),
        let machines = try? await home.machines(of: name), machines.stopped > 0
      else { continue }
      try await apply(
        "reset the DNS record of \(name)",
        ResetTraffic(target: former, addresses: homeAddresses(of: former)), at: home)
    }
  }

  /// Returns the addresses that receive traffic: those of the agents, or of the servers if there are no agents.
  func addresses(of site: String) async throws -> [String] {
    let machines = try await home.machines(of: site).all
    let agents = machines.filter { $0.role == .agent }
    return (agents.isEmpty ? machines : agents).map(\.publicAddress)
  }

  private func homeAddresses(of target: FailoverTarget) -> [String] {
    if case .route53(_, _, let home) = target.target.dns { return home }
    guard let k3s = home.inventory.cluster?.k3s else { return [] }
    return (k3s.agents.isEmpty ? k3s.servers : k3s.agents).compactMap {
      home.inventory.host($0)?.connection.address
    }
  }
}
