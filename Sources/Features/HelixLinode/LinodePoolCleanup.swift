package import HelixCluster
import HelixK3sOps
package import HelixPlan
package import HelixSpec

/// The Linode pool cleanup that runs during a cluster reset.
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
