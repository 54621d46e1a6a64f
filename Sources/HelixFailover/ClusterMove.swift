/// What is done at the places between which a cluster moves.
///
/// Each can be done again, also when it was cut short.
package protocol ClusterPlaces {
  /// Makes the machines of a place ready, and logs in to its servers.
  func prepare(_ place: String) async throws
  /// Installs k3s on the server that restores a snapshot, without starting it.
  func install(at place: String) async throws
  /// Throws unless the current token opens the snapshot.
  func verify(_ snapshot: ClusterRecord.Snapshot, at place: String) async throws
  func saveLastSnapshot(at place: String) async throws -> ClusterRecord.Snapshot
  /// Copies a snapshot to where no k3s deletes it.
  func keep(_ snapshot: ClusterRecord.Snapshot) async throws -> ClusterRecord.Snapshot
  /// Stops the cluster at a place as far as that can be reached; its data stays.
  func stop(_ place: String, movedTo destination: String) async throws
  /// Puts a snapshot in the place of the data there, and starts nothing.
  func restore(_ snapshot: ClusterRecord.Snapshot, at place: String) async throws
  /// Starts the cluster on one server.
  func start(_ place: String) async throws
  func join(_ place: String) async throws
  /// Waits until the place passes its checks, and sends users there.
  func sendUsers(to place: String) async throws
  /// Ends the machines of all failover targets but one.
  func endMachines(exceptOf place: String) async throws
  /// Brings up a copy of the cluster that does nothing outside itself.
  func rehearse(_ snapshot: ClusterRecord.Snapshot, at place: String) async throws
}

/// Brings a cluster to a place; what an interrupted run has left is gone on with.
package struct ClusterMove<Places: ClusterPlaces> {
  private let places: Places
  private let held: HeldRecord

  package init(_ places: Places, _ held: HeldRecord) {
    self.places = places
    self.held = held
  }

  package func bring(to destination: String, from origin: ClusterRecord.Origin) async throws {
    let former = await held.record
    // A copy has wandered off from what it was made of.
    if let copy = former.drill, copy == destination {
      try await places.endMachines(exceptOf: former.place)
      try await held.change { $0.drill = nil }
    }
    // Also where one of its servers is dead: nothing has to be changed there.
    guard origin != .neverLeft else { return try await settle(at: destination) }
    try await places.prepare(destination)
    switch origin {
    case .neverLeft: break
    case .ownData:
      if former.place != destination {
        // What was restored there may be about to start.
        try await held.change { $0.stage = .moving }
        try await places.stop(former.place, movedTo: destination)
      }
      // It may never have started at its present place, either.
      let earlier = former.former == destination ? nil : former.former
      try await arrive(at: destination, from: earlier)
    case .lastSnapshot:
      // Before the snapshot, because later writes are lost.
      try await places.install(at: destination)
      try await move(to: destination, places.saveLastSnapshot(at: former.place))
    case .snapshot(let snapshot):
      try await places.install(at: destination)
      try await move(to: destination, snapshot)
    }
    try await places.start(destination)
    if await held.record.former != nil { try await held.change { $0.former = nil } }
    try await places.join(destination)
    try await settle(at: destination)
  }

  private func settle(at destination: String) async throws {
    try await places.sendUsers(to: destination)
    try await places.endMachines(exceptOf: destination)
    try await held.change {
      $0.destination = nil
      $0.target = nil
      $0.isPlanned = nil
      $0.drill = nil
      $0.run = nil
    }
  }

  /// No k3s starts at a place before the record names it.
  private func arrive(at destination: String, from former: String?) async throws {
    let record = await held.record
    guard record.place != destination || record.stage != .serving else { return }
    try await held.change {
      $0.place = destination
      $0.stage = .serving
      $0.former = former
    }
  }

  private func move(
    to destination: String, _ snapshot: ClusterRecord.Snapshot
  ) async throws {
    let former = await held.record.place
    let kept = try await places.keep(snapshot)
    // The last check: servers that read the next change stop k3s.
    try await places.verify(kept, at: destination)
    try await held.change {
      $0.stage = .moving
      $0.snapshot = kept
    }
    if former != destination { try await places.stop(former, movedTo: destination) }
    try await places.restore(kept, at: destination)
    try await arrive(at: destination, from: former == destination ? nil : former)
  }

  /// Stops sites that run although the record names another one.
  package func fence(_ sites: [String]) async throws {
    let active = await held.record.place
    for site in sites { try await places.stop(site, movedTo: active) }
  }

  /// Stops the sites that a repaired record does not name, and releases the record.
  package func completeRepair(stopping sites: [String]) async throws {
    // If the operator has named the wrong site, these snapshots have the current data. A site that
    // cannot save one must be stopped all the same.
    for site in sites { _ = try? await places.saveLastSnapshot(at: site) }
    try await fence(sites)
    try await held.change { $0.run = nil }
  }

  /// Tries a move beside the running cluster, and ends the machines again, also when it fails.
  package func rehearse(_ snapshot: ClusterRecord.Snapshot, at target: String) async throws {
    let place = await held.record.place
    do {
      try await places.rehearse(snapshot, at: target)
    } catch {
      try await places.endMachines(exceptOf: place)
      try await held.change { $0.drill = nil }
      throw error
    }
    try await places.endMachines(exceptOf: place)
    try await held.change {
      $0.drill = nil
      $0.run = nil
    }
  }
}
