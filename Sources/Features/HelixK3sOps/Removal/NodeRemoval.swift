import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// Removes one node from the cluster; `removalSteps` lists the phases.
struct NodeRemoval: Resource {
  let cluster: K3sCluster
  let leavingNode: LeavingNode
  /// The nodes that this run removes before this one.
  let previouslyRemovedNodes: [String]
  /// All nodes that this run removes.
  let allNodesToRemove: [String]
  /// Whether the node's machine is permanently lost.
  let isLost: Bool
  /// The resources that point the remaining nodes at another server.
  let serverURLUpdates: [ResourceAddress]
  let after: [ResourceAddress]

  /// The observed node state that determines which removal steps are needed.
  struct Findings {
    /// The remaining server through which the node is drained and deleted.
    let server: HostName
    /// The Node object, or nil if it has already been deleted.
    let liveNode: LiveNode?
    /// The node, if k3s must be stopped on its machine.
    let nodeToStop: K3sNode?
    /// The node, if k3s is also uninstalled.
    let nodeToUninstall: K3sNode?
    /// The drain to perform, or nil if the node cannot be drained.
    let drain: NodeDrain?
    let isEtcdMember: Bool
    /// Whether etcd needs this member's vote to approve the removal.
    let isNeededForQuorum: Bool
    let volumes: VolumeImpact
  }

  /// The phases of a removal, in order.
  ///
  /// A phase that does not apply to the node has no steps.
  ///
  /// k3s is stopped before the node is deleted, because a running server rejoins etcd automatically. A removed server
  /// can also create a second cluster if it starts with its old data (k3s issues 4023 and 13623).
  private func removalSteps(_ found: Findings) -> [Step] {
    guard found.isNeededForQuorum else {
      return inOrder([
        drainNode(found),
        stopK3s(found),
        deleteNode(found),
        uninstallK3s(found),
      ])
    }
    // With only two voting members, keep k3s running until etcd has removed the member.
    return inOrder([
      drainNode(found),
      saveSnapshot(found),
      disableRestart(found),
      deleteNode(found),
      stopK3s(found),
      uninstallK3s(found),
    ])
  }

  var name: String { leavingNode.name }
  var address: ResourceAddress {
    ResourceAddress(host: leavingNode.host, kind: K3sResourceType.removal)
  }
  var location: SourceLocation? { leavingNode.inventoryNode?.location }

  var dependencies: [Dependency] { Dependency.on(after) }
  var requiredFacts: [FactQuery] {
    cluster.facts.clusterState
      + cluster.servers.map { FactQuery(DisruptionBudgets.fact, on: $0.host) }
      + cluster.volumeQueries + mountQueries
      + possibleHosts.flatMap { host in
        [FactQuery(K3sHostState.fact, on: host), FactQuery(MachineFacts.fact, on: host)]
      }
  }

  private var mountQueries: [FactQuery] {
    leavingNode.inventoryNode.map { [FactQuery(BlockingMounts.fact, on: $0.host)] } ?? []
  }

  /// The inventory hosts that may be running this node.
  ///
  /// If the node name is not in the inventory, every host is a candidate.
  private var possibleHosts: [HostName] {
    leavingNode.inventoryNode.map { [$0.host] } ?? (isLostHost ? [] : cluster.members.map(\.host))
  }

  private var isLostHost: Bool {
    (cluster.lostNodes.servers + cluster.lostNodes.agents).contains {
      cluster.nodeName(of: $0) == name
    }
  }

  func quorum(_ facts: inout FactReader) throws(Diagnostic) -> Quorum? {
    try ClusterState.read(cluster, for: .apply, &facts).quorum
  }

  func outcome(
    whenUnreachable failure: Diagnostic, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome {
    try outcome(nil, leavingNode.inventoryNode.map { _ in failure }, &facts)
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let state = try leavingNode.inventoryNode.map { node throws(Diagnostic) in
      try facts.read(K3sHostState.fact, on: node.host)
    }
    return try outcome(state, nil, &facts)
  }

  /// Plans the removal of the node.
  ///
  /// `state` is nil if the host is unreachable or not in the inventory.
  private func outcome(
    _ state: K3sHostState?, _ failure: Diagnostic?, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    if let layout = clusterState.layoutRefusal(forRemovalOf: leavingNode, state) {
      return .refused(layout)
    }
    if case .inconsistent(let diagnostic) = clusterState.status { return .refused(diagnostic) }
    if let nameError = clusterState.nameMismatch(name) ?? ambiguousNameError(clusterState) {
      return .refused(nameError)
    }
    guard
      let server = clusterState.runningServers.first(where: {
        !allNodesToRemove.contains($0.nodeName)
      })
    else {
      return isLost ? .deferred(K3sCluster.quorumDeferral(name)) : .refused(noRemainingServerError)
    }
    let live = clusterState.nodes[name]
    if live == nil, state.map({ !$0.hasK3s }) ?? true, !clusterState.orphanedMembers.contains(name)
    {
      guard leavingNode.inventoryNode != nil || isLostHost else {
        // An unknown lost node is not an error, because an earlier run may have deleted it.
        return isLost ? .deferred(alreadyDeletedDeferral) : .refused(unknownNodeError(clusterState))
      }
      return .unchanged(reason: "node is not in the cluster")
    }
    if let refusal = refusal(live, state, failure, clusterState) { return .refused(refusal) }
    var drain: NodeDrain?
    if live?.isReporting == true, !isLost {
      drain = self.drain.awaitingBlockingBudgets(
        try facts.read(DisruptionBudgets.fact, on: server.host))
    }
    let isMember = live?.etcd != nil || clusterState.tracker.votes.members?.contains(name) == true
    // Skip the uninstall if only the etcd member remains, as happens after the machine is reinstalled.
    let isInstalled = state.map { live != nil || $0.hasK3s } ?? false
    let installed = isInstalled ? leavingNode.inventoryNode : nil
    let isNeededForQuorum = isMember && live != nil && isOneOfTwoVoters(clusterState) && !isLost
    let mounts = try installed.flatMap { node throws(Diagnostic) in
      try BlockingMounts(on: node, &facts)
    }
    // With two servers, stopping one to free a mount would lose quorum. Remove it now; the next run uninstalls k3s.
    if let mounts, !(isNeededForQuorum && mounts.isUsedByK3s) { return .refused(mounts.refusal) }
    let uninstalled = mounts == nil ? installed : nil
    let volumes = VolumeImpact(
      ofRemoving: [name], disk: uninstalled.map { .uninstalled($0.dataDirectory) } ?? .abandoned,
      from: try clusterState.volumes(&facts))
    let found = Findings(
      server: server.host, liveNode: live, nodeToStop: installed, nodeToUninstall: uninstalled,
      drain: drain, isEtcdMember: isMember, isNeededForQuorum: isNeededForQuorum, volumes: volumes)
    var change = ResourceChange(
      .delete, fields: fields(found),
      reason: "node is being removed from cluster \(cluster.name)",
      disruption: disruption(found, clusterState),
      dependencies: Dependency.on(serverURLUpdates, .succeededIfChanged),
      warnings: warnings(state) + [mounts?.warning].compactMap(\.self) + volumes.warnings
        + (drain?.warnings ?? []), steps: removalSteps(found))
    (change.losses, change.isLossRequested) = (volumes.dataLosses, true)
    return .change(change)
  }

  private func refusal(
    _ live: LiveNode?, _ state: K3sHostState?, _ failure: Diagnostic?, _ clusterState: ClusterState
  ) -> Diagnostic? {
    if let state, let foreign = clusterState.foreignClusterError(of: leavingNode.host, state) {
      return foreign
    }
    if state == nil, live?.isReporting == true, !isLost { return stillRunningError(failure) }
    if isOneOfTwoVoters(clusterState),
      !clusterState.tracker.votes.unhealthyVoters.isEmpty || state == nil
    {
      return noQuorumError
    }
    return nil
  }

  /// Returns whether this node will be one of exactly two voting members when its removal starts.
  private func isOneOfTwoVoters(_ clusterState: ClusterState) -> Bool {
    let remaining = clusterState.tracker.votes.voters.filter {
      !previouslyRemovedNodes.contains($0)
    }
    return remaining.count == 2 && remaining.contains(name)
  }

  private var drain: NodeDrain {
    let node =
      leavingNode.inventoryNode
      ?? K3sNode(
        cluster: cluster, member: .init(host: leavingNode.host, address: name), role: .agent,
        location: SourceLocation(file: name, line: 1, column: 1), operation: .apply)
    return NodeDrain(
      node: node, purpose: "removal",
      drain: cluster.upgrade?.plan(for: node.role).drain ?? UpgradeSpec.Drain())
  }
}
