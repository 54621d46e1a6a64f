import HelixCluster
package import HelixModel

extension K3sVersion {
  /// Returns whether an upgrade from this version restarts every container on the node.
  ///
  /// The kubelet of v1.31 computes another hash for each container, and replaces those with the old one (Kubernetes
  /// pull request 124220, issue 129385). A rollback restarts them again.
  package func restartsContainers(upgradingTo target: K3sVersion) -> Bool {
    major == 1 && minor < 31 && target.minor >= 31
  }
}

extension K3sCluster {
  /// Returns the number of agents that restart at once without an `upgrade` section.
  static func defaultAgentConcurrency(from running: K3sVersion?, to wanted: K3sVersion) -> Int {
    running?.restartsContainers(upgradingTo: wanted) == true ? 1 : 10
  }
}
