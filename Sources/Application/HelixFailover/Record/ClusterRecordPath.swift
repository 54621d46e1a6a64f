import HelixCluster
package import HelixPlan

/// The location of the cluster record in the snapshot bucket.
package enum ClusterRecordPath {
  /// Returns the directory that contains the record and the snapshots restored by failovers.
  package static func directory(_ cluster: String) -> String { "helix-infra/\(cluster)" }

  package static func key(_ cluster: String) -> String { "\(directory(cluster))/record.json" }
}

/// The generations of the cluster record that servers have seen.
package enum SeenGeneration {
  /// The fact request that reads a server's last seen generation.
  package static var request: FactRequest { InstalledSiteCheck.fact.request }

  /// Returns the highest generation that any observed host reports.
  package static func highest(in observation: Observation) -> Int? {
    observation.hosts.keys.compactMap {
      observation.value(of: InstalledSiteCheck.fact, on: $0)?.generation
    }.max()
  }
}
