package import HelixModel
package import HelixPlan
package import HelixSpec

/// An operation that replaces keys or certificates, and completes with a rolling restart.
package protocol KeyRotation: ClusterOperation {
  var subject: RotationSubject { get }
  /// The resource that replaces the keys.
  var address: ResourceAddress { get }
  /// Returns the phases in order; `restart` is the rolling restart of the nodes.
  func phases(of cluster: K3sCluster, restart: [any Resource]) -> [any Resource]
  /// Returns the facts that `restartReason` reads.
  func requiredFacts(of node: K3sNode) -> [FactQuery]
  /// Returns why a node restarts although none of its files changes; nil if it does not.
  func restartReason(of node: K3sNode, _ facts: inout FactReader) throws(Diagnostic) -> String?
  /// Returns whether this run creates new certificate authorities.
  func createsAuthorities(of cluster: K3sCluster, _ facts: inout FactReader) throws(Diagnostic)
    -> Bool
}

/// What a rotation replaces.
package enum RotationSubject: Sendable {
  case token, secretsKey, certificates, authorities
}

extension KeyRotation {
  package func resources(
    for spec: ClusterSpec, in inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    let call = RoleCall(
      role: K3sRole.role.name, hosts: inventory.hosts.map(\.name), given: [K3sRole.role.name],
      location: spec.name.location)
    return try K3sPhases(call, inventory: inventory, rotation: self).resources
  }

  package func requiredFacts(of node: K3sNode) -> [FactQuery] { [] }

  package func restartReason(
    of node: K3sNode, _ facts: inout FactReader
  ) throws(Diagnostic) -> String? { nil }

  package func createsAuthorities(
    of cluster: K3sCluster, _ facts: inout FactReader
  ) throws(Diagnostic) -> Bool { false }
}

extension K3sNode {
  /// Returns why this run's rotation, or an unfinished one, restarts k3s; nil if neither does.
  func rotationRestartReason(_ facts: inout FactReader) throws(Diagnostic) -> String? {
    let clusterState = try ClusterState.read(cluster, &facts)
    let state = try facts.read(K3sHostState.fact, on: host)
    if clusterState.isFormer(role == .server ? state.serverCA : state.agentCA) {
      return "the node still uses the previous certificate authorities"
    }
    return try cluster.rotation?.restartReason(of: self, &facts)
  }
}
