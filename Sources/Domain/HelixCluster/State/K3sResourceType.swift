package import HelixModel

/// The resource types of the k3s role on which resources of other modules depend.
package enum K3sResourceType {
  package static let service: String = "k3s-service"
  package static let uncordon: String = "k3s-uncordon"
  package static let containers: String = "k3s-containers"
}

extension ClusterState {
  package static func service(_ host: HostName) -> ResourceAddress {
    ResourceAddress(host: host, kind: K3sResourceType.service)
  }
}
