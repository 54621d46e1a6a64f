/// The phases of a move, each at one site.
///
/// Every phase is idempotent, also after an interruption.
package protocol ClusterSites {
  /// Starts the site's machines if necessary, and logs in to its servers.
  func prepare(_ site: String) async throws
  /// Installs k3s on the server that restores a snapshot, without starting it.
  func install(at site: String) async throws
  /// Throws unless the current token can decrypt the snapshot.
  func verify(_ snapshot: ClusterRecord.Snapshot, at site: String) async throws
  func saveLastSnapshot(at site: String) async throws -> ClusterRecord.Snapshot
  /// Copies a snapshot to a directory that k3s does not prune.
  func keep(_ snapshot: ClusterRecord.Snapshot) async throws -> ClusterRecord.Snapshot
  /// Stops the cluster on the site's reachable hosts, and keeps its data.
  func stop(_ site: String, movedTo destination: String) async throws
  /// Replaces the site's data with a snapshot, and starts nothing.
  func restore(_ snapshot: ClusterRecord.Snapshot, at site: String) async throws
  /// Starts the cluster on one server.
  func start(_ site: String) async throws
  /// Joins the other nodes.
  func join(_ site: String) async throws
  /// Waits until the site passes its checks, and switches traffic to it.
  func switchTraffic(to site: String) async throws
  /// Terminates the machines of all failover targets but one.
  func terminateMachines(except site: String) async throws
  /// Starts an isolated copy of the cluster for a drill.
  func drill(_ snapshot: ClusterRecord.Snapshot, at site: String) async throws
}

/// Moves a cluster to a site, or resumes an interrupted move; `run(to:from:)` lists the phases in order.
package struct ClusterMove<Sites: ClusterSites> {
  private let sites: Sites
  private let held: HeldRecord

  package init(_ sites: Sites, _ held: HeldRecord) {
    self.sites = sites
    self.held = held
  }

  /// Runs the phases of a failover or failback.
  ///
  /// 1. Prepare the destination, and install k3s there.
  /// 2. Save a last snapshot, if the active site can; `origin` names the source of the data.
  /// 3. Transfer the data: verify the snapshot, record the move, stop the active site, restore, and
  ///    record the new active site. A destination that still has its own data restores nothing.
  /// 4. Start one server, and join the other nodes.
  /// 5. Settle: switch traffic, terminate the machines of other targets, and release the record.
  package func run(to destination: String, from origin: ClusterRecord.Origin) async throws {
    let record = await held.record
    // A drill's copy has diverged from its snapshot.
    if let copy = record.drill, copy == destination {
      try await sites.terminateMachines(except: record.place)
      try await held.change { $0.drill = nil }
    }
    // This works even with a dead server, because nothing changes at the site.
    guard origin != .neverLeft else { return try await settle(at: destination) }
    try await sites.prepare(destination)
    switch origin {
    case .neverLeft: break
    case .ownData:
      if record.place != destination {
        // A server with restored data at the active site may be about to start.
        try await held.change { $0.stage = .moving }
        try await sites.stop(record.place, movedTo: destination)
      }
      // The cluster may never have started at the active site either.
      let earlier = record.former == destination ? nil : record.former
      try await recordActiveSite(destination, from: earlier)
    case .lastSnapshot:
      // Install first, because writes after the snapshot are lost.
      try await sites.install(at: destination)
      try await transferData(to: destination, sites.saveLastSnapshot(at: record.place))
    case .snapshot(let snapshot):
      try await sites.install(at: destination)
      try await transferData(to: destination, snapshot)
    }
    try await sites.start(destination)
    if await held.record.former != nil { try await held.change { $0.former = nil } }
    try await sites.join(destination)
    try await settle(at: destination)
  }

  private func settle(at destination: String) async throws {
    try await sites.switchTraffic(to: destination)
    try await sites.terminateMachines(except: destination)
    try await held.change {
      $0.destination = nil
      $0.target = nil
      $0.isPlanned = nil
      $0.drill = nil
      $0.run = nil
    }
  }

  /// Records the new active site, which must happen before k3s starts there.
  private func recordActiveSite(_ destination: String, from former: String?) async throws {
    let record = await held.record
    guard record.place != destination || record.stage != .serving else { return }
    try await held.change {
      $0.place = destination
      $0.stage = .serving
      $0.former = former
    }
  }

  private func transferData(
    to destination: String, _ snapshot: ClusterRecord.Snapshot
  ) async throws {
    let former = await held.record.place
    let kept = try await sites.keep(snapshot)
    // This is the last chance to abort: servers stop k3s when they read the next change.
    try await sites.verify(kept, at: destination)
    try await held.change {
      $0.stage = .moving
      $0.snapshot = kept
    }
    if former != destination { try await sites.stop(former, movedTo: destination) }
    try await sites.restore(kept, at: destination)
    try await recordActiveSite(destination, from: former == destination ? nil : former)
  }

  /// Stops sites that run although the record names another one.
  package func fence(_ names: [String]) async throws {
    let active = await held.record.place
    for site in names { try await sites.stop(site, movedTo: active) }
  }

  /// Stops the sites that a repaired record does not name, and releases the record.
  package func completeRepair(stopping names: [String]) async throws {
    // If the operator has named the wrong site, these snapshots have the current data. A site that
    // cannot save one must be stopped all the same.
    for site in names { _ = try? await sites.saveLastSnapshot(at: site) }
    try await fence(names)
    try await held.change { $0.run = nil }
  }

  /// Runs a drill next to the running cluster, and terminates its machines even if it fails.
  package func drill(_ snapshot: ClusterRecord.Snapshot, at target: String) async throws {
    let active = await held.record.place
    do {
      try await sites.drill(snapshot, at: target)
    } catch {
      try await sites.terminateMachines(except: active)
      try await held.change { $0.drill = nil }
      throw error
    }
    try await sites.terminateMachines(except: active)
    try await held.change {
      $0.drill = nil
      $0.run = nil
    }
  }
}
