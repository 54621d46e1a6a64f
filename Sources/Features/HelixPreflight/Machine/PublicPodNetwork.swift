package import HelixCluster
package import HelixModel
package import HelixPlan
import HelixSpec

/// Detects that a new cluster would send its pod traffic over VXLAN on public addresses, only because that is the default.
package struct PublicPodNetwork {
  private let cluster: K3sCluster
  private let observation: Observation

  package init(of cluster: K3sCluster, _ observation: Observation) {
    self.cluster = cluster
    self.observation = observation
  }

  package var error: Diagnostic? {
    let nodes: [K3sNode] = cluster.nodes(at: cluster.version.location, for: .apply)
    guard cluster.serverSettings["flannel-backend"] == nil, nodes.count > 1 else { return nil }
    let exposed: [String] = nodes.filter { flannelAddress(of: $0)?.isPublic == true }.map(
      \.host.rawValue)
    guard !exposed.isEmpty else { return nil }
    return Diagnostic(
      "a new cluster with public node addresses needs an explicit flannel-backend",
      reason:
        "with the default, VXLAN, \(shortList(exposed)) would accept unauthenticated and unencrypted pod"
        + " traffic from the internet, and the backend cannot change later",
      remedy:
        "add this line to k3s.server-config in cluster.yaml: flannel-backend: wireguard-native; use vxlan"
        + " only behind a firewall that restricts 8472/udp to the nodes")
  }

  /// Returns the address on which the other nodes reach a node's pods; nil with k3s's own VPN, or if it is unknown.
  private func flannelAddress(of node: K3sNode) -> IPAddress? {
    let settings: K3sSettings = cluster.settings(of: node.host, node.role)
    guard settings["vpn-auth"] == nil, settings["vpn-auth-file"] == nil else { return nil }
    let machine: MachineFacts? = observation.value(of: MachineFacts.fact, on: node.host)
    func address(on interface: String?) -> IPAddress? {
      machine?.interfaces.first { $0.name == interface }?.network.base
    }
    if cluster.serverSettings["flannel-external-ip"]?.texts == ["true"],
      let external = settings["node-external-ip"]?.items.first
    {
      return IPAddress(external)
    }
    if let interface = settings["flannel-iface"]?.texts.last { return address(on: interface) }
    // The inventory may reach a host through NAT or a DNS name.
    let own: String = settings["node-ip"]?.items.first ?? node.member.address
    return (machine?.lacksAddress(own) == true ? nil : IPAddress(own))
      ?? address(on: machine?.defaultInterface)
  }
}
