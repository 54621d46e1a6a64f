import HelixCluster
package import HelixModel
package import HelixPlan

extension StatusQuery {
  /// Returns the next requests, or none if the observation is complete.
  ///
  /// All servers have the same objects, so only the first healthy server is queried. If no server is healthy, or that
  /// query fails to return the nodes and pods, the remaining running servers are queried. They are queried in parallel,
  /// so that their timeouts do not add up.
  package func followUp(to observation: Observation) -> [HostName: [FactRequest]] {
    let running = cluster.servers.compactMap { server -> (host: HostName, state: K3sHostState)? in
      guard let state = observation.value(of: K3sHostState.fact, on: server.host),
        state.unit(.server).isActive
      else { return nil }
      return (server.host, state)
    }
    var next = running.filter { observation.answer(NodeList.fact.request.id, on: $0.host) == nil }
    if let first = running.first(where: { $0.state.isHealthyServer }) {
      if next.contains(where: { $0.host == first.host }) {
        next = [first]
      } else if (observation.value(of: NodeList.fact, on: first.host) ?? nil) != nil,
        observation.value(of: ClusterAPIFacts.fact, on: first.host)?.hasNodesAndPods == true
      {
        next = []
      }
    }
    return Dictionary(uniqueKeysWithValues: next.map { ($0.host, objectRequests(for: $0.state)) })
  }

  /// Returns the object requests for a server.
  ///
  /// The node list is requested even if the API is not ready, because a response proves that the cluster is running.
  private func objectRequests(for state: K3sHostState) -> [FactRequest] {
    [NodeList.requestWithoutArguments] + (state.apiIsReady ? [ClusterAPIFacts.fact.request] : [])
      + (readsSnapshotUploads ? [SnapshotUploadStatus.fact.request] : [])
      + [poolHealthFact?.request].compactMap(\.self)
  }
}

extension K3sHostState {
  fileprivate var isHealthyServer: Bool {
    apiIsReady && serverCA != nil && etcdIsHealthy != false && !etcdIsLearner
  }
}
