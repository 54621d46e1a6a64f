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

  struct Removal: Sendable, Hashable {
    var machine: LinodeMachine
    var reason: RemovalReason
  }

  /// The machines that have joined or are still joining, which count towards the pool's size.
  private(set) var members: [LinodeMachine] = []
  private(set) var joiningMachines: [LinodeMachine] = []
  /// The names of the machines to create.
  private(set) var namesToCreate: [String] = []
  private(set) var removals: [Removal] = []
  /// Nodes whose machines are gone.
  private(set) var lostNodes: [String] = []
  /// The running nodes that have no matching machine at Linode.
  private(set) var unknownNodes: [String] = []
  /// The lost nodes that the cluster has not marked as unreachable yet.
  private(set) var unconfirmedNodes: [String] = []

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
    let nodeIDs = Set(nodes.values.compactMap(\.providerID))
    for machine in machines where machine.pool == name && !machine.isLeaving {
      if nodeIDs.contains(machine.providerID) {
        members.append(machine)
      } else if now - machine.created < Self.joinTimeout {
        members.append(machine)
        joiningMachines.append(machine)
      } else {
        removals.append(Removal(machine: machine, reason: .withoutNode))
      }
    }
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
    removals += current.dropFirst(wanted).map { Removal(machine: $0, reason: .surplus) }
    removals += members.filter { $0.template != digest }
      .map { Removal(machine: $0, reason: .outdated) }
    namesToCreate = MachineTemplate.names(
      max(0, wanted - current.count), pool: name,
      taken: taken.union(machines.map(\.name)).union(nodes.keys))
  }

  /// Treats the unknown nodes as lost.
  ///
  /// They are also added to `unconfirmedNodes`, so the run first waits until the cluster marks them as unreachable.
  mutating func presumeUnknownNodesLost() {
    lostNodes = (lostNodes + unknownNodes).sorted()
    unconfirmedNodes = unknownNodes
    unknownNodes = []
  }

  /// The number of machines after the change.
  var size: Int {
    members.count + namesToCreate.count - removals.count { $0.reason != .withoutNode }
  }
}
