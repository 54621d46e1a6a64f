import HelixCluster
package import HelixModel

extension K3sVersion {
  /// Returns whether an upgrade from this version restarts every container on the node.
  ///
  /// Kubernetes v1.31 changed how container hashes are computed, so the kubelet replaces all existing containers
  /// (Kubernetes pull request 124220, issue 129385). A rollback restarts the containers again.
  package func restartsContainers(upgradingTo target: K3sVersion) -> Bool {
    major == 1 && minor < 31 && target.minor >= 31
  }
}

extension K3sCluster {
  /// Returns how many agents restart at once if cluster.yaml has no `upgrade` section.
  static func defaultAgentConcurrency(from running: K3sVersion?, to wanted: K3sVersion) -> Int {
    running?.restartsContainers(upgradingTo: wanted) == true ? 1 : 10
  }
}
