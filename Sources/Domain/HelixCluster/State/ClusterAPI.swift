package import HelixModel
package import HelixPlan
import HelixSpec

/// Access to the Kubernetes API through the kubectl of a server.
package struct ClusterAPI: Sendable {
  /// The declared cluster.
  ///
  /// Its `managedHosts` property lists the hosts that the plan installs as nodes.
  package let cluster: K3sCluster
  private let operation: K3sOperation

  package init(cluster: K3sCluster, operation: K3sOperation) {
    self.cluster = cluster
    self.operation = operation
  }

  /// The availability of the Kubernetes API during this plan.
  package enum Availability: Sendable {
    /// The API of this server is available now.
    case available(HostName)
    /// The API of this server is available after the plan has started its k3s.
    case starting(HostName)
    case unavailable(Diagnostic)
  }

  package var requiredFacts: [FactQuery] { cluster.facts.clusterState }

  /// Returns the change for an object that is applied once k3s has started; only a new cluster is known to lack it.
  package func unreadObjectChange(_ creation: ResourceChange, _ facts: inout FactReader)
    throws(Diagnostic) -> ComparisonOutcome
  {
    guard try !ClusterState.read(cluster, for: operation, &facts).isNew else {
      return .change(creation)
    }
    var change: ResourceChange = creation
    (change.action, change.fields, change.isUncompared) = (.update, [], true)
    change.reason = "not compared, because k3s is stopped; applied again once it runs"
    return .change(change)
  }

  /// The server services to wait for before using the API, which may be briefly unavailable during a restart.
  package var serverServices: [ResourceAddress] {
    cluster.managedServers.map { ClusterState.service($0.host) }
  }

  /// The dependencies of a change to Kubernetes objects: server restarts, and container restarts after a restore.
  ///
  /// After a restore, webhooks, operators and DNS may use stale data until their containers restart.
  package var writeDependencies: [Dependency] {
    let containers = cluster.members.map {
      ResourceAddress(host: $0.host, kind: K3sResourceType.containers)
    }
    return Dependency.on(serverServices) + Dependency.on(containers, .finished)
  }

  package func availability(_ facts: inout FactReader) throws(Diagnostic) -> Availability {
    let clusterState = try ClusterState.read(cluster, for: operation, &facts)
    switch clusterState.status {
    case .running:
      return clusterState.runningServers.first.map { .available($0.host) }
        ?? .unavailable(noServerAvailableError)
    case .stopped: return starting(clusterState.serversWithData.first)
    case .new: return starting(cluster.servers.first)
    case .undetermined(let problem), .inconsistent(let problem): return .unavailable(problem)
    }
  }

  private func starting(_ server: K3sCluster.Member?) -> Availability {
    guard let server, cluster.managedHosts.contains(server.host) else {
      return .unavailable(noServerAvailableError)
    }
    return .starting(server.host)
  }

  private var noServerAvailableError: Diagnostic {
    Diagnostic(
      "no server of cluster \(cluster.name) is responding",
      reason: "Kubernetes objects are applied through a running server",
      remedy: "start the cluster first: apply the role \(RoleSpec.k3s.name) to its servers in an"
        + " earlier play")
  }

}
