internal import HelixModel

/// A cached view of the pool machines, read from Linode and the cluster.
///
/// It also reflects the changes that this process has made since the last read.
struct KnownMachines: Sendable {
  private(set) var machines: [LinodeMachine]
  /// The names of other Linode instances and of nodes, which a new machine cannot use.
  private let takenNames: Set<String>
  var record: PoolRecord
  /// The IDs of machines that are being deleted, though Linode may still list them.
  private(set) var idsMarkedForDeletion: Set<Int>
  /// The nodes of all pools.
  private let nodes: [PoolNode]
  /// The nodes that have no machine in Linode's instance list.
  ///
  /// The machine of such a node was deleted manually or belongs to another account.
  private(set) var orphanedNodes: [PoolNode]

  struct PoolNode: Sendable {
    let name: String
    /// The node's provider ID.
    let id: String
    let pool: String
  }

  /// - Parameters:
  ///   - machines: The machines of this cluster.
  ///   - takenNames: The names of other machines and of nodes.
  ///   - record: The state that is stored in the cluster.
  ///   - leaving: The IDs of machines that are being deleted.
  ///   - nodes: The nodes of all pools.
  ///   - listed: The provider IDs of machines that exist, or that this process deleted.
  init(
    machines: [LinodeMachine], takenNames: Set<String>, record: PoolRecord, leaving: Set<Int>,
    nodes: [PoolNode], listed: Set<String>
  ) {
    self.machines = machines
    self.takenNames = takenNames
    self.record = record
    self.idsMarkedForDeletion = leaving.intersection(machines.map(\.id))
    self.nodes = nodes
    orphanedNodes = nodes.filter { !listed.contains($0.id) }
  }

  func isLeaving(_ machine: LinodeMachine) -> Bool {
    machine.isLeaving || idsMarkedForDeletion.contains(machine.id)
  }

  func members(of pool: String) -> [LinodeMachine] {
    machines.filter { $0.pool == pool && !isLeaving($0) }
  }

  /// Returns the name of the pool that contains the machine or node with this provider ID.
  ///
  /// A node stays in its pool even if its machine no longer exists.
  func pool(of id: String) -> String? {
    machines.first { $0.providerID == id }?.pool ?? nodes.first { $0.id == id }?.pool
  }

  /// Returns a pool's current size, counting both machines and orphaned nodes.
  func count(of pool: String) -> Int {
    members(of: pool).count + orphanedNodes.count { $0.pool == pool }
  }

  /// Returns a pool's target size.
  ///
  /// The target is at least the current size, so that cluster-autoscaler sees every machine.
  func targetSize(_ pool: PoolConfiguration.Pool) -> Int {
    let name = pool.template.pool
    return max(min(record.size(of: name), pool.maximum), count(of: name))
  }

  /// Returns the names of the machines that still have to be created.
  func pendingNames(_ pool: PoolConfiguration.Pool) -> [String] {
    let name = pool.template.pool
    return MachineTemplate.names(
      targetSize(pool) - count(of: name), pool: name,
      taken: takenNames.union(machines.map(\.name)))
  }

  mutating func remove(orphanedNode id: String) { orphanedNodes.removeAll { $0.id == id } }

  mutating func add(_ machine: LinodeMachine) {
    machines.removeAll { $0.id == machine.id }
    machines.append(machine)
  }

  mutating func setMarkedForDeletion(_ machine: LinodeMachine, _ isLeaving: Bool) {
    if isLeaving {
      idsMarkedForDeletion.insert(machine.id)
    } else {
      idsMarkedForDeletion.remove(machine.id)
    }
  }
}

/// Tracks how long items have been missing.
struct AbsenceTracker<ID: Hashable> {
  /// The grace period after which a missing item is overdue.
  let gracePeriod: Duration
  private var missingSince: [ID: ContinuousClock.Instant] = [:]
  private var lastUpdateTime = ContinuousClock.now

  init(gracePeriod: Duration) {
    self.gracePeriod = gracePeriod
  }

  /// Records the currently missing items and returns the overdue items.
  ///
  /// An item is overdue once it has been missing for `gracePeriod` and in at least two consecutive calls.
  mutating func overdueItems(_ missing: [ID]) -> [ID] {
    let now = ContinuousClock.now
    // Restart the grace periods if the previous call was long ago, because the items may have reappeared in between.
    if now - lastUpdateTime > .seconds(120) { missingSince = [:] }
    lastUpdateTime = now
    let before = missingSince
    missingSince = Dictionary(missing.map { ($0, before[$0] ?? now) }) { first, _ in first }
    return missing.filter { id in before[id].map { now - $0 >= gracePeriod } ?? false }
  }
}

/// Per-pool Prometheus counters for machine operations since the process started.
struct PoolCounters {
  var created: [String: Int] = [:]
  var deleted: [String: Int] = [:]
  var failed: [String: Int] = [:]
  /// The time at which Linode last listed the machines, in seconds since 1970.
  var lastRefreshTime = 0
  var hasRefreshFailed = false

  /// Returns the operation counters and the pool size gauges.
  func metrics(of pools: [PoolConfiguration.Pool], _ known: KnownMachines?) -> [Metric] {
    func values(_ value: (PoolConfiguration.Pool) -> Int) -> [String: Int] {
      Dictionary(pools.map { ($0.template.pool, value($0)) }) { first, _ in first }
    }
    return [
      Metric(
        name: "helix_pool_machines", help: "Current number of Linode instances in the pool.",
        kind: .gauge,
        values: values { known?.members(of: $0.template.pool).count ?? 0 }),
      Metric(
        name: "helix_pool_target_size", help: "Desired number of instances in the pool.",
        kind: .gauge,
        values: values { known?.targetSize($0) ?? 0 }),
      Metric(
        name: "helix_pool_created_total", help: "Total number of instances created.",
        kind: .counter,
        values: values { created[$0.template.pool] ?? 0 }),
      Metric(
        name: "helix_pool_deleted_total", help: "Total number of instances deleted.",
        kind: .counter,
        values: values { deleted[$0.template.pool] ?? 0 }),
      Metric(
        name: "helix_pool_failed_total", help: "Total number of failed instance creations.",
        kind: .counter, values: values { failed[$0.template.pool] ?? 0 }),
      Metric(
        name: "helix_pool_failed_joins",
        help:
          "Number of consecutive failed joins; the pool stops at \(PoolRecord.failedJoinLimit).",
        kind: .gauge, values: values { known?.record.failedJoins(of: $0.template.pool) ?? 0 }),
      Metric(
        name: "helix_pool_refresh_failed",
        help: "Whether the last request for the Linode instances failed.", kind: .gauge,
        values: values { _ in hasRefreshFailed ? 1 : 0 }),
      Metric(
        name: "helix_pool_last_refresh_timestamp_seconds",
        help: "Time at which Linode last listed the instances.", kind: .gauge,
        values: values { _ in lastRefreshTime }),
    ]
  }
}
