package import HelixModel
package import HelixSpec

/// One node of the cluster, from which every k3s resource is built.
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
  package var dataDirectory: K3sDataDirectory { cluster.dataDirectory(of: host, role) }
  var place: Diagnostic.Place { member.place }

  package func address(_ kind: String) -> ResourceAddress {
    ResourceAddress(host: host, kind: kind)
  }

  /// The resources that must be applied before any file of k3s is changed.
  var prerequisites: [ResourceAddress] {
    // The others apply to members, and a cluster that starts from a snapshot has none yet.
    guard !cluster.startsFromSnapshot else { return [address(K3sPreflight.kind)] }
    var prerequisites = [address(K3sPreflight.kind)]
    // Only the token file waits for a token rotation.
    if let rotation = cluster.rotation, rotation.subject != .token {
      prerequisites.append(rotation.address)
    }
    if role == .server, cluster.upgradesOverSSH { prerequisites.append(ClusterSnapshot.address) }
    if cluster.rollout.hasCommands { prerequisites.append(NodeHooks.before(host, .restart)) }
    if cluster.cordons(role) { prerequisites.append(address(K3sDrain.kind)) }
    if role == .server, cluster.upgradesOverSSH {
      prerequisites.append(address(ComponentBaseline.kind))
    }
    return prerequisites
  }
}
