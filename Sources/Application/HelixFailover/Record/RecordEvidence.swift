/// Evidence from outside the cluster record, used to detect a record that was deleted or rolled back.
package struct RecordEvidence: Hashable, Sendable {
  /// The highest generation that the bucket or a server has seen; nil if neither has seen a record.
  package let generation: Int?
  /// The failover targets that have running or stopped machines.
  package let targetsWithMachines: [SiteName]

  package init(generations: [Int?], targetsWithMachines: [SiteName] = []) {
    generation = generations.compactMap(\.self).max()
    self.targetsWithMachines = targetsWithMachines
  }

  /// Returns the record to act on, or the reason why none can be trusted.
  ///
  /// `initial` is the record of a cluster that has never had one; nil if its active site is unclear.
  package func verify(
    _ stored: ClusterRecord?, initial: ClusterRecord?
  ) -> Result<ClusterRecord, RecordFault> {
    guard let stored else {
      guard generation == nil, let initial, unexplainedTargets(by: initial).isEmpty else {
        return .failure(.missing)
      }
      return .success(initial)
    }
    if let generation, stored.number < generation {
      return .failure(.outdated(generation: stored.number, seen: generation))
    }
    let targets = unexplainedTargets(by: stored)
    return targets.isEmpty ? .success(stored) : .failure(.unexplainedMachines(targets))
  }

  /// Returns the targets that should have no machines, because a completed move deletes those of all other targets.
  private func unexplainedTargets(by record: ClusterRecord) -> [SiteName] {
    guard record.destination == nil else { return [] }
    return targetsWithMachines.filter { $0 != record.place && $0 != record.drill }
  }

  /// Returns the record that replaces a faulty one, with the active site that the operator has named.
  ///
  /// If that site is not running, or another target has machines, the record describes an unfinished move
  /// to the site. `failover apply` or `failover back` completes it, with an approval of its own.
  package func repairedRecord(
    of cluster: String, site: SiteName, state: ClusterRecord.SiteState, target: SiteName
  ) -> ClusterRecord {
    var record = ClusterRecord(cluster: cluster)
    record.number = generation ?? 0
    record.place = site
    if state == .down || targetsWithMachines.contains(where: { $0 != site }) {
      record.destination = site
      record.target = site == .home ? target : site
    }
    return record
  }
}

/// The reason why a cluster record cannot be trusted, each of which `--place` repairs.
package enum RecordFault: Error, Hashable, Sendable {
  /// There is no record, but there was one, or a target has machines.
  case missing
  case undecodable(reason: String)
  case outdated(generation: Int, seen: Int)
  /// These targets have machines, and the record names neither a move nor a drill.
  case unexplainedMachines([SiteName])
}
