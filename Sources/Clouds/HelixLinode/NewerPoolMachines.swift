import HelixCluster
import HelixLinodeAPI
import HelixModel
import HelixPlan
import HelixSpec

/// Reports the machines of a pool that a rollback leaves at a newer version.
struct NewerPoolMachines: Resource {
  let pool: LinodePool

  var address: ResourceAddress {
    ResourceAddress(.provider("linode"), kind: "pool-version", name: pool.name)
  }
  var requiredFacts: [FactQuery] {
    pool.api.requiredFacts + [FactQuery(pool.machinesFact, on: .linode)]
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let state = try ClusterState.read(pool.cluster, for: .apply, &facts)
    let nodes = state.nodes.filter { $0.value.pool == pool.name }
    // Without Linode's list, the nodes are still worth reporting.
    let machines: [LinodeMachine]? = facts.observation.value(of: pool.machinesFact, on: .linode)?
      .machines(ofClusterOn: pool.cluster.servers.map(\.host), facts.observation)?
      .filter { $0.pool == pool.name && !$0.isLeaving && !$0.isPoweredOff }
    let newer = state.newerProviderIDs
    // A restore drops the nodes of the machines that were created after the snapshot.
    let joined = Set(nodes.values.compactMap(\.providerID))
    let names: [String] =
      machines?.filter { newer.contains($0.providerID) || !joined.contains($0.providerID) }
      .map(\.name) ?? nodes.filter { $0.value.providerID.map(newer.contains) == true }.map(\.key)
    guard !names.isEmpty else { return .unchanged(reason: "no node has a newer version") }
    let size = min(max(machines?.count ?? nodes.count, pool.pool.minimum), pool.pool.maximum)
    return .unchanged(
      reason: "a rollback replaces no instances",
      warning: Diagnostic(
        "instances of pool \(pool.name) have a newer version or no node: \(shortList(names.sorted()))",
        reason: "a rollback does not replace them, because that deletes their local volumes",
        remedy:
          "to replace the instances of pool \(pool.name), run \(.scalePool(pool.name, to: size))",
        at: pool.pool.name.location, severity: .warning))
  }

  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) -> Goal? {
    guard case .unchanged(_, let warning?) = outcome, let remedy = warning.remedy else {
      return nil
    }
    return Goal(resources: [], reached: nil, next: "Next, " + remedy, incomplete: nil)
  }
}

extension ClusterState {
  /// The provider IDs of the nodes that are newer than both `k3s.version` and every server, as after a rollback.
  var newerProviderIDs: Set<String> {
    let newest: K3sVersion = serverVersions.reduce(cluster.version.value, max)
    return Set(nodes.values.filter { ($0.version ?? newest) > newest }.compactMap(\.providerID))
  }
}
