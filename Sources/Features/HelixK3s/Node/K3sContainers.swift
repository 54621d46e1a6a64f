import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// The containers of a node, which must be newer than the last restore of the datastore.
///
/// A plan has this resource only for a node that a restore has not reached, or that a rollback may affect.
struct K3sContainers: Resource {
  static let kind = K3sResourceType.containers
  private let node: K3sNode
  /// The time of the restore for which a restart is pending; nil if there is none.
  private let pendingRestoreTime: Int?
  /// The server with SQLite that this run upgrades, and whose rollback may restore a snapshot.
  private let upgradedServer: HostName?

  var address: ResourceAddress { node.address(Self.kind) }
  var location: SourceLocation? { node.location }
  var requiredFacts: [FactQuery] {
    node.cluster.facts.clusterState + [FactQuery(K3sHostState.fact, on: node.host)]
  }

  /// Returns the resource for a node, or nil if its containers need no restart.
  static func find(on node: K3sNode, _ facts: inout FactReader) throws(Diagnostic) -> Self? {
    guard node.cluster.rotation == nil, facts.isReachable(node.host) else { return nil }
    let clusterState = try ClusterState.read(node.cluster, &facts)
    let restored = clusterState.states.values.compactMap(\.restoreTime).max()
    guard clusterState.ca != nil, restored != nil || clusterState.usesSQLite else { return nil }
    let state = try facts.read(K3sHostState.fact, on: node.host)
    var pending: Int?
    if let restored, let since = state.containersSince, since < restored { pending = restored }
    // The rollback itself restarts the containers of the server.
    var upgradedServer: HostName?
    if node.role == .agent, state.unit(.agent).isActive, clusterState.isMember(.agent, state),
      let server = clusterState.sqliteServer?.node.host,
      facts.changing(ClusterState.service(server)) != nil
    {
      let isUpgraded = try UpgradeRound.read(node.cluster, &facts).changes[server] != nil
      let isResumed = clusterState.states[server]?.hasUnverifiedFiles == true
      if isUpgraded || isResumed { upgradedServer = server }
    }
    guard pending != nil || upgradedServer != nil else { return nil }
    return Self(node: node, pendingRestoreTime: pending, upgradedServer: upgradedServer)
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if case .unavailable(let diagnostic) = try ClusterAPI(cluster: node.cluster).availability(
      &facts)
    {
      return .deferred(diagnostic)
    }
    let restarted = node.role == .agent ? "k3s and the containers" : "the containers"
    var change = ResourceChange(
      .update, fields: [FieldChange("containers", before: "running", after: "restarted\(suffix)")],
      reason: "a snapshot has replaced the datastore; \(ContainerRestart.reason)",
      disruption: "restarts \(restarted) on \(node.host)\(suffix)",
      dependencies: try orderingDependencies(&facts), steps: steps)
    if pendingRestoreTime == nil, let upgradedServer {
      change.reason = "a rollback on \(upgradedServer) may restore the SQLite datastore"
      change.dependencies += Dependency.on([ClusterState.service(upgradedServer)], .planned)
    } else if let warning = try ClusterState.read(node.cluster, &facts).manualContainerRestart {
      change.warnings = [warning]
    }
    return .change(change)
  }

  func isConsequence(_ change: ResourceChange, _ facts: FactReader) -> Bool {
    pendingRestoreTime == nil
  }

  private var suffix: String {
    pendingRestoreTime == nil ? " only if a rollback restores the datastore" : ""
  }

  private var steps: [Step] {
    let id = StepID(address, "restart-containers")
    guard let upgradedServer else {
      return [ContainerRestart(on: node, restoredAt: pendingRestoreTime).step(id)]
    }
    let read = ContainerRestart.readRecord(StepID(address, "read-restore"), on: upgradedServer)
    var restart = ContainerRestart(on: node).step(id)
    restart.title += suffix
    restart.after = [read.id]
    return [read, restart]
  }

  /// Returns the dependencies that restart one node at a time, after the rollout.
  ///
  /// A running node does not require the rollout to succeed, because its failure may have caused the restore.
  private func orderingDependencies(_ facts: inout FactReader) throws(Diagnostic) -> [Dependency] {
    let cluster = node.cluster
    let clusterState = try ClusterState.read(cluster, &facts)
    let state = try facts.read(K3sHostState.fact, on: node.host)
    let isRunning =
      !clusterState.isStopped && state.unit(node.role).isActive
      && clusterState.isMember(node.role, state)
    var earlier = cluster.servers.flatMap { cluster.lastRolloutResources(of: $0.host, .server) }
    earlier += cluster.lastRolloutResources(of: node.host, node.role)
    // Each earlier node is listed, because a skipped one does not wait for its predecessors.
    earlier += cluster.members.map { ResourceAddress(host: $0.host, kind: Self.kind) }
    let changing = earlier.uniqued().filter { facts.changing($0) != nil }
    return Dependency.on(changing, .finished)
      + Dependency.on(isRunning ? [] : [node.address(K3sResourceType.service)])
  }
}

extension K3sLabelsAndTaints {
  /// Adds the restart of containers after this resource, which is the last one of a node.
  func discovered(_ facts: inout FactReader) throws(Diagnostic) -> [any Resource] {
    guard let containers = try K3sContainers.find(on: node, &facts) else { return [] }
    return [containers]
  }
}
