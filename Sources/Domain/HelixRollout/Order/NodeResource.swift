package import HelixCluster
package import HelixModel
package import HelixPlan
import HelixSpec

/// A resource that belongs to one node of the cluster.
package protocol NodeResource: Resource {
  /// The resource type name used in resource addresses.
  static var kind: String { get }
  var node: K3sNode { get }
  /// The facts that the resource reads in addition to the host state and the cluster state.
  var ownFacts: [FactQuery] { get }
}

extension NodeResource {
  package var address: ResourceAddress { node.address(Self.kind) }

  package var location: SourceLocation? { node.location }

  package var dependencies: [Dependency] { dependencies(on: []) }

  /// Returns dependencies on the given resources.
  ///
  /// The result also makes `--target` include the servers earlier in the rollout.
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
    try ClusterState.read(node, &facts).quorum
  }

  /// Refuses the change if a server is unreachable, because the server may hold the cluster's data.
  ///
  /// A change to an unreachable agent is only deferred.
  package func outcome(
    whenUnreachable failure: Diagnostic, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome {
    guard node.role == .server else { return .deferred(failure) }
    // Suggest removing a lost server only if the cluster is running, because removal is impossible otherwise.
    guard !failure.isHostUp, let state = try? ClusterState.read(node, &facts),
      case .running = state.status
    else { return .refused(failure) }
    return .refused(state.changeRefusal(to: .server) ?? failure)
  }

  /// Returns the server on which to run kubectl, preferring a server other than the node itself.
  package func kubectlHost(_ clusterState: ClusterState) -> HostName? {
    clusterState.apiServer(for: node)?.host ?? clusterState.runningServers.first?.host
  }
}
