/// The limit on machines that never become ready nodes, because Linode bills each of them for a full hour.
extension LinodePools {
  /// Updates the join history and the record with the result of a refresh, and returns the record.
  ///
  /// The record keeps `error` for `helix-infra status`, which does not query Linode.
  func recordRefresh(
    _ machines: [LinodeMachine]?, nodes: [PoolKubernetesClient.Node], error: String?
  ) async throws(NodeGroupError) -> PoolRecord {
    counts.hasRefreshFailed = error != nil
    if error == nil { counts.lastRefreshTime = now() }
    var record = try await cluster.record()
    if record.refreshError != error { try await cluster.set(PoolRecord.refreshErrorKey, to: error) }
    let saved = JoinHistory(record)
    let joined = joinHistory.update(
      machines?.filter { $0.checkedPool == nil }, nodes: nodes, saved: saved, now: now())
    if joinHistory.needsSaving(over: saved) {
      try await cluster.set(PoolRecord.joinHistoryKey, to: joinHistory.json)
    }
    for pool in Set(joined.compactMap(\.pool)) where record.failedJoins(of: pool) > 0 {
      record = try await cluster.updateRecord(PoolRecord.successfulJoinScript(pool: pool))
    }
    return record
  }

  /// Counts a machine that is about to be deleted, unless its node has been ready.
  ///
  /// The count must be saved first, because it decides whether the machine is replaced.
  func countFailedJoin(of machine: LinodeMachine) async throws(NodeGroupError) {
    guard joinHistory.isUncountedFailure(machine) else { return }
    let record = try await cluster.updateRecord(
      PoolRecord.failedJoinScript(pool: machine.pool), input: machine.name)
    knownMachines?.record = record
    joinHistory.setCountedAsFailed(machine)
    log("\(machine.name) did not join the cluster in time")
    if let reason = stopReason(of: machine.pool) { log(reason) }
  }

  /// Returns why a pool creates no machines; nil unless too many have failed to join.
  func stopReason(of pool: String) -> String? {
    guard let record = knownMachines?.record, record.isStopped(pool) else { return nil }
    return "pool \(pool) is stopped after \(record.failedJoins(of: pool)) failed joins;"
      + " to resume it, run: helix-infra pool check \(pool)"
  }
}
