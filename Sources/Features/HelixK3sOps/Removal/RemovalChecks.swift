import HelixCluster
import HelixModel
import HelixSpec

extension K3sHostState {
  /// Whether k3s runs on the host, is enabled, or has left data.
  var hasK3s: Bool {
    datastore != nil || serverCA != nil || agentCA != nil
      || units.values.contains { $0.isActive || $0.isStarting || $0.isEnabled }
  }
}

extension ClusterState {
  /// Returns an error if the host belongs to another cluster, whose data must not be deleted.
  func foreignClusterError(of host: HostName, _ state: K3sHostState) -> Diagnostic? {
    guard ca != nil, let other = state.serverCA ?? state.agentCA, !isClusterCA(other) else {
      return nil
    }
    return Diagnostic(
      "\(host) belongs to a different cluster",
      reason:
        "its CA hash is \(abbreviatedHash(other)); continuing would delete that cluster's data on the host",
      remedy: "check the host's address in the inventory",
      at: .host(host, address: address(of: host)))
  }

  /// Returns an error if an unsupported installation layout prevents removing the node.
  ///
  /// For an agent, only the agent's own layout is checked.
  func layoutRefusal(forRemovalOf leaving: LeavingNode, _ state: K3sHostState?) -> Diagnostic? {
    guard let node = leaving.inventoryNode else {
      let isInEtcd = nodes[leaving.name]?.etcd != nil || orphanedMembers.contains(leaving.name)
      return isInEtcd ? unsupportedLayout : nil
    }
    return node.role == .server
      ? unsupportedLayout : state.flatMap { hostLayoutRefusal(node.member, .agent, $0) }
  }
}
