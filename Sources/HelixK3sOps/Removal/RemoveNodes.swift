import HelixK3s
package import HelixModel
package import HelixPlan
package import HelixSpec

/// `node remove` and `--lost`: removes nodes from the cluster permanently.
package struct RemoveNodes: ClusterOperation {
  let names: [String]
  /// Whether their machines are gone and must never start again.
  let isLost: Bool

  package init(names: [String], isLost: Bool) {
    self.names = names
    self.isLost = isLost
  }

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    let all = cluster.nodes(at: spec.name.location)
    let leaving = names.map { $0.lowercased() }.uniqued().map { name in
      LeavingNode(name: name, declared: all.first { $0.name == name })
    }
    // Each takes etcd to another number of voters, so they go one by one.
    var resources: [any Resource] = all.filter { node in !leaving.contains { $0.name == node.name }
    }
    .map { K3sServerURL(node: $0, leaving: leaving.map(\.name)) }
    let addresses = resources.map(\.address)
    if isLost {
      resources.insert(
        QuorumRecovery(cluster: cluster, lost: names, location: spec.name.location), at: 0)
    }
    var before: [ResourceAddress] = []
    for (place, node) in leaving.enumerated() {
      let removal = NodeRemoval(
        cluster: cluster, leaving: node, ahead: leaving.prefix(place).map(\.name),
        with: leaving.map(\.name), isLost: isLost, rewritten: addresses, after: before)
      before = [removal.address]
      resources.append(removal)
    }
    return resources
  }
}

/// A node that is to go, by its name in the cluster.
struct LeavingNode: Sendable {
  var name: String
  /// Nil for a node that is in no inventory: nobody can log in to its machine.
  var declared: K3sNode?

  var host: HostName { declared?.host ?? HostName(name) }
}
