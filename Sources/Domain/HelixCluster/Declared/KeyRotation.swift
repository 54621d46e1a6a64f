package import HelixModel
package import HelixPlan

/// An operation that replaces keys or certificates, and completes with a rolling restart.
package protocol KeyRotation: ClusterOperation {
  var subject: RotationSubject { get }
  /// The resource that replaces the keys.
  var address: ResourceAddress { get }
  /// Returns the phases in order; `restart` is the rolling restart of the nodes.
  func phases(of cluster: K3sCluster, restart: [any Resource]) -> [any Resource]
  /// Returns the facts that `restartReason` reads.
  func requiredFacts(of node: K3sNode) -> [FactQuery]
  /// Returns the reason to restart a node whose files are unchanged, or nil if no restart is needed.
  func restartReason(of node: K3sNode, _ facts: inout FactReader) throws(Diagnostic) -> String?
  /// Returns whether this run creates new certificate authorities.
  func createsAuthorities(of cluster: K3sCluster, _ facts: inout FactReader) throws(Diagnostic)
    -> Bool
}

/// The type of credential that a rotation replaces.
package enum RotationSubject: Sendable {
  case token, secretsKey, certificates, authorities
}

extension KeyRotation {
  package func requiredFacts(of node: K3sNode) -> [FactQuery] { [] }

  package func restartReason(
    of node: K3sNode, _ facts: inout FactReader
  ) throws(Diagnostic) -> String? { nil }

  package func createsAuthorities(
    of cluster: K3sCluster, _ facts: inout FactReader
  ) throws(Diagnostic) -> Bool { false }
}
