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

  /// Returns the record to use, or the fault that makes the record untrustworthy.
  ///
  /// `initial` is used if the cluster has never had a record. Pass nil if the active site is unclear.
  package func verify(
    _ stored: ClusterRecord?, initial: ClusterRecord?
  ) -> Result<ClusterRecord, RecordFault> {
    guard let stored else {
      guard generation == nil, let initial, targetsWithUnexpectedMachines(by: initial).isEmpty
      else {
        return .failure(.missing)
      }
      return .success(initial)
    }
    if let generation, stored.number < generation {
      return .failure(.outdated(generation: stored.number, seen: generation))
    }
    let targets = targetsWithUnexpectedMachines(by: stored)
    return targets.isEmpty ? .success(stored) : .failure(.unexplainedMachines(targets))
  }

  /// Returns the targets that have machines although the cluster record lists no move, drill or active cluster there.
  ///
  /// A completed failover or failback deletes the machines of all inactive targets, or records that it kept them.
  private func targetsWithUnexpectedMachines(by record: ClusterRecord) -> [SiteName] {
    guard record.destination == nil else { return [] }
    return targetsWithMachines.filter {
      $0 != record.place && $0 != record.drill && !record.targetsWithKeptMachines.contains($0)
    }
  }

  /// Returns the replacement for a faulty record, with `site` as the active site.
  ///
  /// If `site` is down, or another target has machines, the new record describes an unfinished failover or failback to
  /// `site`. `failover apply` or `failover back` completes it after a separate approval.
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

/// The reason why a cluster record cannot be trusted.
///
/// `--place` can repair all of these faults.
package enum RecordFault: Error, Hashable, Sendable {
  /// The record does not exist, although it existed before or a target has machines.
  case missing
  case undecodable(reason: String)
  case outdated(generation: Int, seen: Int)
  /// These targets have machines, but the record lists no failover, failback or drill that explains them.
  case unexplainedMachines([SiteName])
}
