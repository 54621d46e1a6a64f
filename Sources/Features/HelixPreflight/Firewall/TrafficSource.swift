import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// A node and its possible source addresses.
struct TrafficSource: Sendable {
  var host: HostName
  var role: K3sNodeRole
  var family: IPFamily
  /// The expected source addresses; empty if none is known.
  var expectedAddresses: [String]
  /// Other addresses that the node may use, depending on its routes.
  var otherAddresses: [String]

  /// Returns a traffic source for every node, including hosts that were not queried.
  ///
  /// Facts are read without recording dependencies; see `ClusterPeers` for the reason.
  static func all(in cluster: K3sCluster, _ facts: inout FactReader) throws(Diagnostic)
    -> [TrafficSource]
  {
    try facts.sharedView([TrafficSource].self) { (facts) throws(Diagnostic) in
      let observation = facts.observation
      return K3sNodeRole.allCases.flatMap { role in
        cluster.members(role).map { TrafficSource($0, role, cluster, observation) }
      }
    }
  }

  private init(
    _ member: K3sCluster.Member, _ role: K3sNodeRole, _ cluster: K3sCluster,
    _ observation: Observation
  ) {
    let settings = cluster.settings(of: member.host, role)
    let pods = cluster.podNetworks
    func usable(_ addresses: [String]) -> [String] {
      addresses.filter { text in
        guard let address = IPAddress(text), !isLoopback(text) else { return false }
        return text != cluster.endpoint && !pods.contains { $0.contains(address) }
      }.uniqued()
    }
    let reported = observation.value(of: MachineFacts.fact, on: member.host)
    let device = settings["flannel-iface"]?.texts.last
    let onDevice = (reported?.interfaces ?? []).filter { $0.name == device }
      .map { String($0.network.description.prefix { $0 != "/" }) }
    let hostAddresses = reported?.addresses ?? []
    // List the candidates by precedence. An inventory address that is not on the host (NAT) ranks lower.
    let choices = [
      settings["node-ip"]?.items ?? [], onDevice, [member.address].filter(hostAddresses.contains),
      hostAddresses,
      [member.address], settings["node-external-ip"]?.items ?? [],
    ].map(usable)
    let first = choices.first { !$0.isEmpty } ?? []
    let isIPv6 = !first.isEmpty && first.allSatisfy { $0.contains(":") }
    let expected = first.filter { $0.contains(":") == isIPv6 }
    host = member.host
    self.role = role
    family = isIPv6 ? .ipv6 : .ipv4
    self.expectedAddresses = expected
    otherAddresses = choices.flatMap(\.self).filter {
      $0.contains(":") == isIPv6 && !expected.contains($0)
    }
    .uniqued()
  }
}
