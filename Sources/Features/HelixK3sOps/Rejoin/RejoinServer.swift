package import HelixCluster
import HelixK3s
package import HelixModel
package import HelixPlan
import HelixPreflight
package import HelixSpec

/// `node rejoin`: replaces a server's etcd member and its data, and keeps its Node, pods and volumes.
///
/// The server then joins through the resources of the k3s role, so `apply` can complete an interrupted rejoin.
package struct RejoinServer: ClusterOperation {
  /// A host name or a node name.
  let name: String
  package let purpose = OperationPurpose.recovery

  package init(name: String) { self.name = name }

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    var cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    guard !cluster.lostNodes.servers.contains(HostName(name)) else {
      throw Diagnostics(
        Diagnostic(
          "cannot rejoin \(name), which is declared lost",
          remedy: "omit --lost \(shellQuoted(name))"))
    }
    let server = try server(named: spec.k3s.nodeName(forArgument: name), in: cluster)
    cluster.managedHosts = [server.host]
    let node = cluster.node(server, .server, at: spec.name.location, for: .rejoin(server.host))

    let checkHost = K3sPreflight(node: node)
    let discardData = EtcdDataDiscard(node: node)
    let repointOtherNodes = cluster.nodes(at: node.location, for: node.operation).filter {
      $0.host != node.host
    }
    .map { JoinAddressUpdate(node: $0, server: node) }
    let phases: [[any Resource]] = [
      repointOtherNodes,
      cluster.virtualIPResources,
      node.binaryAndImageResources,  // only if the other servers have been upgraded
      node.joinResources,  // write the config, remove the etcd member, start k3s
      cluster.kubeconfigResources,
    ]
    return [checkHost, discardData] + RejoinPhase.wrapping(phases.flatMap(\.self), of: node)
  }

  private func server(named nodeName: String, in cluster: K3sCluster) throws(Diagnostics)
    -> K3sCluster.Member
  {
    if let server = cluster.servers.first(where: { $0.nodeName == nodeName }) { return server }
    if let agent = cluster.agents.first(where: { $0.nodeName == nodeName }) {
      throw Diagnostics(
        Diagnostic(
          "\(agent.host) is an agent", reason: "only servers have an etcd member to replace",
          remedy: EtcdDataDiscard.applyRemedy, at: agent.place))
    }
    let names = cluster.servers.map(\.host.rawValue)
    throw Diagnostics(
      Diagnostic(
        "cluster \(cluster.name) has no server \"\(name)\" in the inventory",
        remedy: suggestion(for: name, among: names) ?? "name one of: \(shortList(names))"))
  }
}
