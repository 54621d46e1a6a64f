package import HelixModel
package import HelixSpec

extension K3sCluster {
  /// Returns the cluster nodes to which a role is applied, servers first.
  package func nodes(of call: RoleCall, for operation: K3sOperation) -> [K3sNode] {
    let hosts = Set(call.hosts)
    return nodes(at: call.location, for: operation).filter { hosts.contains($0.host) }
  }

  /// Throws if the role is applied to a host that is not a cluster node.
  ///
  /// Skipping the host would hide a mistake in the play or in the cluster definition.
  package func refuseNonMembers(_ call: RoleCall) throws(Diagnostics) {
    let members = Set(members.map(\.host))
    let nonMembers = call.hosts.filter { !members.contains($0) }
    guard !nonMembers.isEmpty else { return }
    throw Diagnostics(
      Diagnostic(
        "\(shortList(nonMembers.map(\.rawValue))): not a server or agent of cluster \(name)",
        reason:
          "the play applies \(call.role) to hosts that neither k3s.servers nor k3s.agents selects",
        remedy:
          "remove these hosts from the play, or add them to a group that cluster.yaml selects",
        at: call.location))
  }
}
