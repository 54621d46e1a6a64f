import HelixInventory
package import HelixModel
package import HelixSpec

/// An inventory, and which of its hosts a command is about.
package struct HostSelection {
  package let inventory: Inventory
  /// In Ansible's order, never none.
  package let names: [HostName]

  /// Finds the hosts that a pattern names.
  ///
  /// - Throws: what is wrong with the pattern, or with how to reach them.
  package static func read(
    _ pattern: String, in inventory: Inventory
  ) throws(Diagnostics) -> HostSelection {
    var inventory = inventory
    let selected: [HostName]
    do {
      // The pattern is a command-line argument, so its errors have no source location.
      let place = SourceLocation(file: "", line: 1, column: 1)
      selected = try HostPattern(Located(pattern, at: place)).select(from: inventory)
    } catch {
      var placeless = error
      placeless.place = nil
      throw Diagnostics(placeless)
    }
    inventory.warnings += try Project.checkConnections(of: inventory, about: selected)
    guard selected.isEmpty else { return HostSelection(inventory: inventory, names: selected) }
    throw Diagnostics(
      Diagnostic(
        "\"\(pattern)\" matches no host",
        remedy: "list the hosts with: helix-infra inventory --graph"))
  }
}
