package import HelixModel

/// The k3s resource type names that other modules refer to.
///
/// A dependency needs only an address, so those modules need not import the types that implement the resources.
package enum K3sResourceType {
  package static let artifact: String = "k3s-artifact"
  package static let service: String = "k3s-service"
  package static let uncordon: String = "k3s-uncordon"
  package static let containers: String = "k3s-containers"
  package static let rejoin: String = "k3s-rejoin"
  package static let removal: String = "k3s-removal"
  package static let config: String = "k3s-config"
  package static let upgradePlan: String = "upgrade-plan"
}

extension ClusterState {
  package static func service(_ host: HostName) -> ResourceAddress {
    ResourceAddress(host: host, kind: K3sResourceType.service)
  }
}
