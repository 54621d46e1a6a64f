import HelixCluster
import HelixModel

extension HealthChecks {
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
        + " update its health check: helix-infra apply")
  }
}
