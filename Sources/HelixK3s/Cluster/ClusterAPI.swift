package import HelixModel
package import HelixPlan

/// Access to the cluster's API: on a server, through its own kubectl.
package struct ClusterAPI: Sendable {
  /// Whose managed hosts are those that the plan makes nodes.
  package let cluster: K3sCluster

  package init(cluster: K3sCluster) {
    self.cluster = cluster
  }

  /// How the cluster can be reached in this plan.
  package enum Availability: Sendable {
    /// A server answers now.
    case available(HostName)
    /// A server answers once its k3s has been started by this plan.
    case starting(HostName)
    case unavailable(Diagnostic)
  }

  package var requiredFacts: [FactQuery] { cluster.facts.clusterState }

  /// The API may be gone for a moment while a server is restarted, so those come first.
  package var waits: [ResourceAddress] {
    cluster.managedServers.map { ClusterState.service($0.host) }
  }

  package func availability(_ facts: inout FactReader) throws(Diagnostic) -> Availability {
    let clusterState = try ClusterState.read(cluster, &facts)
    switch clusterState.status {
    case .running:
      return clusterState.runningServers.first.map { .available($0.host) }
        ?? .unavailable(nobodyAnswers)
    case .stopped: return starting(clusterState.serversWithData.first)
    case .new: return starting(cluster.servers.first)
    case .unseen(let silence), .unclear(let silence): return .unavailable(silence)
    }
  }

  private func starting(_ server: K3sCluster.Member?) -> Availability {
    guard let server, cluster.managed.contains(server.host) else {
      return .unavailable(nobodyAnswers)
    }
    return .starting(server.host)
  }

  private var nobodyAnswers: Diagnostic {
    Diagnostic(
      "no server of \(cluster.name) answers",
      reason: "objects are applied through a running server",
      remedy: "start the cluster first: give its servers \(K3sRole.role.name) in an earlier play")
  }

}
