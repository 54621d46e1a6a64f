import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// Detects cluster traffic that a node's firewall may block.
struct FirewallCheck {
  /// Traffic that the firewall blocks or may block.
  struct BlockedTraffic {
    var requiredPort: RequiredPort
    /// The sending node; nil for pods.
    var sender: HostName?
    /// The source address or network to allow in the suggested rule.
    var source: String
    /// The subnet that the sender shares with the host.
    var subnet: CIDR?
    /// Whether the firewall definitely blocks the traffic.
    var isConfirmed: Bool
    /// The firewall chains that the traffic passes through.
    var chains: [String]
  }

  /// The node whose firewall is checked.
  let node: K3sNode
  let machine: MachineFacts

  /// Returns the facts needed to check a node's firewall.
  static func facts(of node: K3sNode) -> [FactQuery] {
    let hosts = ([node.host] + node.cluster.servers.map(\.host)).uniqued()
    return hosts.flatMap {
      [FactQuery(Firewall.fact, on: $0), FactQuery(MachineFacts.fact, on: $0)]
    }
  }

  /// Returns the firewall problems of a node.
  ///
  /// For a new node, the firewalls of the existing servers are also checked.
  static func problems(
    of node: K3sNode, isNewNode: Bool, _ facts: inout FactReader
  ) throws(Diagnostic) -> [HostProblem] {
    let cluster = node.cluster
    let settings = cluster.settings(of: node.host, node.role)
    // Skip the check if k3s uses a VPN, because the VPN addresses do not exist until k3s has started.
    guard settings["vpn-auth"] == nil, settings["vpn-auth-file"] == nil else { return [] }
    var problems = try check(node, from: nil, &facts)
    let servers = isNewNode ? try ClusterState.read(node, &facts).serversWithData : []
    for server in servers where server.host != node.host {
      // Drop warnings about servers included in this run, because their own preflight checks report them.
      problems += try check(node.server(server), from: node.host, &facts)
        .filter { $0.blockedNodes != .noNode || !cluster.managedHosts.contains(server.host) }
    }
    for index in problems.indices.dropFirst() { problems[index].name += "-\(index + 1)" }
    return problems
  }

  /// Checks the traffic to a node from one other node, or from all nodes and pods if `sender` is nil.
  private static func check(
    _ node: K3sNode, from sender: HostName?, _ facts: inout FactReader
  ) throws(Diagnostic) -> [HostProblem] {
    guard let firewall = try? facts.read(Firewall.fact, on: node.host), !firewall.filters.isEmpty,
      let machine = try? facts.read(MachineFacts.fact, on: node.host)
    else { return [] }
    let check = FirewallCheck(node: node, machine: machine)
    let senders = try TrafficSource.all(in: node.cluster, &facts)
      .filter { $0.host != node.host && (sender == nil || $0.host == sender) }
    return firewall.filters.map(\.manager).uniqued().compactMap { manager in
      let gaps = firewall.filters.filter { $0.manager == manager }.flatMap { filter in
        senders.flatMap { check.blockedTraffic(in: filter, from: $0) }
          + (sender == nil ? check.blockedPodTraffic(in: filter) : [])
      }
      return gaps.isEmpty ? nil : check.blockedTrafficProblem(manager, gaps)
    }
  }

  private func blockedTraffic(in filter: PacketFilter, from sender: TrafficSource)
    -> [BlockedTraffic]
  {
    node.cluster.requiredPorts(of: node.role, family: sender.family).compactMap { required in
      guard required.senders != .servers || sender.role == .server else { return nil }
      let expected: [IPAddress?] =
        sender.expectedAddresses.isEmpty ? [nil] : sender.expectedAddresses.map { IPAddress($0) }
      func trace(_ source: IPAddress?, _ port: NetworkPort) -> PacketFilter.Trace {
        filter.trace(packet(from: source, sender.family, to: port))
      }
      let isOpen = ([required.port] + required.alternatives).contains { port in
        expected.contains { !trace($0, port).mayDrop }
      }
      guard !isOpen else { return nil }
      let subnet = expected.lazy.compactMap { $0.flatMap(localInterface(to:)) }.first?.network
      // If the sender is in another subnet, also try an unknown source address, because a router may apply NAT.
      let possible =
        expected + sender.otherAddresses.map { IPAddress($0) } + (subnet == nil ? [nil] : [])
      let traces = possible.map { trace($0, required.port) }
      let shown =
        node.cluster.hostsWithSecretAddress.contains(sender.host)
        ? nil : sender.expectedAddresses.first
      return BlockedTraffic(
        requiredPort: required, sender: sender.host,
        source: shown ?? "ADDRESS_OF_\(sender.host)",
        subnet: subnet, isConfirmed: !traces.contains(where: \.mayAccept),
        chains: traces.first?.chains ?? [])
    }
  }

  /// Returns the pod traffic that may be blocked; the CNI plugin or the network policy controller may still allow it.
  private func blockedPodTraffic(in filter: PacketFilter) -> [BlockedTraffic] {
    node.cluster.podNetworks.flatMap { network in
      node.cluster.requiredPorts(of: node.role, family: network.base.family).compactMap {
        required -> BlockedTraffic? in
        var packet = packet(from: network.base, network.base.family, to: required.port)
        packet.interface = node.cluster.providesNetwork ? "cni0" : nil
        packet.destinations = destinations(network.base.family, preferring: nil)
        guard required.senders == .nodesAndPods, filter.trace(packet).mayDrop else { return nil }
        return BlockedTraffic(
          requiredPort: required, source: network.description, isConfirmed: false, chains: [])
      }
    }
  }

  private func packet(from source: IPAddress?, _ family: IPFamily, to port: NetworkPort) -> Packet {
    let link = source.flatMap(localInterface(to:))
    return Packet(
      family: family, source: source, destinations: destinations(family, preferring: link),
      interface: link?.name, port: port)
  }

  private func destinations(_ family: IPFamily, preferring link: MachineFacts.Interface?)
    -> [IPAddress]
  {
    let declared = node.cluster.settings(of: node.host, node.role)["node-ip"]?.items ?? []
    let named = (declared + [node.member.address].filter(machine.addresses.contains)).compactMap {
      IPAddress($0)
    }
    let all =
      [link?.network.base].compactMap(\.self) + named + machine.interfaces.map(\.network.base)
      + [node.cluster.endpoint.flatMap { IPAddress($0) }].compactMap(\.self)
    return all.filter { $0.family == family }
  }

  /// Returns the interface whose subnet contains an address, or nil unless exactly one interface matches.
  private func localInterface(to address: IPAddress) -> MachineFacts.Interface? {
    let links = machine.interfaces.filter { $0.network.contains(address) }
    return links.allSatisfy { $0.name == links[0].name } ? links.first : nil
  }

  private func blockedTrafficProblem(_ manager: PacketFilter.Manager, _ gaps: [BlockedTraffic])
    -> HostProblem
  {
    let proven = gaps.filter(\.isConfirmed)
    let shown = proven.isEmpty ? gaps : proven
    let ports = shown.map(\.requiredPort.port.description).uniqued().joined(separator: ", ")
    let senders = shortList(shown.map { $0.sender?.rawValue ?? "pods" }.uniqued())
    let needs = gaps.map { "\($0.requiredPort.port) (\($0.requiredPort.purpose))" }.uniqued()
    return node.problem(
      "firewall",
      "\(manager.name) on \(node.host) \(proven.isEmpty ? "may block" : "blocks") \(ports) from \(senders)",
      reason: "the cluster needs \(needs.joined(separator: ", "))",
      remedy: FirewallFix(manager: manager, blockedTraffic: gaps).remedy(on: node.host),
      fixedBy: ["", "/etc/", "/etc/default/", "/etc/sysconfig/"].map { $0 + manager.name } + [
        "*.nft", "*-persistent",
      ],
      blocks: proven.contains(where: \.requiredPort.isEssential) ? .newNode : .noNode)
  }
}
