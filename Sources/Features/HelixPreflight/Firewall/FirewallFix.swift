import HelixCluster
import HelixModel

/// The commands that open a firewall for the cluster's nodes and pods.
///
/// The commands only insert allow rules, ahead of any deny rules. They never reload the firewall, because a reload
/// discards unsaved rules and could block SSH.
struct FirewallFix {
  let manager: PacketFilter.Manager
  let blockedTraffic: [FirewallCheck.BlockedTraffic]

  /// Sources that need the same rules.
  private struct Group {
    var sources: [String]
    var ports: [NetworkPort]
    var zone: String?
    var isIPv6: Bool
  }

  /// The maximum number of node addresses to list before allowing their whole subnet instead.
  private static let maximumListedNodes = 16

  func remedy(on host: HostName) -> Remedy {
    let pods = blockedTraffic.filter { $0.sender == nil }.map(\.source).uniqued()
    let commands = (groups.flatMap(commands) + pods.map(trustCommand)).joined(separator: "; ")
    let command = FixCommand.asRoot(commands, on: host)
    guard case .nftables = manager else { return "allow the traffic: \(command)" }
    return "add these rules to the host's nftables configuration, and load them now: \(command)"
  }

  private var groups: [Group] {
    var bySource: [String: [FirewallCheck.BlockedTraffic]] = [:]
    var order: [String] = []
    let counts = Dictionary(blockedTraffic.map { ($0.requiredPort.port, 1) }, uniquingKeysWith: +)
    for gap in blockedTraffic where gap.sender != nil {
      let subnet =
        counts[gap.requiredPort.port, default: 0] > Self.maximumListedNodes ? gap.subnet : nil
      let source = subnet?.subnet ?? gap.source
      if bySource[source] == nil { order.append(source) }
      bySource[source, default: []].append(gap)
    }
    var groups: [Group] = []
    for source in order {
      let traffic = bySource[source] ?? []
      let group = Group(
        sources: [source], ports: traffic.map(\.requiredPort.port).uniqued(),
        zone: traffic.first.flatMap { zone(in: $0.chains) }, isIPv6: source.contains(":"))
      let index = groups.firstIndex {
        $0.ports == group.ports && $0.zone == group.zone && $0.isIPv6 == group.isIPv6
      }
      if let index { groups[index].sources.append(source) } else { groups.append(group) }
    }
    return groups
  }

  /// Returns the firewalld zone that the chains belong to.
  ///
  /// A zone's chain is named `filter_IN_ZONE` with nftables, and `IN_ZONE` with iptables.
  private func zone(in chains: [String]) -> String? {
    guard manager == .firewalld else { return nil }
    return chains.map { $0.trimmingPrefix("filter_") }
      .first {
        $0.hasPrefix("IN_") && !$0.hasPrefix("IN_policy_") && !$0.hasPrefix("IN_allow-host")
      }
      .map { String($0.dropFirst("IN_".count)) }
  }

  private func commands(_ group: Group) -> [String] {
    let loop = "for a in \(group.sources.map(shellQuoted).joined(separator: " ")); do"
    let transports = group.ports.map(\.transport).uniqued()
    func numbers(_ transport: NetworkPort.Transport) -> String {
      group.ports.filter { $0.transport == transport }.compactMap(\.number).map { "\($0)" }.joined(
        separator: ",")
    }
    switch manager {
    case .ufw:
      // If VRRP is needed, allow all traffic between the servers, because ufw before 0.36.2 has no VRRP rules.
      let rules =
        transports.contains(.vrrp)
        ? [""] : transports.map { " to any port \(numbers($0)) proto \($0.rawValue)" }
      return ["\(loop) \(rules.map { "ufw prepend allow from $a\($0); " }.joined())done"]
    case .firewalld:
      let elements = group.ports.map { port in
        port.number.map { "'port port=\($0) protocol=\(port.transport.rawValue)'" }
          ?? "'protocol value=\(port.transport.number)'"
      }
      let rule =
        "rule priority=-1 family=\(group.isIPv6 ? "ipv6" : "ipv4") source address=$a $p accept"
      let zone = group.zone.map { "--zone=\(shellQuoted($0)) " } ?? ""
      return [
        "\(loop) for p in \(elements.joined(separator: " ")); do \(firewallCommand("\(zone)--add-rich-rule=\"\(rule)\"")); done; done"
      ]
    case .nftables(let chain):
      return transports.map { transport in
        let match =
          transport == .vrrp
          ? "meta l4proto \(transport.number)"
          : "\(transport.rawValue) dport { \(numbers(transport)) }"
        return insertRuleCommand(into: chain, from: group.sources, "\(match) accept")
      }
    }
  }

  /// Returns the command that allows all traffic from a pod network (see docs.k3s.io/installation/requirements).
  private func trustCommand(_ network: String) -> String {
    switch manager {
    case .ufw: "ufw prepend allow from \(network)"
    case .firewalld: firewallCommand("--zone=trusted --add-source=\(network)")
    case .nftables(let chain): insertRuleCommand(into: chain, from: [network], "accept")
    }
  }

  private func firewallCommand(_ arguments: String) -> String {
    "for o in '' --permanent; do firewall-cmd $o \(arguments); done"
  }

  private func insertRuleCommand(into chain: [String], from sources: [String], _ statements: String)
    -> String
  {
    let header = sources.contains { $0.contains(":") } ? "ip6" : "ip"
    let rule =
      "\(chain.joined(separator: " ")) \(header) saddr { \(sources.joined(separator: ", ")) } \(statements)"
    return "nft \(shellQuoted("insert rule \(rule)"))"
  }
}
