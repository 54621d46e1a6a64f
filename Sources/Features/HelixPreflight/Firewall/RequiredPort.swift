import HelixCluster
import HelixModel
import HelixSpec

/// A port at which a node must accept traffic (docs.k3s.io/installation/requirements, "Inbound Rules for K3s Nodes").
struct RequiredPort: Sendable, Hashable {
  enum Senders: Sendable { case servers, nodes, nodesAndPods }

  var port: NetworkPort
  var purpose: String
  var senders = Senders.nodes
  /// Whether blocking new connections to this port is certain to break the cluster.
  var isEssential = false
  /// Ports that can be open instead of `port`.
  var alternatives: [NetworkPort] = []
}

extension K3sCluster {
  func requiredPorts(of role: K3sNodeRole, family: IPFamily) -> [RequiredPort] {
    var ports: [RequiredPort] = []
    if role == .server {
      ports.append(
        .init(
          port: .tcp(apiPort), purpose: "Kubernetes API", senders: .nodesAndPods, isEssential: true)
      )
      ports += [2379, 2380].map {
        .init(port: .tcp($0), purpose: "etcd", senders: .servers, isEssential: true)
      }
      // VRRP is not marked essential, because connection tracking may accept a peer's advertisements as replies.
      if usesVirtualIP {
        ports.append(.init(port: .vrrp, purpose: "virtual IP", senders: .servers))
      }
    }
    ports += podNetworkPort(family).map { [$0] } ?? []
    ports.append(.init(port: .tcp(10250), purpose: "kubelet metrics", senders: .nodesAndPods))
    if serverSettings["embedded-registry"]?.texts == ["true"] {
      ports.append(.init(port: .tcp(5001), purpose: "embedded registry"))
    }
    return ports
  }

  private func podNetworkPort(_ family: IPFamily) -> RequiredPort? {
    switch serverSettings["flannel-backend"]?.texts.last ?? "vxlan" {
    case "vxlan": .init(port: .udp(8472), purpose: "flannel VXLAN", isEssential: true)
    // Not marked essential: both peers send from their listening port, so connection tracking may accept the traffic.
    case "wireguard-native":
      .init(port: .udp(family == .ipv4 ? 51820 : 51821), purpose: "flannel WireGuard")
    // The CNI plugin is unknown, so also accept the ports for Cilium (Geneve, WireGuard) and Calico (VXLAN, BGP).
    case "none":
      .init(
        port: .udp(8472), purpose: "Cilium's VXLAN; other CNI plugins use other ports",
        alternatives: [.udp(6081), .udp(51871), .udp(4789), .tcp(179)])
    default: nil
    }
  }
}
