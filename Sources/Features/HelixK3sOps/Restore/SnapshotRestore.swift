package import HelixCluster
import HelixK3s
package import HelixModel
package import HelixPlan
import HelixRollout
import HelixSpec

/// Restores a cluster from a snapshot; `steps` lists the phases.
///
/// One server is reset to the snapshot. The other servers move their old data aside, and `CompleteRestore` rejoins them.
/// The same procedure restores onto new machines (docs.k3s.io/cli/etcd-snapshot), after `RestoreInstallation`.
package struct SnapshotRestore: Resource {
  let cluster: K3sCluster
  /// The name of a snapshot, or the path of a local file.
  let name: String
  /// The checksum of the local file, or nil if `name` is a snapshot name.
  let sha256: String?
  /// Whether to accept a snapshot saved by a k3s version newer than the installed version.
  let allowsNewerVersion: Bool
  let part: Part
  package let location: SourceLocation?
  /// The instructions to run as soon as the restored API is ready.
  package var beforeFirstWrite: [Instruction] = []
  /// Whether to keep the unreachable nodes of pools, whose machines are started later.
  ///
  /// A pool machine cannot rejoin without its Node. Its join token has expired, and k3s accepts its client certificate
  /// only while the Node exists (k3s pkg/nodepassword, `verifyNode`).
  package var keepsPoolNodes = false
  /// Whether a running cluster is stopped for a snapshot in S3 that could not be verified.
  var allowsUnverified = false
  /// The agents outside the inventory, whose Nodes are kept even if they reconnect late.
  var cloudAgents: AgentPools?
  /// The upgrade that this restore undoes, in which case it also replaces the binaries.
  var rollback: UpgradeRollback?

  package init(
    cluster: K3sCluster, name: String, sha256: String? = nil, allowsNewerVersion: Bool = false,
    part: Part = Part.whole, location: SourceLocation?
  ) {
    self.cluster = cluster
    self.name = name
    self.sha256 = sha256
    self.allowsNewerVersion = allowsNewerVersion
    self.part = part
    self.location = location
  }

  /// The phases to run.
  ///
  /// A failover runs them in two parts, and stops the former site in between.
  package enum Part: Sendable, Hashable {
    case whole
    /// Restores a snapshot from the given S3 key prefix without starting k3s.
    case data(folder: String)
    /// Starts the server whose data is restored already.
    case start
  }

  /// The nodes that join the restored server again.
  struct Peers {
    /// The reachable agents.
    var agents: [HostName] = []
    /// The binaries of the agents that a restart would downgrade.
    var olderBinaries: [HostName: NodeBinary] = [:]
    /// The instruction for each node whose join address no longer leads to the cluster.
    var joinAddressUpdates: [HostName: Instruction] = [:]
    /// The machine ID of every other reachable node, by the name of the node.
    var machines: [(name: String, id: String)] = []
    /// The servers that have neither k3s nor its data, and so need no steps.
    var serversWithoutK3s: Set<HostName> = []
    /// The servers that an interrupted restore has left with the replaced data.
    var staleServers: [HostName] = []
    /// The agents outside the inventory, if they may have volumes that the restored data lacks.
    var endangeredAgents: AgentPools?
    /// The update of the restored server's Node, which has the address of the machine that it had in the snapshot.
    var addressUpdate: NodeAddressUpdate?
    /// The servers that the same command rejoins, before it restarts the containers; nil if the next apply does both.
    var rejoiningServers: [HostName]?
    /// The settings with which a rollback starts the restored server.
    var settings: PreviousSettings?

    /// The agents whose containers can be restarted.
    var restartedAgents: [HostName] { agents.filter { olderBinaries[$0] == nil } }
  }

  /// Whether the restore itself restarts the containers.
  ///
  /// If false, a later plan restarts them after the other nodes have rejoined. Stopped servers must rejoin first,
  /// because their pods (possibly CoreDNS) are removed from Services and then evicted after five minutes
  /// (kubernetes.io/docs/concepts/scheduling-eviction/taint-and-toleration).
  var restartsContainers: Bool { part == .whole && cluster.servers.count == 1 && rollback == nil }

  /// Whether a failover or failback runs this restore, and handles volumes and webhooks itself.
  var isPartOfMove: Bool { part != .whole && rollback == nil }

  /// The phases of a restore, in order.
  private func steps(from source: Source, _ peers: Peers) -> [Step] {
    let server = source.server
    let replaceData = isSQLite ? [replaceSQLite(with: source)] : replaceEtcd(with: source, peers)
    let restoreData = checkSnapshot(source) + [saveCurrentData] + replaceData
    let startCluster = [
      writeSettings(on: server.host, peers),
      startServer(server, peers),
      deleteStaleNodes(on: server.host, peers) + prepareToRejoin(server.host, peers),
    ]
    let restartPods =
      restartsContainers
      ? RestoredContainers(after: self, on: [server.host] + peers.restartedAgents).phases : []
    switch part {
    case .whole: return inOrder(restoreData + startCluster + restartPods)
    case .data: return inOrder(restoreData)
    case .start: return inOrder([moveData(on: peers.staleServers)] + startCluster)
    }
  }

  package var address: ResourceAddress { ResourceAddress(.cluster, kind: "restore") }

  package var requiredFacts: [FactQuery] {
    let lists = cluster.servers.map { FactQuery(snapshots(on: $0), on: $0.host) }
    let machines = cluster.members.map { FactQuery(MachineFacts.fact, on: $0.host) }
    let markers =
      part == .start ? cluster.servers.map { FactQuery(Self.restoreMarkerFact, on: $0.host) } : []
    let settings = part == .whole ? cluster.servers.flatMap { node($0).settingsQueries } : []
    let queries: [[FactQuery]] = [
      cluster.facts.clusterState, lists, machines, cluster.lostServerQueries, markers, settings,
      agentBinaryQueries, agentConfigQueries, isPartOfMove ? [] : cluster.volumeQueries,
      rollback == nil
        ? [] : cluster.servers.flatMap { PreviousSettings.requiredFacts(of: node($0)) },
    ]
    return queries.flatMap(\.self)
  }

  var operation: K3sOperation {
    if case .data = part {
      .installFromSnapshot
    } else if rollback != nil {
      .rollBack
    } else {
      .apply
    }
  }

  /// The resources that install k3s if this run creates the cluster from a snapshot, or that prepare a rollback.
  package var dependencies: [Dependency] {
    if rollback != nil { return Dependency.on([UpgradeRecord.rollbackAddress]) }
    guard operation.startsFromSnapshot, let first = cluster.servers.first else { return [] }
    return Dependency.on(K3sService(node: node(first)).parts.map(\.address))
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try restorableState(&facts)
    let source: Source
    switch part {
    case .whole: return try compareWholeRestore(clusterState, &facts)
    case .data:
      guard let first = cluster.servers.first else { return .refused(unknownSnapshotError([])) }
      if usesS3ConfigSecret { return .refused(s3ConfigSecretRefusal) }
      source = Source(
        server: first, path: name, isRemote: true,
        continuesRestore: isRestoreUnfinished(clusterState))
    case .start:
      guard let server = try findRestoredServer(&facts) else {
        return .unchanged(reason: "cluster has already started from the restored data")
      }
      source = Source(server: server)
    }
    let host = source.server.host
    var others = try peers(of: source, &facts)
    // The start deletes the marker that keeps those servers from forming a second cluster.
    if let restored = clusterState.states[host] {
      others.staleServers = cluster.servers.map(\.host).filter {
        $0 != host && clusterState.states[$0]?.hasDataReplaced(by: restored) == true
      }
    }
    if !isPartOfMove { try prepareStart(of: source, &others, clusterState, &facts) }
    var start: ResourceChange = change(from: source, others)
    others.endangeredAgents?.announceStop(in: &start, on: host)
    return .change(start)
  }

  /// Adds what the first start of the restored server needs, unless a move starts it.
  private func prepareStart(
    of source: Source, _ peers: inout Peers, _ clusterState: ClusterState, _ facts: inout FactReader
  ) throws(Diagnostic) {
    if mayDropVolumesOutsideInventory(try clusterState.volumes(&facts)) {
      peers.endangeredAgents = cloudAgents
    }
    if rollback != nil { peers.settings = PreviousSettings(of: node(source.server), &facts) }
  }

  private func compareWholeRestore(_ clusterState: ClusterState, _ facts: inout FactReader)
    throws(Diagnostic) -> ComparisonOutcome
  {
    let source = try source(&facts)
    let mismatch = try settingsMismatchWarning(source, &facts)
    var peers = try peersOfWholeRestore(from: source, clusterState, &facts)
    try prepareStart(of: source, &peers, clusterState, &facts)
    var restore = change(from: source, peers)
    restore.fields += peers.settings?.fields ?? []
    restore.losses =
      source.installsK3s ? [] : [DataLoss(of: "every write since the snapshot", .deleted)]
    restore.isLossRequested = true
    addVolumeImpact(try clusterState.volumes(&facts), to: &restore, peers, clusterState)
    peers.endangeredAgents?.announceStop(in: &restore, on: source.server.host)
    restore.warnings += [mismatch, clusterState.manualContainerRestartWarning].compactMap(\.self)
    if source.installsK3s {
      restore.dependencies = Dependency.on(
        K3sService(node: node(source.server)).parts.map(\.address))
    }
    return .change(restore)
  }

  /// Returns the state of the cluster.
  ///
  /// - Throws: a `Diagnostic` if no snapshot can be restored in that state.
  func restorableState(_ facts: inout FactReader) throws(Diagnostic) -> ClusterState {
    let clusterState = try ClusterState.read(cluster, for: operation, &facts)
    if let layout = clusterState.unsupportedLayout { throw layout }
    if let host = clusterState.unreachableServers.keys.min() {
      throw unreachableHostError(host, clusterState.unreachableServers[host])
    }
    if let refusal = try cluster.lostServerStillRunningError(&facts) { throw refusal }
    // Refuse if a node is registered under another name, because the restore deletes nodes missing from the inventory.
    if let mismatch = clusterState.misnamedNodes.keys.min().flatMap(clusterState.nameMismatch) {
      throw mismatch
    }
    return clusterState
  }

  func peersOfWholeRestore(
    from source: Source, _ clusterState: ClusterState, _ facts: inout FactReader
  )
    throws(Diagnostic) -> Peers
  {
    var peers = try peers(of: source, &facts)
    peers.serversWithoutK3s = Set(cluster.servers.map(\.host))
      .subtracting(clusterState.versions.keys)
      .filter { host in
        guard let state = clusterState.states[host] else { return false }
        return state.serverCA == nil && state.datastore == nil && !state.unit(.server).isRunning
      }
    peers.joinAddressUpdates = try joinAddressUpdates(to: source.server, &facts)
    try addRejoiningServers(to: &peers, source, clusterState, &facts)
    return peers
  }

  private func peers(of source: Source, _ facts: inout FactReader) throws(Diagnostic) -> Peers {
    let agents = cluster.agents.filter { facts.isReachable($0.host) }
    var peers = Peers(
      agents: agents.map(\.host), olderBinaries: try olderBinaries(after: source, &facts))
    for member in cluster.servers + agents {
      let machine = try facts.read(MachineFacts.fact, on: member.host)
      if member.host == source.server.host {
        peers.addressUpdate = NodeAddressUpdate(node(member), machine)
      } else {
        peers.machines.append((member.nodeName, machine.machineID))
      }
    }
    return peers
  }

  func change(from source: Source, _ peers: Peers = Peers()) -> ResourceChange {
    let steps = steps(from: source, peers)
    if part == .start {
      return ResourceChange(
        .update, fields: [FieldChange("data", after: "restored snapshot")],
        reason: "cluster \(cluster.name) has not started from the restored data yet", steps: steps)
    }
    if source.installsK3s {
      return ResourceChange(
        .create, fields: [FieldChange("data", after: "snapshot \(name)")],
        reason: "no server has cluster data",
        disruption: "changes made after the snapshot are lost; \(containerDisruption(peers))",
        warnings: warnings(source, peers), steps: steps)
    }
    return ResourceChange(
      .replace,
      fields: [FieldChange("data", before: "current", after: "snapshot \(name)")]
        + [source.configuredAddress?.field].compactMap(\.self),
      reason: "requested",
      disruption: "stops all servers; changes made after the snapshot are lost"
        + (part == .whole ? "; \(containerDisruption(peers))" : ""),
      warnings: warnings(source, peers), steps: steps)
  }
}
