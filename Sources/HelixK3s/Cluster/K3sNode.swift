package import HelixModel
package import HelixSpec

/// One node of the cluster; what every k3s kind is made from.
package struct K3sNode: Sendable {
  package var cluster: K3sCluster
  package var member: K3sCluster.Member
  package var role: K3sNodeRole
  package var location: SourceLocation

  package init(
    cluster: K3sCluster, member: K3sCluster.Member, role: K3sNodeRole, location: SourceLocation
  ) {
    self.cluster = cluster
    self.member = member
    self.role = role
    self.location = location
  }

  package var host: HostName { member.host }
  package var name: String { member.nodeName }
  var place: Diagnostic.Place { member.place }

  package func address(_ kind: String) -> ResourceAddress {
    ResourceAddress(host: host, kind: kind)
  }

  /// What must be so before anything that k3s runs with is touched.
  var prerequisites: [ResourceAddress] {
    // What follows is for members, which a cluster that comes from a snapshot does not have yet.
    guard !cluster.startsFromSnapshot else { return [address(K3sPreflight.kind)] }
    var prerequisites = [address(K3sPreflight.kind)]
    // Only the token file waits for a token rotation.
    if let rotation = cluster.rotation, rotation.subject != .token {
      prerequisites.append(rotation.address)
    }
    if role == .server, cluster.upgradesOverSSH { prerequisites.append(ClusterSnapshot.address) }
    if cluster.turns.hasCommands { prerequisites.append(NodeHooks.before(host, .restart)) }
    if cluster.cordons(role) { prerequisites.append(address(K3sDrain.kind)) }
    return prerequisites
  }
}
