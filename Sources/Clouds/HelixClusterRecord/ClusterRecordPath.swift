import HelixCluster
package import HelixPlan

/// The locations of the cluster record and of the sites' snapshots in the snapshot bucket.
package enum ClusterRecordPath {
  /// Returns the directory that contains the record and the snapshots restored by failovers.
  package static func directory(_ cluster: String) -> String { "helix-infra/\(cluster)" }

  package static func key(_ cluster: String) -> String { "\(directory(cluster))/record.json" }

  /// Returns the snapshot directory of a target.
  ///
  /// Targets use separate directories, because a recovered primary site would save stale snapshots in its directory.
  package static func snapshotDirectory(of target: SiteName) -> String { "helix-\(target)" }

  /// The directory for the snapshots of drills, so that they are not mistaken for production snapshots.
  package static let drillDirectory = "helix-drill"

  /// Returns the snapshot directories used by failovers, failbacks, drills and targets.
  ///
  /// After a failback, k3s does not prune these directories.
  package static func directoriesToPrune(of cluster: String, targets: [SiteName]) -> [String] {
    [directory(cluster), drillDirectory]
      + targets.map(snapshotDirectory)
  }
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
