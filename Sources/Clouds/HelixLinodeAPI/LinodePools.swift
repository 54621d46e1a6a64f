internal import FoundationEssentials
internal import HelixModel

/// Manages the Linode pools of a cluster for cluster-autoscaler.
///
/// This actor runs on every k3s server, but receives requests only on the one that runs the cluster-autoscaler leader.
///
/// A leader change or a restart never creates a machine twice. Desired sizes are saved in the cluster before any
/// machine is created. Machine names use the lowest free numbers, and Linode rejects duplicate names.
///
/// This file loads machines and nodes. The extensions create and delete machines, and serve cluster-autoscaler.
public actor LinodePools {
  /// The delay before a failed creation is retried.
  static let retryDelay: Duration = .seconds(600)

  struct CreationFailure {
    let instance: GroupInstance.Failure
    let time: ContinuousClock.Instant
  }

  let directory: String
  /// The path of the marker file that indicates another site is active.
  ///
  /// The file is written by a failover or by the server's site check.
  let inactiveSiteMarkerPath: String
  let configuration: PoolConfiguration
  let caHash: String
  let client: LinodeClient
  let typeCache: MachineTypeCache
  let cluster: PoolKubernetesClient
  let log: @Sendable (String) -> Void
  /// Returns the seconds since 1970.
  let now: @Sendable () -> Int

  /// The cached machines, or nil until both Linode and the cluster have responded.
  var knownMachines: KnownMachines?
  /// The most recent task started by `serialized`, which the next task waits for.
  private var lastSerializedTask: Task<Void, Never>?
  var failures: [String: CreationFailure] = [:]
  /// Tracks the names of NotReady pool nodes that have no machine.
  ///
  /// These nodes are deleted after a grace period.
  var nodesWithoutMachine: AbsenceTracker<String>
  /// The time after which a machine that has not joined is replaced.
  ///
  /// cluster-autoscaler does not replace these machines if their pool is at its minimum size.
  let joinLimit: Duration
  var joinHistory = JoinHistory()
  /// The time at which each machine was last seen powered off, until it has had time to rejoin.
  ///
  /// These machines are never deleted. A failover to EKS powers off machines that may have the only copy of a volume, and
  /// cluster-autoscaler removes an unready node after 20 minutes (`--scale-down-unready-time`).
  private(set) var poweredOffTimes: [Int: ContinuousClock.Instant] = [:]
  /// The provider IDs of machines deleted by this process.
  ///
  /// Their nodes may still exist.
  var deletedIDs: Set<String> = []
  /// The machines that this process is deleting.
  var deletingIDs: Set<Int> = []
  /// The running creation task of each pool.
  var creationTasks: [String: Task<Void, Never>] = [:]
  var counts = PoolCounters()

  /// Loads the configuration of the pools.
  ///
  /// - Parameters:
  ///   - directory: The directory with the configuration that helix-infra has written.
  ///   - log: Receives each log line; no line contains a secret.
  /// - Throws: If a file in the directory is missing or unreadable.
  public init(
    directory: String, log: @escaping @Sendable (String) -> Void
  ) throws(NodeGroupError) {
    try self.init(
      directory: directory, environment: ProcessInfo.processInfo.environment, grace: .seconds(300),
      joinLimit: .seconds(1200), log: log)
  }

  init(
    directory: String, environment: [String: String], grace: Duration, joinLimit: Duration,
    movedMarker: String = "/etc/rancher/helix-moved",
    now: @escaping @Sendable () -> Int = { Int(Date.now.timeIntervalSince1970) },
    log: @escaping @Sendable (String) -> Void
  ) throws(NodeGroupError) {
    self.directory = directory
    self.inactiveSiteMarkerPath = movedMarker
    nodesWithoutMachine = AbsenceTracker(gracePeriod: grace)
    self.joinLimit = joinLimit
    self.now = now
    self.log = log
    cluster = PoolKubernetesClient(environment: environment)
    configuration = try PoolConfiguration.read(from: directory)
    caHash = String(
      decoding: try PoolConfiguration.bytesWithoutWhitespace(in: "\(directory)/cluster"),
      as: UTF8.self)
    let token = SecretValue(try PoolConfiguration.bytesWithoutWhitespace(in: "\(directory)/token"))
    do throws(Diagnostic) {
      client = try LinodeClient(environment: environment, token: token)
    } catch {
      throw NodeGroupError(.unavailable, error.summary)
    }
    typeCache = MachineTypeCache(client)
  }
}

// MARK: - State

extension LinodePools {
  func pool(_ name: String) throws(NodeGroupError) -> PoolConfiguration.Pool {
    for pool in configuration.pools where pool.template.pool == name { return pool }
    throw NodeGroupError(.unknownGroup, "unknown pool \"\(name)\"")
  }

  /// Waits until the machine list has been loaded for the first time.
  ///
  /// Without the list, no node can be mapped to its group, and cluster-autoscaler 1.29 exits if a node has no group.
  func loadMachinesIfNeeded() async throws(NodeGroupError) {
    guard knownMachines == nil else { return }
    try await serialized { (pools) throws(NodeGroupError) in
      if pools.knownMachines == nil { try await pools.reloadMachines() }
    }
  }

  func machines() throws(NodeGroupError) -> KnownMachines {
    guard let knownMachines else {
      throw NodeGroupError(.unavailable, "the instance list has not been loaded yet")
    }
    return knownMachines
  }

  /// Runs `work` after all earlier calls have finished.
  ///
  /// cluster-autoscaler sends concurrent delete calls. Each call must see the pool size saved by the previous call.
  func serialized<Value: Sendable>(
    _ work: @escaping @Sendable (isolated LinodePools) async throws(NodeGroupError) -> Value
  ) async throws(NodeGroupError) -> Value {
    let before = lastSerializedTask
    let task = Task { () async -> Result<Value, NodeGroupError> in
      await before?.value
      do throws(NodeGroupError) {
        return .success(try await work(self))
      } catch {
        return .failure(error)
      }
    }
    lastSerializedTask = Task { _ = await task.value }
    return try await task.value.get()
  }

  func reloadMachines() async throws(NodeGroupError) {
    let pools = configuration.pools
    guard let first = pools.first else { return }
    // List nodes before machines. Otherwise, a node that joins in between would appear to have no machine, and its name
    // would count as taken.
    let nodes = try await cluster.nodes()
    let found: (machines: [LinodeMachine], others: [String])
    do {
      found = try await client.machines(
        cluster: first.template.cluster, pools: pools.map(\.template.pool))
    } catch {
      let failure = unavailableError(error)
      _ = try? await recordRefresh(nil, nodes: nodes, error: failure.message)
      throw failure
    }
    let mark = LinodeMachine.caHashPrefix(caHash)
    let ours = found.machines.filter { $0.cluster == mark }
    // Another cluster may share this cluster's name. Treat its machines' labels as taken too.
    let others = found.others + found.machines.filter { $0.cluster != mark }.map(\.name)
    // The machines that helix-infra is draining before it deletes them.
    let drained = nodes.filter(\.isBeingRemoved).compactMap(\.providerID)
    let nodeIDs = Set(nodes.compactMap(\.linodeID))
    let record = try await recordRefresh(ours, nodes: nodes, error: nil)
    let members = ours.filter { nodeIDs.contains($0.providerID) || !isKeptForItsDisk($0) }
    let names: [String] = ours.map(\.name) + nodes.map(\.name)
    knownMachines = KnownMachines(
      machines: members, takenNames: Set(others + names), record: record,
      leaving: deletingIDs.union(ours.filter { drained.contains($0.providerID) }.map(\.id)),
      nodes: nodes.compactMap { node in
        guard let pool = node.pool, let id = node.linodeID else { return nil }
        return KnownMachines.PoolNode(name: node.name, id: id, pool: pool)
      }, listed: Set(found.machines.map(\.providerID)).union(deletedIDs).union(drained))
    trackPoweredOffMachines(among: ours)
    await protectNodesWithVolumes(among: nodes)
    await deleteOrphanedNodes(nodes, of: Set(found.machines.map(\.providerID)))
    await deleteOverdueMachines()
  }

  /// Returns whether a machine without a node has left its pool, as after a failover, and is only kept for its data.
  ///
  /// A new machine that is powered off stays in the pool. Otherwise, failing boots would create machines without limit.
  private func isKeptForItsDisk(_ machine: LinodeMachine) -> Bool {
    machine.isPoweredOff && !joinHistory.hasNeverJoined(machine)
      && !deletingIDs.contains(machine.id)
  }

  private func trackPoweredOffMachines(among machines: [LinodeMachine]) {
    let now = ContinuousClock.now
    poweredOffTimes = poweredOffTimes.filter { now - $0.value < joinLimit }
    for machine in machines where machine.isPoweredOff && knownMachines?.isLeaving(machine) == false
    {
      poweredOffTimes[machine.id] = now
    }
  }

  /// Returns the placeholder provider ID of a machine that does not exist yet.
  static func placeholderProviderID(_ name: String) -> String { "linode://\(name)" }

  func saveSize(
    _ size: Int, of pool: PoolConfiguration.Pool
  ) async throws(NodeGroupError) {
    let name = pool.template.pool
    try await cluster.set(name, to: String(size))
    knownMachines?.record.entries[name] = String(size)
  }

  func unavailableError(_ error: any Error) -> NodeGroupError {
    let why = error as? Diagnostic ?? Diagnostic("\(error)")
    return NodeGroupError(
      .unavailable, [why.summary, why.reason].compactMap(\.self).joined(separator: ": "))
  }

  static func unlistedNodeError(_ node: KnownMachines.PoolNode) -> NodeGroupError {
    NodeGroupError(
      .unavailable,
      "scaling is paused because Linode lists no instance for node \(node.name): the"
        + " instance was deleted, or the API token belongs to another account")
  }
}
