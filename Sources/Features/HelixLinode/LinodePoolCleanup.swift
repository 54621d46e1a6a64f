package import HelixCluster
import HelixK3sOps
package import HelixPlan
package import HelixSpec

/// The part of a reset that concerns Linode pools.
package struct LinodePoolCleanup: PoolCleanup {
  package init() {}

  package func emptinessCheck(of cluster: K3sCluster) -> any Resource {
    PoolEmptinessCheck(cluster: cluster)
  }

  package func autoscalerRemovals(of cluster: K3sCluster, in inventory: Inventory) -> [any Resource]
  {
    inventory.linode == nil ? [] : cluster.servers.map { AutoscalerRemoval(host: $0.host) }
  }
}
