package import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// `node remove` and `--lost`: removes nodes from the cluster permanently.
///
/// `NodeRemoval` lists the phases for each node.
package struct RemoveNodes: ClusterOperation {
  /// Host names or node names.
  let names: [String]
  /// Whether the machines are permanently lost and must never start again.
  let isLost: Bool
  package let purpose = OperationPurpose.removal

  package init(names: [String], isLost: Bool) {
    self.names = names
    self.isLost = isLost
  }

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    let all = cluster.nodes(at: spec.name.location, for: .apply)
    let nodeNames = names.map(spec.k3s.nodeName(forArgument:))
    let leaving = nodeNames.uniqued().map { name in
      LeavingNode(
        name: name, inventoryNode: all.first { $0.name == name },
        hostArgument: zip(names, nodeNames).first { $1 == name && $0.lowercased() != name }?.0)
    }
    let leavingNames = leaving.map(\.name)

    let recovery = QuorumRecovery(
      cluster: cluster, lostNodeNames: names, location: spec.name.location,
      cloudAgents: inventory.sitePools)
    let recoverQuorum = isLost ? [recovery] : []
    let repointRemainingNodes = all.filter { !leavingNames.contains($0.name) }
      .map { K3sServerURL(node: $0, leavingNodeNames: leavingNames) }
    // Each removal changes the number of voting members, so nodes are removed one at a time.
    var removals: [NodeRemoval] = []
    for node in leaving {
      removals.append(
        NodeRemoval(
          cluster: cluster, leavingNode: node, previouslyRemovedNodes: removals.map(\.name),
          allNodesToRemove: leavingNames, isLost: isLost,
          serverURLUpdates: repointRemainingNodes.map(\.address),
          after: removals.suffix(1).map(\.address)))
    }
    let phases: [[any Resource]] = [recoverQuorum, repointRemainingNodes, removals]
    return phases.flatMap(\.self)
  }
}

/// A node selected for removal.
struct LeavingNode: Sendable {
  var name: String
  /// The inventory entry for the node, if any.
  ///
  /// Without an entry, helix-infra cannot log in to the machine.
  var inventoryNode: K3sNode?
  /// The host name by which the user selected the node, if it differs from the node name.
  var hostArgument: String?

  var host: HostName { inventoryNode?.host ?? HostName(name) }
}
