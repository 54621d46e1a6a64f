package import HelixCluster
import HelixK3s
package import HelixModel
import HelixOSUpdate
package import HelixPlan
package import HelixSpec

/// `node restart`: runs the rolling restart of the k3s role, or the rolling reboot of an OS update, on selected nodes.
package struct RestartNodes: ClusterOperation {
  private let pattern: String
  private let mode: RestartRequest.Mode

  package init(pattern: String, mode: RestartRequest.Mode) {
    self.pattern = pattern
    self.mode = mode
  }

  package func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let request = RestartRequest(mode, hosts: try nodes(of: spec, in: inventory))
    switch mode {
    case .restart: return try request.rollingRestart(of: spec, in: inventory)
    case .reboot: return try request.rollingReboot(of: spec, in: inventory)
    }
  }

  /// Returns the cluster nodes that match the pattern, so that `all` also works in an inventory with other hosts.
  private func nodes(of spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics) -> Set<
    HostName
  > {
    let selected = try HostSelection.read(pattern, in: inventory, checksClusterNodes: true).names
    let nodes = Set(selected).intersection(inventory.clusterMembers)
    guard nodes.isEmpty else { return nodes }
    throw Diagnostics(
      Diagnostic(
        "\"\(pattern)\" matches no node of cluster \(spec.name.value)",
        reason: "neither k3s.servers nor k3s.agents selects \(shortList(selected.map(\.rawValue)))",
        remedy: "name one of: \(shortList(inventory.clusterMembers.map(\.rawValue)))"))
  }
}
