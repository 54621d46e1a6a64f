package import HelixModel
package import HelixPlan
import HelixSpec

/// Decides whether flannel runs on the network of the node addresses; see docs/design/hosts.md#node-networks.
///
/// Without `flannel-iface`, flannel ignores `node-ip` and uses the interface of the default route (k3s
/// pkg/agent/flannel/flannel.go, `LookupExtInterface`).
package struct FlannelNetwork: Sendable {
  /// The first server's node address; nil if the inventory does not have it.
  private let serverAddress: String?
  /// Whether the existing nodes run flannel on another network than their node addresses, so new nodes must too.
  private(set) var staysOnDefaultRoute = false

  /// The facts that `read` needs in addition to those of `ClusterState`.
  package static func facts(of cluster: K3sCluster) -> [FactQuery] {
    cluster.servers.map { FactQuery(MachineFacts.fact, on: $0.host) }
  }

  static func read(in state: ClusterState, _ facts: inout FactReader) throws(Diagnostic) -> Self {
    try facts.sharedView(FlannelNetwork.self) { (facts) throws(Diagnostic) in
      FlannelNetwork(state.cluster, state.nodes, facts.observation)
    }
  }

  /// Returns the address whose route gives a pool machine its `flannel-iface`, or nil if the machine needs none.
  package static func peerOfPools(in cluster: K3sCluster, _ facts: inout FactReader)
    throws(Diagnostic) -> String?
  {
    guard followsDefaultRoute(cluster.agentSettings, in: cluster),
      Set(cluster.podNetworks.map(\.base.family)).count == 1
    else { return nil }
    let network = try read(in: ClusterState.read(cluster, for: .apply, &facts), &facts)
    return network.staysOnDefaultRoute ? nil : network.serverAddress
  }

  /// Returns whether a node runs flannel, and no setting chooses its interface or address.
  static func followsDefaultRoute(_ settings: K3sSettings, in cluster: K3sCluster) -> Bool {
    cluster.providesNetwork && cluster.serverSettings["flannel-external-ip"]?.texts != ["true"]
      && ["flannel-iface", "vpn-auth", "vpn-auth-file"].allSatisfy { settings[$0] == nil }
  }

  private init(_ cluster: K3sCluster, _ nodes: [String: LiveNode], _ observation: Observation) {
    serverAddress = cluster.servers.first.flatMap { server -> String? in
      let declared = cluster.settings(of: server.host, .server)["node-ip"]?.items.first
      let address = declared ?? server.address
      let live = nodes[server.nodeName]?.addresses ?? []
      let machine = observation.value(of: MachineFacts.fact, on: server.host)
      guard isIPAddress(address), !isLoopback(address), machine?.lacksAddress(address) != true
      else { return nil }
      return live.isEmpty || live.contains(address) ? address : nil
    }
    // The agents decide if a snapshot is restored on new servers.
    let servers = mismatches(of: .server, cluster, observation)
    let existing = servers.isEmpty ? mismatches(of: .agent, cluster, observation) : servers
    staysOnDefaultRoute = existing.contains(true)
  }

  /// Returns, for each node that has run k3s, whether flannel uses the default route although its address is elsewhere.
  private func mismatches(of role: K3sNodeRole, _ cluster: K3sCluster, _ observation: Observation)
    -> [Bool]
  {
    cluster.members(role).compactMap { member -> Bool? in
      guard let state = observation.value(of: K3sHostState.fact, on: member.host),
        state.hasNodePassword,
        let machine = observation.value(of: MachineFacts.fact, on: member.host)
      else { return nil }
      let declared = cluster.settings(of: member.host, role)["flannel-iface"]?.texts.last
      let chosen = declared ?? state.settings[role, "flannel-iface"]?.value
      guard chosen == nil || chosen == machine.defaultInterface else { return false }
      guard let nodeIP = state.settings[role, "node-ip"] else {
        // This node is on the default route, but the inventory may use a management network, also by DNS name.
        let name = machine.interface(with: [member.address])
        return name == nil ? serverAddress == nil : name != machine.defaultInterface
      }
      return requiredInterface(for: K3sConfigValue.text(nodeIP.value).items, on: machine) != nil
    }
  }

  /// Returns the interface of a node's addresses if flannel should use it instead of the default route's.
  func requiredInterface(for addresses: [String], on machine: MachineFacts) -> String? {
    guard let standard = machine.defaultInterface, let name = machine.interface(with: addresses),
      name != standard, name != "lo", !name.hasPrefix("dummy")
    else { return nil }
    guard let server = serverAddress.flatMap({ IPAddress($0) }) else { return name }
    // A node in the servers' LAN reaches them there, even if its own address is in a management network.
    let direct = machine.interfaces.filter { $0.network.contains(server) }.map(\.name)
    return direct.contains(standard) && !direct.contains(name) ? nil : name
  }
}

extension MachineFacts {
  /// Returns the one interface that has all the addresses.
  func interface(with addresses: [String]) -> String? {
    let names = Set(
      addresses.map { text in interfaces.first { $0.network.base == IPAddress(text) }?.name })
    return names.count == 1 ? names.first.flatMap(\.self) : nil
  }
}
