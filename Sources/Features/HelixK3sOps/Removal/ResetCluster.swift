package import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// `reset`: uninstalls k3s from all hosts.
package struct ResetCluster: ClusterOperation {
  package static let uninstallStepName = "uninstall"
  package static let snapshotName = "before-reset"

  /// The local directory for the final snapshot, or nil to skip the snapshot.
  let snapshotDirectory: String?
  let pools: (any PoolProvider)?
  package let purpose = OperationPurpose.removal

  package init(snapshotDirectory: String?, pools: (any PoolProvider)?) {
    self.snapshotDirectory = snapshotDirectory
    self.pools = pools
  }

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    let snapshot = snapshotDirectory.map {
      SnapshotSave(
        cluster: cluster, name: Self.snapshotName, copyDirectory: $0, isFinalSnapshot: true)
    }
    let saved = snapshot.map { [$0.address] } ?? []
    let cleanup = pools?.resetResources(of: cluster, in: inventory)
    let poolChecks: [any Resource] = cleanup.map { [$0.check] } ?? []
    let nodes = cluster.nodes(at: spec.name.location, for: .apply)
    // Agents are uninstalled first: without servers they would retry their connection forever.
    let agents = nodes.filter { $0.role == .agent }.map {
      Uninstallation(node: $0, after: saved + poolChecks.map(\.address))
    }
    let servers = nodes.filter { $0.role == .server }.map {
      Uninstallation(node: $0, after: saved + agents.map(\.address))
    }
    let autoscalers: [any Resource] = cleanup?.removals ?? []
    return (snapshot.map { [$0] } ?? []) + poolChecks + autoscalers + agents + servers
  }
}
