import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// Restarts a node's containers if they were started before the last datastore restore.
///
/// This resource is planned only if a restore missed the node, or if a rollback may restore the datastore.
struct K3sContainers: Resource {
  static let kind = K3sResourceType.containers
  private let node: K3sNode
  /// The time of the last restore, or nil if no container restart is pending.
  private let pendingRestoreTime: Int?
  /// The SQLite server being upgraded in this run.
  ///
  /// Rolling back this server may restore a snapshot.
  private let upgradedServer: HostName?

  var address: ResourceAddress { node.address(Self.kind) }
  var location: SourceLocation? { node.location }
  var requiredFacts: [FactQuery] {
    node.cluster.facts.clusterState + [
      FactQuery(K3sHostState.fact, on: node.host), FactQuery(InstalledBinary.fact, on: node.host),
    ]
  }

  /// Returns the resource for a node, or nil if its containers need no restart.
  static func find(on node: K3sNode, _ facts: inout FactReader) throws(Diagnostic) -> Self? {
    guard node.operation.rotation == nil, facts.isReachable(node.host) else { return nil }
    let clusterState = try ClusterState.read(node, &facts)
    let restored = clusterState.states.values.compactMap(\.restoreTime).max()
    guard clusterState.ca != nil, restored != nil || clusterState.usesSQLite else { return nil }
    let state = try facts.read(K3sHostState.fact, on: node.host)
    var pending: Int?
    if let restored, let since = state.earliestContainerStartTime, since < restored {
      pending = restored
    }
    // Plan for a possible rollback only on agents. The rollback itself restarts the server's containers.
    var upgradedServer: HostName?
    if node.role == .agent, state.unit(.agent).isActive, clusterState.isMember(.agent, state),
      let server = clusterState.sqliteServer?.node.host,
      facts.changing(ClusterState.service(server)) != nil
    {
      let isUpgraded = try UpgradeRound.read(node, &facts).changes[server] != nil
      let isResumed = clusterState.states[server]?.hasUnverifiedFiles == true
      if isUpgraded || isResumed { upgradedServer = server }
    }
    guard pending != nil || upgradedServer != nil else { return nil }
    return Self(node: node, pendingRestoreTime: pending, upgradedServer: upgradedServer)
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if case .unavailable(let diagnostic) = try ClusterAPI(
      cluster: node.cluster, operation: node.operation
    ).availability(
      &facts)
    {
      return .deferred(diagnostic)
    }
    let restarted = node.role == .agent ? "k3s and the containers" : "the containers"
    var change = ResourceChange(
      .update,
      fields: [
        FieldChange("containers", before: "running", after: "restarted\(rollbackConditionSuffix)")
      ],
      reason: "a snapshot has replaced the datastore; \(ContainerRestart.reason)",
      disruption: "restarts \(restarted) on \(node.host)\(rollbackConditionSuffix)",
      dependencies: try orderingDependencies(&facts), steps: steps)
    if pendingRestoreTime == nil, let upgradedServer {
      change.reason = "a rollback on \(upgradedServer) may restore the SQLite datastore"
      change.dependencies += Dependency.on([ClusterState.service(upgradedServer)], .planned)
    } else if let warning = try ClusterState.read(node, &facts)
      .manualContainerRestartWarning
    {
      change.warnings = [warning]
    }
    return node.role == .agent ? try node.outcome(startingK3s: change, &facts) : .change(change)
  }

  func isTriggeredChange(_ change: ResourceChange, _ facts: FactReader) -> Bool {
    pendingRestoreTime == nil
  }

  private var rollbackConditionSuffix: String {
    pendingRestoreTime == nil ? " only if a rollback restores the datastore" : ""
  }

  private var steps: [Step] {
    let id = StepID(address, "restart-containers")
    guard let upgradedServer else {
      return [ContainerRestart(on: node, restoredAt: pendingRestoreTime).step(id)]
    }
    let read = ContainerRestart.readRestoreTime(StepID(address, "read-restore"), on: upgradedServer)
    var restart = ContainerRestart(on: node).step(id)
    restart.title += rollbackConditionSuffix
    restart.after = [read.id]
    return [read, restart]
  }

  /// Returns dependencies that make the nodes restart their containers one at a time, after the rollout.
  ///
  /// A running node proceeds even if the rollout fails, because that failure may have triggered the restore.
  private func orderingDependencies(_ facts: inout FactReader) throws(Diagnostic) -> [Dependency] {
    let cluster = node.cluster
    let clusterState = try ClusterState.read(node, &facts)
    let state = try facts.read(K3sHostState.fact, on: node.host)
    let isRunning =
      !clusterState.isStopped && state.unit(node.role).isActive
      && clusterState.isMember(node.role, state)
    var earlier = cluster.servers.flatMap { cluster.lastRolloutResources(of: $0.host, .server) }
    earlier += cluster.lastRolloutResources(of: node.host, node.role)
    // Depend on every earlier node, because a skipped node does not wait for its predecessors.
    earlier += cluster.members.map { ResourceAddress(host: $0.host, kind: Self.kind) }
    let changing = earlier.uniqued().filter { facts.changing($0) != nil }
    return Dependency.on(changing, .finished)
      + Dependency.on(isRunning ? [] : [node.address(K3sResourceType.service)])
  }
}

extension K3sLabelsAndTaints {
  /// Adds a `K3sContainers` resource if the node's containers need a restart.
  ///
  /// It is added here because `K3sLabelsAndTaints` is the last resource of each node.
  func discoveredResources(_ facts: inout FactReader) throws(Diagnostic) -> [any Resource] {
    guard let containers = try K3sContainers.find(on: node, &facts) else { return [] }
    return [containers]
  }
}
