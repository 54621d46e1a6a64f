package import HelixModel
package import HelixPlan
package import HelixSpec

/// A built-in role, which converts the inventory into a list of resources in dependency order.
package protocol BuiltInRole: Sendable {
  static var role: RoleSpec { get }
  /// - Throws: A diagnostic for each required value that the inventory lacks.
  static func resources(
    for call: RoleCall, inventory: Inventory
  ) throws(Diagnostics) -> [any Resource]
}

extension RoleCall {
  /// Returns the inventory's cluster, or throws if it declares none.
  package func clusterSpec(
    in inventory: Inventory, for role: RoleSpec
  ) throws(Diagnostics) -> ClusterSpec {
    if let spec = inventory.cluster { return spec }
    throw Diagnostics(
      Diagnostic(
        "role \(role.name) requires a cluster definition",
        reason: "the inventory has no cluster.yaml",
        remedy: "create cluster.yaml in the inventory, with the keys cluster and k3s", at: location)
    )
  }
}
