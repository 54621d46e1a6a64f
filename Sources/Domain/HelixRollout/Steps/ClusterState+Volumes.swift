package import HelixCluster
package import HelixKubernetes
package import HelixModel
package import HelixPlan

extension K3sCluster {
  /// The facts that `ClusterState.volumes` reads.
  package var volumeQueries: [FactQuery] {
    servers.map { FactQuery(ClusterVolumes.fact, on: $0.host) }
  }
}

extension ClusterState {
  /// Returns the cluster's volumes, or nil if no server can list them.
  package func volumes(_ facts: inout FactReader) throws(Diagnostic) -> ClusterVolumes? {
    try facts.sharedView(ClusterVolumes?.self) { (facts) throws(Diagnostic) in
      for server in runningServers {
        if let volumes = try? facts.read(ClusterVolumes.fact, on: server.host) { return volumes }
      }
      return nil
    }
  }
}
