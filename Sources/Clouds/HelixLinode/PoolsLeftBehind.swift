import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// Reports that an upgrade leaves the pools and their autoscaler at the old version.
package struct PoolsLeftBehind: Resource {
  private let cluster: K3sCluster
  private let pools: [String]

  /// Returns nil unless this is the first call of the role that upgrades the cluster, and the pools do not follow it.
  package init?(after call: RoleCall, in inventory: Inventory) throws(Diagnostics) {
    guard let spec = inventory.cluster, let linode = inventory.linode, !linode.pools.isEmpty,
      PoolPause(inventory) == nil, call.earlierHostsByRole[call.role] == nil,
      [RoleSpec.k3s.name, RoleSpec.systemUpgrade.name].contains(call.role)
    else { return nil }
    cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    pools = linode.pools.map(\.name.value)
    // Only an upgrade over SSH knows the servers' next version when it plans the pools.
    let leavesPools =
      call.role == RoleSpec.systemUpgrade.name
      || cluster.upgradesOverSSH && !call.laterRoles.contains(LinodePoolRole.role.name)
    guard leavesPools else { return nil }
  }

  package var address: ResourceAddress { ResourceAddress(.cluster, kind: "pool-version") }
  package var requiredFacts: [FactQuery] { cluster.facts.clusterState }

  package func followUpFacts(_ facts: inout FactReader) -> [FactQuery] {
    guard let state = try? ClusterState.read(cluster, for: .apply, &facts),
      outdatedVersion(state) != nil
    else {
      return []
    }
    return cluster.servers.map { FactQuery(InstalledAutoscaler.presenceFact, on: $0.host) }
  }

  /// Returns the oldest version of a server, if this run upgrades it.
  private func outdatedVersion(_ state: ClusterState) -> K3sVersion? {
    state.serverVersions.filter { $0 < cluster.version.value }.min()
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let state = try ClusterState.read(cluster, for: .apply, &facts)
    guard let oldest = outdatedVersion(state) else {
      return .unchanged(reason: "the servers are not upgraded")
    }
    let hasAutoscaler: Bool = cluster.servers.contains {
      facts.observation.value(of: InstalledAutoscaler.presenceFact, on: $0.host)?.binaryChecksum
        != nil
    }
    guard hasAutoscaler || state.nodes.values.contains(where: { $0.pool != nil }) else {
      return .unchanged(reason: "no pool is in use")
    }
    return .unchanged(
      reason: "not part of this run",
      warning: Diagnostic(
        "this upgrade leaves Linode pools behind: \(pools.joined(separator: ", "))",
        reason: "new machines and cluster-autoscaler stay at the version for \(oldest)",
        remedy: "afterwards, \(Self.advice)", severity: .warning))
  }

  package func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) -> Goal? {
    guard case .unchanged(_, .some) = outcome else { return nil }
    return Goal(
      resources: [], reached: nil, next: "To update the Linode pools, \(Self.advice).",
      incomplete: nil)
  }

  private static let advice: String = "apply a playbook with the role \(LinodePoolRole.role.name)"
}
