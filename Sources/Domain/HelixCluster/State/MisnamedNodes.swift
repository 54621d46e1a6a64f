package import HelixModel
import HelixPlan
import HelixSpec

extension K3sCluster {
  /// Returns the inventory hosts registered under an unexpected node name, keyed by the registered name.
  ///
  /// Only facts that were already gathered are used, because most runs do not query every host.
  func misnamedNodes(among nodes: [String: LiveNode], _ observation: Observation) -> [String:
    Member]
  {
    let lostServers = zip(lostNodes.servers, lostNodes.addresses).map { host, address in
      Member(host: host, address: address, nodeName: nodeName(of: host))
    }
    let hosts = members + lostServers
    let declared = Set(hosts.map(\.nodeName))
    let undeclared = nodes.filter { !declared.contains($0.key) && $0.value.pool == nil }
    guard !undeclared.isEmpty else { return [:] }
    var misnamed: [String: Member] = [:]
    // Skip hosts that have a correctly named node or no k3s data. Any other node matching them is stale, not misnamed.
    for member in hosts where nodes[member.nodeName] == nil {
      let state = observation.value(of: K3sHostState.fact, on: member.host)
      if let state, state.agentCA == nil, state.serverCA == nil { continue }
      let machineID = observation.value(of: MachineFacts.fact, on: member.host)?.machineID ?? ""
      for (name, node) in undeclared where misnamed[name] == nil {
        // Prefer the machine ID to the address, because a replacement machine may reuse an address.
        let isSame =
          machineID.isEmpty || node.machineID.isEmpty
          ? node.addresses.contains(member.address) : node.machineID == machineID
        if isSame { misnamed[name] = member }
      }
    }
    return misnamed
  }

  /// Returns the error for a host whose registered node name differs from its name in the inventory.
  package func nameMismatch(of member: Member, registeredAs node: String) -> Diagnostic {
    Diagnostic(
      "\(member.host) is already registered as node \"\(node)\" in cluster \(name)",
      reason: "the inventory names its node \"\(member.nodeName)\", and a node cannot be renamed",
      remedy: "set node-name: \(yamlText(node)) in the k3s_config variable of \(member.host)",
      at: member.place)
  }
}

extension ClusterState {
  /// Returns an error if a node's registered and declared names differ.
  ///
  /// `name` may be either of the two names.
  package func nameMismatch(_ name: String) -> Diagnostic? {
    misnamedNodes.filter { $0.key == name || $0.value.nodeName == name }.min { $0.key < $1.key }
      .map { cluster.nameMismatch(of: $0.value, registeredAs: $0.key) }
  }
}
