import HelixModel
import HelixPlan

/// A host's inbound firewall rules from ufw, firewalld or nftables.
struct Firewall: Sendable {
  var filters: [PacketFilter] = []

  static let fact = Fact<Firewall>(
    "k3s-firewall", command: .firewallFact,
    parse: { Firewall(FactLines($0.output)) },
    summary: { firewall in
      let names = firewall.filters.map(\.manager.name).uniqued()
      return names.isEmpty ? "no firewall" : names.joined(separator: ", ")
    })

  init(_ lines: FactLines) {
    filters = [
      PacketFilter(iptables: lines.all("iptables"), family: .ipv4),
      PacketFilter(iptables: lines.all("ip6tables"), family: .ipv6),
    ].compactMap(\.self)
    for line in lines.all("nft") {
      let parts = line.split(separator: " ", maxSplits: 2, omittingEmptySubsequences: false).map(
        String.init)
      guard parts.count == 3 else { continue }
      let prefix = "\(parts[0]) \(parts[1]) "
      let sets = lines.all("nft-set").filter { $0.hasPrefix(prefix) }
        .map { String($0.dropFirst(prefix.count)) }
      filters += NFTable(family: parts[0], name: parts[1], json: parts[2], sets: sets).filters
    }
    if lines.has("firewalld"), !filters.contains(where: { $0.manager == .firewalld }) {
      filters.append(.unreadable(.firewalld))
    }
  }
}
