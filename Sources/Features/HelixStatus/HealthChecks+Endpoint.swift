import HelixCluster
import HelixModel
import HelixSpec

extension HealthChecks {
  /// The errors for servers whose flannel has taken the virtual IP as the node's address.
  var flannelAddressProblems: [Diagnostic] {
    let cluster = statusFacts.cluster
    guard cluster.usesVirtualIP, cluster.providesNetwork, let endpoint = cluster.endpoint,
      let address = IPAddress(endpoint)
    else { return [] }
    return cluster.servers.filter {
      statusFacts.apiFacts?.conditions?[$0.nodeName]?.flannelAddresses.contains(address) == true
    }.map { server in
      Diagnostic(
        "flannel on \(server.host) uses virtual IP \(endpoint) as the node's address",
        reason: "traffic for the node's pods goes to the server that holds the virtual IP",
        remedy: "run \(.apply) to update keepalived's health check, then restart k3s:"
          + " \(.restart(server.host))",
        at: server.place)
    }
  }

  /// The warning for nodes that exchange pod traffic over VXLAN on public addresses.
  var publicVXLANWarnings: [Diagnostic] {
    let nodes = statusFacts.apiFacts?.conditions ?? [:]
    let exposed: [String] = nodes.filter { $0.value.flannelAddresses.first?.isPublic == true }.keys
      .sorted()
    guard statusFacts.cluster.serverSettings["flannel-backend"]?.texts ?? ["vxlan"] == ["vxlan"],
      nodes.count > 1,
      !exposed.isEmpty
    else { return [] }
    return [
      Diagnostic(
        "flannel uses VXLAN on the public addresses of \(shortList(exposed))",
        reason:
          "VXLAN is neither authenticated nor encrypted, so any host that reaches the port can reach the pods",
        remedy: "in a firewall, allow 8472/udp only from the addresses of the nodes",
        severity: .warning)
    ]
  }

  /// Returns an error for an endpoint that accepts connections but fails API requests.
  ///
  /// Returns nil if no server is ready. In that case the servers are the cause, and other checks report them.
  func endpointAPIError(_ address: String) -> Diagnostic? {
    let ready = statusFacts.cluster.servers.map(\.host).filter { host in
      statusFacts.hosts[host]?.state.map { $0.unit(.server).isActive && $0.apiIsReady } == true
    }
    guard !ready.isEmpty else { return nil }
    return Diagnostic(
      "API requests through the cluster endpoint \(address) fail",
      reason: "the endpoint accepts connections but does not serve an authenticated read, although"
        + " the API is ready on \(shortList(ready.map(\.rawValue)))",
      remedy: "make a load balancer use only ready servers; if the servers hold the virtual IP,"
        + " update its health check: \(.apply)")
  }
}
