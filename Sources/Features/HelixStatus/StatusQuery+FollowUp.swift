import HelixCluster
package import HelixModel
package import HelixPlan

extension StatusQuery {
  /// The next requests for the cluster's objects; empty when the observation is complete.
  ///
  /// All servers have the same objects, so the first healthy one is asked. If there is none, or it does not
  /// return the nodes and pods, all other running servers are asked at once: their timeouts must not add up.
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

  /// Returns the requests for a server; an API that is not ready may still list nodes, proving that the cluster runs.
  private func objectRequests(for state: K3sHostState) -> [FactRequest] {
    [NodeList.fact.request] + (state.apiIsReady ? [ClusterAPIFacts.fact.request] : [])
      + (readsUploads ? [SnapshotUploadStatus.fact.request] : [])
  }
}

extension K3sHostState {
  fileprivate var isHealthyServer: Bool {
    apiIsReady && serverCA != nil && etcdIsHealthy != false && !etcdIsLearner
  }
}
