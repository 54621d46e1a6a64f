import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// The operation that fetches the admin kubeconfig and merges it into a local file; it changes no host.
package struct AdminKubeconfig: ClusterOperation {
  private let path: String
  private let avoidsDownEndpoint: Bool

  package init(mergingInto path: String, avoidsDownEndpoint: Bool = false) {
    self.path = path
    self.avoidsDownEndpoint = avoidsDownEndpoint
  }

  package var connectsToHosts: Bool { false }

  package func resources(
    for spec: ClusterSpec, in inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    var kubeconfig = ClusterKubeconfig(
      cluster: try K3sCluster(spec, inventory: inventory, managed: []),
      spec: KubeconfigSpec(path: Located(path, at: spec.name.location), merge: true),
      operation: .apply,
      isRequested: true)
    kubeconfig.avoidsDownEndpoint = avoidsDownEndpoint
    return [kubeconfig]
  }
}
