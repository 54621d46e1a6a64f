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
