package import HelixCluster
package import HelixModel
package import HelixPlan
import HelixSpec

/// A resource that belongs to one node of the cluster.
package protocol NodeResource: Resource {
  /// The name of the resource type in addresses.
  static var kind: String { get }
  var node: K3sNode { get }
  /// The facts that the resource reads in addition to the host state and the cluster state.
  var ownFacts: [FactQuery] { get }
}

extension NodeResource {
  package var address: ResourceAddress { node.address(Self.kind) }

  package var location: SourceLocation? { node.location }

  package var dependencies: [Dependency] { dependencies(on: []) }

  /// Returns dependencies on the given resources, and selects the servers that roll out earlier.
  package func dependencies(on required: [ResourceAddress]) -> [Dependency] {
    let servers = node.cluster.managedServers.prefix { $0.host != node.host }
    return Dependency.on(required)
      + Dependency.on(
        servers.flatMap { node.cluster.lastRolloutResources(of: $0.host, .server) }, .selected)
  }

  package var requiredFacts: [FactQuery] {
    node.cluster.facts.clusterState + [FactQuery(K3sHostState.fact, on: node.host)] + ownFacts
  }

  package func quorum(_ facts: inout FactReader) throws(Diagnostic) -> Quorum? {
    try ClusterState.read(node.cluster, &facts).quorum
  }

  /// Refuses an unreachable server, which may hold the cluster's data, and defers an unreachable agent.
  package func outcome(
    whenUnreachable failure: Diagnostic, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome {
    guard node.role == .server else { return .deferred(failure) }
    // Only a running cluster can remove a lost server.
    guard !failure.isAccessDenied, let state = try? ClusterState.read(node.cluster, &facts),
      case .running = state.status
    else { return .refused(failure) }
    return .refused(state.changeRefusal(to: .server) ?? failure)
  }
}

extension NodeResource {
  /// Returns the server that runs kubectl for the node: another one if possible.
  package func kubectlHost(_ clusterState: ClusterState) -> HostName? {
    clusterState.apiServer(for: node)?.host ?? clusterState.runningServers.first?.host
  }
}
