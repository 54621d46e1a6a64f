import HelixInventory
package import HelixModel
package import HelixSpec

/// An inventory and the hosts that a command selects from it.
package struct HostSelection {
  package let inventory: Inventory
  /// The selected hosts in Ansible's order; never empty.
  package let names: [HostName]

  /// Selects the hosts that match a pattern and checks their connection settings.
  ///
  /// If `checksClusterNodes` is true, the settings of all cluster nodes are checked instead of those of the selected
  /// hosts.
  ///
  /// - Throws: the errors in the pattern or in the hosts' connection settings.
  package static func read(
    _ pattern: String, in inventory: Inventory, checksClusterNodes: Bool = false
  ) throws(Diagnostics) -> HostSelection {
    var inventory = inventory
    let selected: [HostName]
    do {
      // The pattern is a command-line argument, so its errors have no source location.
      let location = SourceLocation(file: "", line: 1, column: 1)
      selected = try HostPattern(Located(pattern, at: location)).select(from: inventory)
    } catch {
      var unlocated = error
      unlocated.place = nil
      throw Diagnostics(unlocated)
    }
    inventory.warnings += try Project.checkConnections(
      of: inventory, about: checksClusterNodes ? nil : selected)
    guard selected.isEmpty else { return HostSelection(inventory: inventory, names: selected) }
    throw Diagnostics(
      Diagnostic(
        "\"\(pattern)\" matches no host",
        remedy: "list the hosts with: \(.listHosts)"))
  }
}
