/// The handlers for cluster-autoscaler's requests.
///
/// cluster-autoscaler calls a pool a node group. The responses follow the specification of the externalgrpc provider
/// (cloudprovider/externalgrpc in kubernetes/autoscaler).
extension LinodePools {
  /// Reloads the machines of all pools.
  ///
  /// cluster-autoscaler calls this method before every iteration.
  public func refresh() async throws(NodeGroupError) {
    try await serialized { (pools) throws(NodeGroupError) in try await pools.reloadMachines() }
    do throws(NodeGroupError) {
      try await savePriorities()
    } catch {
      log("failed to save the pool priorities for cluster-autoscaler: \(error.message)")
    }
    for pool in configuration.pools { startCreatingMachines(for: pool) }
  }

  public func groups() -> [NodeGroup] { configuration.pools.map(\.group) }

  /// Returns a node's group, or nil if the node does not belong to a group.
  public func group(of node: NodeReference) async -> NodeGroup? {
    try? await loadMachinesIfNeeded()
    let name =
      knownMachines?.pool(of: node.providerID)
      ?? configuration.pools.first { pool in
        knownMachines?.pendingNames(pool).contains {
          Self.placeholderProviderID($0) == node.providerID
        }
          ?? false
      }?.template.pool
    return configuration.pools.first { $0.template.pool == name }?.group
  }

  public func instances(of group: String) async throws(NodeGroupError) -> [GroupInstance] {
    let pool = try pool(group)
    try await loadMachinesIfNeeded()
    let known = try machines()
    let existing = known.machines.filter { $0.pool == group }.map { machine in
      GroupInstance(
        id: machine.providerID,
        state: known.isLeaving(machine)
          ? .deleting : machine.status == "running" ? .running : .creating)
    }
    // A failure makes cluster-autoscaler cancel the pending machines, and try another pool.
    let stop = stopReason(of: group).map { GroupInstance.Failure(code: "stopped", message: $0) }
    return existing
      + known.orphanedNodes.filter { $0.pool == group }.map {
        GroupInstance(id: $0.id, state: .running)
      }
      + known.pendingNames(pool).map { name in
        GroupInstance(
          id: Self.placeholderProviderID(name), state: .creating,
          failure: failures[name]?.instance ?? stop)
      }
  }

  /// Returns the desired size of a group, including machines that are still being created.
  public func targetSize(of group: String) async throws(NodeGroupError) -> Int {
    let pool = try pool(group)
    try await loadMachinesIfNeeded()
    return try machines().targetSize(pool)
  }

  /// Increases a group's target size and creates the machines in the background.
  public func increase(_ group: String, by count: Int) async throws(NodeGroupError) {
    let pool = try pool(group)
    try requireActiveSite()
    try await loadMachinesIfNeeded()
    try await serialized { (pools) throws(NodeGroupError) in
      if let node = try pools.machines().orphanedNodes.first { throw Self.unlistedNodeError(node) }
      if let reason = pools.stopReason(of: group) { throw NodeGroupError(.refused, reason) }
      let size = try pools.machines().targetSize(pool) + count
      guard count > 0, size <= pool.maximum else {
        throw NodeGroupError(
          .refused,
          "cannot scale pool \(group) to \(size) instances: the maximum is \(pool.maximum)")
      }
      try await pools.saveSize(size, of: pool)
    }
    startCreatingMachines(for: pool)
  }

  /// Cancels the creation of machines that do not exist yet.
  public func decreaseTarget(of group: String, by count: Int) async throws(NodeGroupError) {
    let pool = try pool(group)
    try await loadMachinesIfNeeded()
    try await serialized { (pools) throws(NodeGroupError) in
      let known = try pools.machines()
      let size = known.targetSize(pool) - count
      guard count > 0, size >= known.count(of: group) else {
        throw NodeGroupError(
          .refused,
          "cannot decrease the target size of pool \(group) below its number of existing instances")
      }
      try await pools.saveSize(size, of: pool)
    }
  }

  /// Returns the node template for a new machine in the group.
  public func template(of group: String) async throws(NodeGroupError) -> NodeTemplate {
    let pool = try pool(group)
    do {
      return pool.nodeTemplate(try await typeCache.type(of: pool.template))
    } catch {
      throw unavailableError(error)
    }
  }

  /// Saves the pool priorities, which cluster-autoscaler's expander needs at startup.
  ///
  /// Save the priorities before the certificate, because the cluster-autoscaler pod can start as soon as the
  /// certificate exists.
  func savePriorities() async throws(NodeGroupError) {
    try await cluster.savePriorities(
      await typeCache.priorities(of: configuration.pools.map(\.template)))
  }

  /// Returns the Prometheus metrics of all pools, in the order in which they are exported.
  public func metrics() -> [Metric] { counts.metrics(of: configuration.pools, knownMachines) }
}
