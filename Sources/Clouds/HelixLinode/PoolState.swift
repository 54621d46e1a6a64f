import HelixCluster
import HelixLinodeAPI
import HelixModel
import HelixSpec

/// The current state of one pool, and the machines to create and delete.
///
/// Computing the state has no side effects.
struct PoolState: Sendable {
  /// The number of seconds that a machine may take to join the cluster.
  ///
  /// cluster-autoscaler uses the same timeout.
  static let joinTimeout = 900

  /// The reason to delete a machine.
  enum RemovalReason: Sendable, Hashable {
    /// The pool is larger than its desired size.
    case surplus
    /// The machine was created from an earlier template.
    case outdated
    /// The machine never joined, or its node was deleted.
    case withoutNode
  }

  /// A part of a pool's change that is approved separately.
  enum ApprovalStage: Sendable {
    case main
    /// The removal or replacement of the machines that have local volumes, after the main stage.
    case machinesWithVolumes
  }

  struct Removal: Sendable, Hashable {
    var machine: LinodeMachine
    var reason: RemovalReason
  }

  /// The number of machines that have joined or are still joining, which count towards the pool's size.
  private(set) var memberCount = 0
  private(set) var joiningMachines: [LinodeMachine] = []
  /// The up-to-date machines, in the order in which a shrinking pool keeps them.
  private var currentMachines: [LinodeMachine] = []
  /// The names of the machines to create.
  private(set) var namesToCreate: [String] = []
  private(set) var removals: [Removal] = []
  /// Nodes whose machines are gone.
  private(set) var lostNodes: [String] = []
  /// The running nodes that have no matching machine at Linode.
  private(set) var unknownNodes: [String] = []
  /// The lost nodes that the cluster has not marked as unreachable yet.
  private(set) var unconfirmedNodes: [String] = []
  /// The machines whose nodes and volumes may be missing because a snapshot was restored.
  private(set) var machinesWithUnknownVolumes: [String] = []

  /// - Parameters:
  ///   - pool: The pool's declaration.
  ///   - machines: The machines of all pools of the cluster.
  ///   - nodes: The nodes of the cluster.
  ///   - taken: Names that a new machine cannot have, in addition to those of machines and nodes.
  ///   - digest: The digest of the current template.
  ///   - size: The desired size; nil keeps the current size, clamped to the pool's limits.
  ///   - now: The current time, in seconds since 1970.
  init(
    _ pool: LinodeSpec.Pool, machines: [LinodeMachine], nodes: [String: LiveNode],
    taken: Set<String>, digest: String, size: Int?, now: Int
  ) {
    let name = pool.name.value
    var members: [LinodeMachine] = []
    let nodeIDs = Set(nodes.values.compactMap(\.providerID))
    for machine in machines where machine.pool == name && !machine.isLeaving {
      if nodeIDs.contains(machine.providerID) {
        members.append(machine)
      } else if machine.isPoweredOff {
        // It cannot join, and may have volumes although its node is missing from a restored snapshot.
        continue
      } else if now - machine.created < Self.joinTimeout {
        members.append(machine)
        joiningMachines.append(machine)
      } else {
        removals.append(Removal(machine: machine, reason: .withoutNode))
      }
    }
    memberCount = members.count
    let known = Set(machines.map(\.providerID))
    for (node, live) in nodes.sorted(by: { $0.key < $1.key }) where live.pool == name {
      // Check the provider ID, because an inventory host may also have the pool's label.
      guard let id = live.providerID, id.hasPrefix("linode://"), !known.contains(id) else {
        continue
      }
      if live.isReporting { unknownNodes.append(node) } else { lostNodes.append(node) }
    }
    let wanted = min(max(size ?? members.count, pool.minimum), pool.maximum)
    // When shrinking, keep ready machines first. Break ties by keeping the lower-numbered machine.
    let current = members.filter { $0.template == digest }.sorted { left, right in
      let isReady = { nodes[$0]?.isReady == true }
      guard isReady(left.name) == isReady(right.name) else { return isReady(left.name) }
      return (left.name.utf8.count, left.name) < (right.name.utf8.count, right.name)
    }
    currentMachines = current
    removals += current.dropFirst(wanted).map { Removal(machine: $0, reason: .surplus) }
    removals += members.filter { $0.template != digest }
      .map { Removal(machine: $0, reason: .outdated) }
    namesToCreate = MachineTemplate.names(
      max(0, wanted - current.count), pool: name,
      taken: taken.union(machines.map(\.name)).union(nodes.keys))
  }

  /// Creates no machines, and therefore keeps the outdated machines that they would replace.
  mutating func cancelCreations() {
    guard !namesToCreate.isEmpty else { return }
    namesToCreate = []
    removals.removeAll { $0.reason == .outdated }
  }

  /// Treats the unknown nodes as lost.
  ///
  /// They are also added to `unconfirmedNodes`, so the run first waits until the cluster marks them as unreachable.
  mutating func presumeUnknownNodesLost() {
    lostNodes = (lostNodes + unknownNodes).sorted()
    unconfirmedNodes = unknownNodes
    unknownNodes = []
  }

  /// Finds the machines without a node that may predate a restore, given the start times of the running servers.
  ///
  /// A restore stops all servers. If one has run since a machine's creation, the cluster knows the machine's volumes.
  mutating func findUnknownVolumes(serverStarts: [Int]) {
    let earliest = serverStarts.min() ?? .max
    // A machine that seems to be joining may have lost its node in the same way.
    machinesWithUnknownVolumes =
      removals.filter { $0.reason == .withoutNode || joiningMachines.contains($0.machine) }
      .map(\.machine).filter { $0.created < earliest }.map(\.name)
  }

  /// Chooses which surplus machines to delete, keeping the machines in `names` if possible.
  mutating func preferKeeping(_ names: Set<String>) {
    let order =
      currentMachines.filter { names.contains($0.name) }
      + currentMachines.filter { !names.contains($0.name) }
    let surplus = removals.indices.filter { removals[$0].reason == .surplus }
    for (index, machine) in zip(surplus, order.suffix(surplus.count)) {
      removals[index].machine = machine
    }
  }

  /// Keeps only the creations and removals of one approval stage; `names` are the nodes with local volumes.
  ///
  /// A machine and its replacement are in the same stage. Otherwise each run that defers the machine would grow the pool.
  mutating func restrictToStage(_ stage: ApprovalStage, withVolumes names: Set<String>) {
    let names = names.union(machinesWithUnknownVolumes)
    let later = removals.filter { names.contains($0.machine.name) }
    // A machine without a node does not count towards the size, so its replacement does not wait for the approval.
    let replaced = later.count { $0.reason == .outdated }
    switch stage {
    case .main:
      removals.removeAll(where: later.contains)
      namesToCreate = Array(namesToCreate.dropLast(replaced))
    case .machinesWithVolumes:
      let finalSize = size
      removals = later
      namesToCreate = Array(namesToCreate.suffix(replaced))
      memberCount = finalSize - namesToCreate.count + later.count { $0.reason != .withoutNode }
      (lostNodes, unconfirmedNodes) = ([], [])
    }
  }

  /// The nodes whose disks are deleted by the change, or are already gone.
  var removedNodes: [String] { removals.map(\.machine.name) + lostNodes }

  /// The number of machines after the change.
  var size: Int {
    memberCount + namesToCreate.count - removals.count { $0.reason != .withoutNode }
  }
}
