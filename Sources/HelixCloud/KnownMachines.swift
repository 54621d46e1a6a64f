internal import HelixModel

/// The machines of all pools as Linode and the cluster listed them, and what was done since.
struct KnownMachines: Sendable {
  private(set) var machines: [LinodeMachine]
  /// Names that a new machine cannot have.
  private let takenNames: Set<String>
  /// The sizes that the cluster keeps.
  var sizes: [String: Int]
  /// Machines that are being deleted, though Linode may still list them.
  private(set) var leaving: Set<Int>
  /// The nodes of all pools.
  private let nodes: [PoolNode]
  /// Those whose machines Linode does not list: deleted by hand, or of another account.
  private(set) var lost: [PoolNode]

  struct PoolNode: Sendable {
    let name: String
    /// The provider id.
    let id: String
    let pool: String
  }

  /// - Parameters:
  ///   - machines: Those of this cluster.
  ///   - takenNames: Names of other machines, and of nodes.
  ///   - sizes: Of pools, by name.
  ///   - leaving: Machines that do not count any more.
  ///   - nodes: Of the pools.
  ///   - listed: The provider ids of machines that are there, or were deleted from here.
  init(
    machines: [LinodeMachine], takenNames: Set<String>, sizes: [String: Int], leaving: Set<Int>,
    nodes: [PoolNode], listed: Set<String>
  ) {
    self.machines = machines
    self.takenNames = takenNames
    self.sizes = sizes
    self.leaving = leaving.intersection(machines.map(\.id))
    self.nodes = nodes
    lost = nodes.filter { !listed.contains($0.id) }
  }

  func isLeaving(_ machine: LinodeMachine) -> Bool {
    machine.isLeaving || leaving.contains(machine.id)
  }

  func members(of pool: String) -> [LinodeMachine] {
    machines.filter { $0.pool == pool && !isLeaving($0) }
  }

  /// The pool of a machine or node; one whose machine is gone keeps it until it is gone itself.
  func pool(of id: String) -> String? {
    machines.first { $0.providerID == id }?.pool ?? nodes.first { $0.id == id }?.pool
  }

  /// How many machines and nodes of a pool there are.
  func count(of pool: String) -> Int {
    members(of: pool).count + lost.count { $0.pool == pool }
  }

  /// A machine that is there counts, whatever size was asked for: cluster-autoscaler must know it.
  func target(_ pool: PoolConfiguration.Pool) -> Int {
    let name = pool.template.pool
    return max(min(sizes[name] ?? 0, pool.maximum), count(of: name))
  }

  /// The names of machines that are wanted and not there yet.
  func pending(_ pool: PoolConfiguration.Pool) -> [String] {
    let name = pool.template.pool
    return MachineTemplate.names(
      target(pool) - count(of: name), pool: name,
      taken: takenNames.union(machines.map(\.name)))
  }

  mutating func remove(lost id: String) { lost.removeAll { $0.id == id } }

  mutating func add(_ machine: LinodeMachine) {
    machines.removeAll { $0.id == machine.id }
    machines.append(machine)
  }

  mutating func setLeaving(_ machine: LinodeMachine, _ isLeaving: Bool) {
    if isLeaving { leaving.insert(machine.id) } else { leaving.remove(machine.id) }
  }
}

/// What is missing, and since when.
struct Absences<ID: Hashable> {
  /// How long something may be missing.
  let limit: Duration
  private var since: [ID: ContinuousClock.Instant] = [:]
  private var lastReading = ContinuousClock.now

  init(limit: Duration) {
    self.limit = limit
  }

  /// Takes all that is missing now, and returns what has been so for too long, in at least two readings.
  mutating func overdue(_ missing: [ID]) -> [ID] {
    let now = ContinuousClock.now
    // Nobody knows what happened while there was no answer.
    if now - lastReading > .seconds(120) { since = [:] }
    lastReading = now
    let before = since
    since = Dictionary(missing.map { ($0, before[$0] ?? now) }) { first, _ in first }
    return missing.filter { id in before[id].map { now - $0 >= limit } ?? false }
  }
}

/// What was done to the machines of pools since the start, by pool, as Prometheus reads it.
struct PoolCounts {
  var created: [String: Int] = [:]
  var deleted: [String: Int] = [:]
  var failed: [String: Int] = [:]

  /// With the sizes of now.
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
        values: values { known?.target($0) ?? 0 }),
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
    ]
  }
}
