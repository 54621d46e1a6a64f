import HelixCluster
import HelixModel
import HelixPlan

/// Updates a node's join address if it is the previous address of a rejoining server.
struct JoinAddressUpdate: Resource {
  let node: K3sNode
  let server: K3sNode

  var address: ResourceAddress { update(of: node).address }
  var requiredFacts: [FactQuery] { update(of: node).requiredFacts }

  private func update(of node: K3sNode) -> K3sServerURL {
    K3sServerURL(node: node, leavingNodeNames: [server.name])
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let unchanged = "config does not point to a former address of \(server.host)"
    guard let former = try server.formerAddress(&facts),
      let index = node.cluster.servers.firstIndex(of: server.member)
    else { return .unchanged(reason: unchanged) }
    let earlier = node.withCluster { $0.servers[index].address = former }
    switch try update(of: earlier).compare(&facts) {
    case .change(var change):
      change.reason = "\(server.host) no longer has that address"
      return .change(change)
    case .unchanged(let reason, var warning):
      warning?.summary =
        "\(node.host) keeps the former address of \(server.host) as its join address"
      warning?.remedy = "migrate all nodes with a rolling restart: \(.restartAll)"
      return .unchanged(reason: warning == nil ? unchanged : reason, warning: warning)
    case let outcome: return outcome
    }
  }
}

extension K3sNode {
  /// Returns the address that the server had in the cluster, if the host no longer has it.
  func formerAddress(_ facts: inout FactReader) throws(Diagnostic) -> String? {
    let machine = try facts.read(MachineFacts.fact, on: host)
    let live = try ClusterState.read(self, &facts).nodes[name]
    return try facts.read(K3sHostState.fact, on: host).lostEtcdAddress(machine, node: live)
      ?? live?.addresses.first(where: machine.lacksAddress)
  }
}
