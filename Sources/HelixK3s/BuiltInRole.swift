package import HelixModel
package import HelixPlan
package import HelixSpec

/// A native role: turns what the inventory declares into resources, in an order in which each
/// stands behind what it waits for.
package protocol BuiltInRole: Sendable {
  static var role: RoleSpec { get }
  /// - Throws: what is missing in the inventory.
  static func resources(
    for call: RoleCall, inventory: Inventory
  ) throws(Diagnostics) -> [any Resource]
}

extension RoleCall {
  /// What the inventory says of the cluster that a role works on.
  package func clusterSpec(
    in inventory: Inventory, for role: RoleSpec
  ) throws(Diagnostics) -> ClusterSpec {
    if let spec = inventory.cluster { return spec }
    throw Diagnostics(
      Diagnostic(
        "\(role.name) has no cluster to work on",
        reason: "there is no cluster.yaml in the inventory",
        remedy: "write one with cluster: and k3s:", at: location))
  }
}
