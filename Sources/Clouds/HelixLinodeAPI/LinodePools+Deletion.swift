// MARK: - Requested deletions

extension LinodePools {
  /// Deletes machines and their nodes.
  public func delete(_ nodes: [NodeReference], from group: String) async throws(NodeGroupError) {
    let pool = try pool(group)
    try requireActiveSite()
    try await loadMachinesIfNeeded()
    let leaving = try await serialized { (pools) throws(NodeGroupError) in
      try await pools.markForDeletion(nodes, pool)
    }
    var failure: NodeGroupError?
    for member in leaving {
      do throws(NodeGroupError) {
        try await delete(member)
      } catch {
        // Keep deleting the remaining members. They have already left the pool, so cluster-autoscaler would not request
        // their deletion again.
        failure = failure ?? error
      }
    }
    if let failure { throw failure }
  }

  /// Lowers the pool's size and marks the machines for deletion.
  ///
  /// The size is lowered first, so that no machine is recreated if the process exits during the deletion.
  ///
  /// - Returns: The machines and nodes to delete.
  /// - Throws: If a node is not in the pool, or its machine may have volumes. Nothing is changed then.
  private func markForDeletion(
    _ nodes: [NodeReference], _ pool: PoolConfiguration.Pool
  ) async throws(NodeGroupError) -> [PoolMember] {
    let listed = try await cluster.nodes()
    let known = try machines()
    let pending = known.pendingNames(pool)
    var leaving: [PoolMember] = []
    var cancelled: [String] = []
    for node in nodes {
      if let machine = pending.first(where: { node.isUnregistered(Self.placeholderProviderID($0)) })
      {
        cancelled.append(machine)
      } else {
        leaving.append(try member(node, of: pool.template.pool, in: known, listed))
      }
    }
    let machines = leaving.compactMap(\.machine)
    try await requireNoVolumes(on: machines, nodes: listed)
    let ready = Set(listed.filter(\.isReady).compactMap(\.linodeID))
    for machine in machines where !ready.contains(machine.providerID) {
      try await countFailedJoin(of: machine)
    }
    let lost = leaving.compactMap(\.orphanedProviderID)
    let counted = machines.count { !known.isLeaving($0) } + lost.count
    let size = max(0, known.targetSize(pool) - counted - cancelled.count)
    // Save the size before marking the machines. Otherwise they would count as missing and be recreated.
    try await saveSize(size, of: pool)
    for machine in machines { setMarkedForDeletion(machine, true) }
    for id in lost { self.knownMachines?.remove(orphanedNode: id) }
    // Clear the failures of cancelled machines, so that a later request can retry their creation.
    for machine in cancelled { failures[machine] = nil }
    return leaving
  }

  /// Finds the Linode machine and the Kubernetes node for a node reference.
  private func member(
    _ reference: NodeReference, of pool: String, in known: KnownMachines,
    _ nodes: [PoolKubernetesClient.Node]
  ) throws(NodeGroupError) -> PoolMember {
    let machine = known.machines.first { $0.providerID == reference.providerID }
    let node = nodes.first { $0.linodeID == reference.providerID && $0.pool == pool }
    let isNamed =
      reference.name == node?.name || reference.name == machine?.name
      || machine.map { reference.isUnregistered($0.providerID) } ?? false
    if machine == nil, let node, node.isReady, isNamed {
      let lost = KnownMachines.PoolNode(name: node.name, id: reference.providerID, pool: pool)
      throw Self.unlistedNodeError(lost)
    }
    guard isNamed, machine.map({ $0.pool == pool }) ?? true else {
      throw NodeGroupError(
        .refused, "node \(reference.name) (\(reference.providerID)) is not in pool \(pool)")
    }
    let isLost = machine == nil && known.orphanedNodes.contains { $0.id == reference.providerID }
    return PoolMember(
      machine: machine, node: node?.name, orphanedProviderID: isLost ? reference.providerID : nil)
  }

  private func delete(_ member: PoolMember) async throws(NodeGroupError) {
    if let machine = member.machine {
      do {
        try await client.deleteMachine(machine.id)
      } catch {
        setMarkedForDeletion(machine, false)
        throw unavailableError(error)
      }
      deletedIDs.insert(machine.providerID)
      counts.deleted[machine.pool, default: 0] += 1
      log("deleted \(machine.name)")
    }
    if let node = member.node {
      try await cluster.deleteNode(node)
    } else if let machine = member.machine {
      // Delete the node password, or k3s would reject the next machine with this name.
      try await cluster.deletePassword(of: machine.name)
    }
  }
}

// MARK: - Garbage collection

extension LinodePools {
  private func setMarkedForDeletion(_ machine: LinodeMachine, _ isLeaving: Bool) {
    if isLeaving { deletingIDs.insert(machine.id) } else { deletingIDs.remove(machine.id) }
    knownMachines?.setMarkedForDeletion(machine, isLeaving)
  }

  /// Deletes the machines that did not join the cluster in time, and those of expired pool checks.
  ///
  /// Only an approved plan deletes a machine that may have lost its node instead.
  func deleteOverdueMachines() async {
    for machine in (knownMachines?.machines ?? []).filter(isOverdue) {
      do throws(NodeGroupError) {
        let node = try await cluster.nodes().first { $0.linodeID == machine.providerID }
        guard !isPaused, node == nil || machine.isExpired(at: now()),
          try await !cluster.nodesWithVolumes().contains(machine.name)
        else { continue }
        try await countFailedJoin(of: machine)
        setMarkedForDeletion(machine, true)
        try await delete(PoolMember(machine: machine, node: node?.name))
      } catch {
        log("failed to delete \(machine.name): \(error.message)")
      }
    }
  }

  private func isOverdue(_ machine: LinodeMachine) -> Bool {
    guard knownMachines?.isLeaving(machine) == false else { return false }
    return machine.isExpired(at: now())
      || poweredOffTimes[machine.id] == nil
        && joinHistory.isOverdue(machine, after: Int(joinLimit.components.seconds))
  }

  /// Deletes each NotReady node once its machine has been missing for the grace period.
  func deleteOrphanedNodes(_ nodes: [PoolKubernetesClient.Node], of machines: Set<String>) async {
    let lost = nodes.filter { node in
      guard node.pool != nil, !node.isReady, let id = node.linodeID else { return false }
      return !machines.contains(id)
    }
    for name in nodesWithoutMachine.overdueItems(lost.map(\.name)) {
      do throws(NodeGroupError) {
        try await cluster.deleteNode(name)
        log("deleted node \(name), whose instance no longer exists")
      } catch {
        log("failed to delete node \(name): \(error.message)")
      }
    }
  }
}

/// A pool member to remove, which consists of a machine, a node, or both.
private struct PoolMember: Sendable {
  let machine: LinodeMachine?
  /// The node's name.
  let node: String?
  /// The node's provider ID, set only if the Linode API does not list its machine.
  var orphanedProviderID: String?
}
