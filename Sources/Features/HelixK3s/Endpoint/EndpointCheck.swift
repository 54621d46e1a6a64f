import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// Checks after an apply that the servers can reach the cluster's endpoint.
package struct EndpointCheck: Sendable {
  private let cluster: K3sCluster
  private let endpoint: Located<String>

  /// Returns nil if the inventory declares no endpoint.
  package init?(_ inventory: Inventory) {
    guard let spec = inventory.cluster, let endpoint = spec.k3s.endpoint,
      let cluster = try? K3sCluster(spec, inventory: inventory, managed: [])
    else { return nil }
    self.cluster = cluster
    self.endpoint = endpoint
  }

  /// The probes to run on each server.
  ///
  /// Every server probes the endpoint, because some load balancers do not route a client back to itself.
  package var requests: [HostName: [FactRequest]] {
    Dictionary(
      uniqueKeysWithValues: cluster.servers.map {
        ($0.host, [cluster.facts.endpointProbes.request])
      })
  }

  /// Returns a warning if the cluster responds at a server's address but not at the endpoint.
  package func warning(_ observation: Observation) -> Diagnostic? {
    guard let target = cluster.endpoint.map(cluster.hostAndPort), let server = cluster.servers.first
    else { return nil }
    let probes = cluster.servers.compactMap {
      observation.value(of: cluster.facts.endpointProbes, on: $0.host)
    }
    guard probes.contains(where: { $0.values.contains(where: \.isCluster) }),
      !probes.contains(where: { $0[target]?.isCluster == true })
    else { return nil }
    let address = isIPAddress(endpoint.value) ? yamlScalar(endpoint.value) : "IP_ADDRESS"
    return Diagnostic(
      "nothing answers on the endpoint https://\(target)",
      reason: "the servers respond at their own addresses, but the kubeconfig uses the endpoint",
      remedy: cluster.usesVirtualIP
        ? "read the log of keepalived on each server, for example:"
          + " \(.asRoot("journalctl -u keepalived -n 50 --no-pager", on: server.host))"
        : "check the load balancer, DNS name or kube-vip that provides it; to let the servers hold"
          + " a virtual IP instead, set endpoint: { address: \(address) }",
      at: endpoint.location, severity: .warning)
  }
}
