import HelixK3s
package import HelixPlan

/// Where the record of a cluster lies in the bucket of its snapshots.
package enum ClusterRecordPlace {
  /// The folder of the record, and of the snapshots with which the cluster went on elsewhere.
  package static func folder(_ cluster: String) -> String { "helix-infra/\(cluster)" }

  package static func key(_ cluster: String) -> String { "\(folder(cluster))/record.json" }
}

/// The generations of the cluster record that servers have seen.
package enum SeenGeneration {
  /// The fact that a server reports it in.
  package static var request: FactRequest { InstalledSiteCheck.fact.request }

  /// Returns the highest generation that any observed host reports.
  package static func highest(in observation: Observation) -> Int? {
    observation.hosts.keys.compactMap {
      observation.value(of: InstalledSiteCheck.fact, on: $0)?.generation
    }.max()
  }
}
