/// The add-ons without which k3s does not complete its start.
///
/// An agent reports to systemd that it is ready only after its network policy controller has started (k3s
/// pkg/agent/run.go, `startNetwork`). That controller waits until the Node is initialized and, since k3s commit
/// 7e253dbf0, until it is Ready (pkg/agent/netpol/netpol.go). A network plugin or a cloud controller from the manifests
/// is installed only after all nodes have joined, so the join must not wait for that report.
extension K3sCluster {
  /// Whether k3s's own cloud controller is disabled, so that another one may own the addresses of Nodes.
  package var disablesCloudController: Bool {
    serverSettings["disable-cloud-controller"]?.texts == ["true"]
  }

  private var enforcesNetworkPolicy: Bool {
    serverSettings["disable-network-policy"]?.texts != ["true"]
  }

  /// The taints that explain why the unit of a registered agent is still starting.
  package var startupTaints: [String] {
    guard enforcesNetworkPolicy else { return [] }
    return (providesNetwork ? [] : ["node.kubernetes.io/not-ready"])
      + (disablesCloudController ? ["node.cloudprovider.kubernetes.io/uninitialized"] : [])
  }

  /// Returns whether the agent of a Node may still be starting only because an add-on is missing.
  package func mayAwaitAddOn(_ live: LiveNode) -> Bool {
    enforcesNetworkPolicy && live.isReporting
      && (disablesCloudController || !providesNetwork && !live.isReady)
  }
}
