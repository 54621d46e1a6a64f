import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan

/// The result of an authenticated read that a server sends through the cluster's endpoint.
enum EndpointRequest: Sendable, Hashable {
  case served, failed
  /// The endpoint did not accept the client certificate, for example because a load balancer terminates TLS.
  case rejected
  /// The server has no usable admin certificate.
  case notSent

  /// Returns whether the results show that the endpoint serves no requests.
  ///
  /// A response on any server rules out an outage. Requests from other servers may fail only because the load balancer
  /// cannot route a server's traffic back to that server.
  static func indicatesOutage(_ results: [EndpointRequest]) -> Bool {
    results.contains(.failed) && !results.contains(.served) && !results.contains(.rejected)
  }

  /// Returns nil if the cluster has no endpoint.
  static func fact(of cluster: K3sCluster, on server: HostName) -> Fact<EndpointRequest>? {
    cluster.endpointURL.map { fact(url: $0, tls: cluster.dataDirectory(of: server, .server).tls) }
  }

  static func fact(url: String, tls: String) -> Fact<EndpointRequest> {
    Fact<EndpointRequest>(
      "k3s-endpoint-request",
      command: .endpointRequest(url: url, tls: tls),
      parse: { (answer) throws(Diagnostic) in
        let lines = FactLines(answer.output)
        if lines.has("served") { return .served }
        return lines.has("rejected") ? .rejected : lines.has("failed") ? .failed : .notSent
      },
      summary: { "\($0)" })
  }
}
