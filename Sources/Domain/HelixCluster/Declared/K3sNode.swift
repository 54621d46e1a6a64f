package import HelixModel
package import HelixPlan
package import HelixSpec

/// A cluster node, used as the input of every k3s resource.
///
/// It is a class, because each resource would otherwise hold its own copy of the cluster.
package final class K3sNode: Sendable {
  package let cluster: K3sCluster
  package let member: K3sCluster.Member
  package let role: K3sNodeRole
  package let location: SourceLocation
  package let operation: K3sOperation

  package init(
    cluster: K3sCluster, member: K3sCluster.Member, role: K3sNodeRole, location: SourceLocation,
    operation: K3sOperation
  ) {
    self.cluster = cluster
    self.member = member
    self.role = role
    self.location = location
    self.operation = operation
  }

  package var host: HostName { member.host }
  package var name: String { member.nodeName }
  package var dataDirectory: K3sDataDirectory { cluster.dataDirectory(of: host, role) }
  package var place: Diagnostic.Place { member.place }

  /// Returns the same node in a modified copy of the cluster.
  package func withCluster(_ modify: (inout K3sCluster) -> Void) -> K3sNode {
    var cluster = cluster
    modify(&cluster)
    return cluster.node(member, role, at: location, for: operation)
  }

  /// Returns a server of the same cluster, in the same operation.
  package func server(_ member: K3sCluster.Member) -> K3sNode {
    cluster.node(member, .server, at: location, for: operation)
  }

  package func address(_ kind: String) -> ResourceAddress {
    ResourceAddress(host: host, kind: kind)
  }
}

extension K3sNode {
  /// The queries from which `EffectiveSettings` is computed.
  package var settingsQueries: [FactQuery] {
    cluster.facts.settings.requests(role).map { FactQuery($0, on: host) }
  }
}

extension K3sNodeRole {
  /// Instructions for uninstalling k3s, with a warning about the data that will be deleted.
  package var uninstallAdvice: Remedy {
    let data =
      self == .server
      ? "cluster data, snapshots and local volumes" : "local volumes"
    return
      "run \(K3sPaths.uninstallScript(self)) on the host (this deletes its \(data), so back them up first)"
  }
}
