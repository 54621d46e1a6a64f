package import HelixCluster
import HelixLinodeAPI
package import HelixModel
package import HelixPlan
package import HelixSpec

/// The Linode pools, as the rest of helix-infra uses them.
package struct LinodePoolProvider: PoolProvider {
  package let role: RoleSpec = LinodePoolRole.role
  package let selfDriftingTypes: Set<String> = [
    AutoscalerService.kind, LinodePool.kind, LinodePool.kindWithVolumes,
  ]

  /// A pool has a second address for its machines with volumes, and a new claim moves a machine to that address.
  package func poolAddress(of address: ResourceAddress) -> ResourceAddress {
    address.kind == LinodePool.kindWithVolumes
      ? ResourceAddress(address.scope, kind: LinodePool.kind, name: address.name) : address
  }

  package func healthFact(in inventory: Inventory) -> Fact<PoolHealth?>? {
    guard let spec = inventory.linode, !spec.pools.isEmpty else { return nil }
    return PoolRecord.fact.map(
      { (record: PoolRecord?) -> PoolHealth? in record?.health(of: spec) },
      summary: { $0 == nil ? "no response" : "readable" })
  }

  package func upgradeCheck(after call: RoleCall, in inventory: Inventory) throws(Diagnostics) -> (
    any Resource
  )? {
    try PoolsLeftBehind(after: call, in: inventory)
  }

  package func resetResources(of cluster: K3sCluster, in inventory: Inventory) -> (
    check: any Resource, removals: [any Resource]
  ) {
    let servers: [HostName] = inventory.linode == nil ? [] : cluster.servers.map(\.host)
    return (PoolEmptinessCheck(cluster: cluster), servers.map { AutoscalerRemoval(host: $0) })
  }

  package func operation(_ action: PoolAction) -> any ClusterOperation {
    switch action {
    case .resetVersions: ResetPoolVersions()
    case .delete(let nodes): DeletePoolMachines(disposableNodes: nodes)
    case .powerOff(let nodes, let hash):
      SwitchPoolMachines.off(deleting: nodes, recordedCAHash: hash)
    case .powerOn: SwitchPoolMachines.on
    }
  }
}
