import HelixCloud
import HelixK3s
import HelixModel
import HelixSpec

/// The machines and nodes of one pool, and which of them should come and go; pure.
struct PoolState: Sendable {
  /// Seconds that a machine gets to become a node; as long as cluster-autoscaler gives it.
  static let joinTimeout = 900

  /// Why a machine leaves.
  enum Departure: Sendable, Hashable {
    /// There are more than are wanted.
    case surplus
    /// It was made from an earlier template.
    case outdated
    /// It never became a node, or is none any more.
    case withoutNode
  }

  struct Leaving: Sendable, Hashable {
    var machine: LinodeMachine
    var why: Departure
  }

  /// Machines that count: nodes, and those that are still joining.
  private(set) var members: [LinodeMachine] = []
  private(set) var joining: [LinodeMachine] = []
  /// New machines, by their names.
  private(set) var created: [String] = []
  private(set) var leaving: [Leaving] = []
  /// Nodes whose machines are gone.
  private(set) var lostNodes: [String] = []
  /// Nodes that run, though Linode does not list their machines.
  private(set) var unknownNodes: [String] = []

  /// - Parameters:
  ///   - pool: What is declared.
  ///   - machines: All of the cluster's machines, of all pools.
  ///   - nodes: The nodes of the cluster.
  ///   - taken: Names that a new machine cannot have, beside those of machines and nodes.
  ///   - digest: Of the template as it is now.
  ///   - size: How many there should be; nil for as many as there are, within the limits.
  ///   - now: Seconds since 1970.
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
        joining.append(machine)
      } else {
        leaving.append(Leaving(machine: machine, why: .withoutNode))
      }
    }
    let known = Set(machines.map(\.providerID))
    for (node, live) in nodes.sorted(by: { $0.key < $1.key }) where live.pool == name {
      // A host may bear the pool's label as well.
      guard let id = live.providerID, id.hasPrefix("linode://"), !known.contains(id) else {
        continue
      }
      if live.isHeard { unknownNodes.append(node) } else { lostNodes.append(node) }
    }
    let wanted = min(max(size ?? members.count, pool.minimum), pool.maximum)
    // Whoever is ready is worth more than who is joining, and low numbers more than high ones.
    let current = members.filter { $0.template == digest }.sorted { left, right in
      let isReady = { nodes[$0]?.isReady == true }
      guard isReady(left.name) == isReady(right.name) else { return isReady(left.name) }
      return (left.name.utf8.count, left.name) < (right.name.utf8.count, right.name)
    }
    leaving += current.dropFirst(wanted).map { Leaving(machine: $0, why: .surplus) }
    leaving += members.filter { $0.template != digest }
      .map { Leaving(machine: $0, why: .outdated) }
    created = MachineTemplate.names(
      max(0, wanted - current.count), pool: name,
      taken: taken.union(machines.map(\.name)).union(nodes.keys))
  }

  /// How many machines there are afterwards.
  var size: Int { members.count + created.count - leaving.count { $0.why != .withoutNode } }
}
