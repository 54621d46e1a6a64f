package import HelixPlan

/// The object in S3, next to the snapshots, that names the only site that may serve.
package struct ClusterRecord: Hashable, Sendable, Codable {
  /// The name of the primary site.
  package static let home = "home"
  /// Rises when older readers would misread it.
  package static let currentVersion = 1

  package enum Stage: String, Hashable, Sendable, Codable {
    /// The cluster runs at its site, or may be started there.
    case serving
    /// It must not run anywhere: a snapshot is its state, on the way to another site.
    case moving
  }

  /// A snapshot of etcd in the record's bucket.
  package struct Snapshot: Hashable, Sendable, Codable {
    package var name: String
    package var folder: String
    /// In seconds since 1970.
    package var saved: Int
    /// The site whose state it is.
    package var from: String

    package init(name: String, folder: String, saved: Int, from: String) {
      self.name = name
      self.folder = folder
      self.saved = saved
      self.from = from
    }
  }

  package var version = Self.currentVersion
  package var cluster: String
  /// The generation, which increases with every change.
  package var number = 0
  /// The active site; the name is a stored key.
  package var place = Self.home
  package var stage = Stage.serving
  /// Where a run brings the cluster; nil when none is on its way.
  package var destination: String?
  /// The failover target that the present move leads to or from.
  package var target: String?
  /// Whether it began with a cluster that was healthy at home.
  package var isPlanned: Bool?
  /// The site that had the cluster before, until it has started at the new one.
  package var former: String?
  /// The last one that was chosen to go on with.
  package var snapshot: Snapshot?
  /// The target whose machines run a copy of the cluster.
  package var drill: String?
  /// Who may change the record, and anything at the sites.
  package var run: RunIdentity?

  package init(cluster: String) { self.cluster = cluster }

  /// Whether a copy may be tried: none of the failover targets has anything of the cluster.
  package var mayRehearse: Bool { stage == .serving && destination == nil && place == Self.home }

  /// The command that goes on with a move; nil when none is on its way.
  package var nextCommand: String? {
    destination.map { destination in
      let isHome = destination == Self.home
      return "helix-infra failover \(isHome ? "back" : "apply") \(target ?? destination)"
        + (isPlanned == true ? " --planned" : "")
    }
  }

  /// The command that ends a move where the cluster is.
  package var endCommand: String {
    place == Self.home
      ? "helix-infra failover back \(target ?? destination ?? "")"
      : "helix-infra failover apply \(place)"
  }

  /// What a move begins with at its destination.
  package enum Origin: Hashable, Sendable {
    /// Nothing: it runs there, and no other site has had it.
    case neverLeft
    /// The data that is there already.
    case ownData
    /// A last snapshot, which the run saves where the cluster runs now.
    case lastSnapshot
    case snapshot(Snapshot)
  }

  /// What is known of the site that has the cluster.
  package enum SiteState: Sendable {
    case running
    case silent
    /// It has no data of a cluster: its machines were deleted, or are new.
    case gone
  }

  /// What a move begins with; nil when no snapshot is left of a site that does not answer.
  ///
  /// `newest` is the newest snapshot that the site itself has saved, and `formerHasData` whether the site
  /// before still has what it had.
  package func origin(
    for destination: String, _ state: SiteState, newest: Snapshot?, formerHasData: Bool
  ) -> Origin? {
    if destination == place, state != .gone {
      let isMeantElsewhere = self.destination.map { $0 != place } ?? false
      return isMeantElsewhere && stage == .serving && state == .running ? .neverLeft : .ownData
    }
    if state == .running { return .lastSnapshot }
    // What has saved a snapshot there has served there.
    let hasServed = newest.map { $0.saved > snapshot?.saved ?? 0 } ?? false
    if destination == former, formerHasData, !hasServed { return .ownData }
    if stage == .moving, let snapshot { return .snapshot(snapshot) }
    return [newest, snapshot].compactMap(\.self).max { $0.saved < $1.saved }.map(Origin.snapshot)
  }
}
