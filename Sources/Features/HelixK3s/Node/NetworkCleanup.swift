package import HelixCluster
import HelixModel
import HelixSpec

/// The addresses that decide whether a host releases the endpoint's address when its pods are killed.
package struct NetworkCleanup: Sendable {
  /// The arguments of `helix_kill_k3s`: the endpoint, followed by the addresses that the host must keep.
  package let arguments: [String]

  package static let withoutEndpoint = NetworkCleanup(arguments: [])
}

extension NetworkCleanup {
  package init(_ node: K3sNode) {
    // keepalived releases the virtual IP of helix-infra itself.
    guard let endpoint = node.cluster.endpoint, !node.cluster.usesVirtualIP else {
      self = .withoutEndpoint
      return
    }
    let declared = node.cluster.settings(of: node.host, node.role)["node-ip"]?.items ?? []
    self.init(arguments: [endpoint, node.member.address] + declared)
  }
}
