package import HelixModel
package import HelixSpec

extension InventoryReader {
  /// Returns the inventory with a playbook's group_vars/ and host_vars/ applied.
  ///
  /// These files override the inventory's files at the same precedence level.
  ///
  /// - Parameters:
  ///   - inventory: The inventory as read from its own directory.
  ///   - playbooks: The directory that contains the playbook.
  ///   - reader: Reads the files.
  ///   - extraVariables: The variables with the highest precedence.
  /// - Returns: The unchanged inventory if the playbook has no variable directories.
  /// - Throws: all errors in the variable files.
  package static func inventory(
    _ inventory: Inventory, besidePlaybooksIn playbooks: String, reader: any SourceReader,
    extraVariables: Mapping
  ) throws(Diagnostics) -> Inventory {
    let playbooks = playbooks.isEmpty ? "." : playbooks
    guard let source = inventory.source else { return inventory }
    let inventorySource: InventorySource
    do throws(Diagnostic) {
      inventorySource = try InventorySource(source, reader: reader)
      guard !isSameFolder(inventorySource.folder, playbooks) else { return inventory }
      let own = (
        groups: try reader.names(in: "\(playbooks)/group_vars"),
        hosts: try reader.names(in: "\(playbooks)/host_vars")
      )
      guard own.groups != nil || own.hosts != nil else { return inventory }
    } catch {
      throw Diagnostics(error)
    }
    var ansible = AnsibleReader(
      inventorySource, besidePlaybooksIn: playbooks, reader: reader, extraVariables: extraVariables)
    let ansibleInventory = ansible.read()
    let problems = ansible.problems(withNodesOf: inventory)
    guard let ansibleInventory, problems.isEmpty else { throw Diagnostics(problems.uniqued()) }
    var seen = inventory
    seen.localhostVariables = ansible.localhostVariables
    seen.warnings = (inventory.warnings + ansible.warnings).uniqued()
    let hosts = Dictionary(
      ansibleInventory.hosts.map { ($0.name, $0) }, uniquingKeysWith: { first, _ in first })
    // Update existing hosts without adding any, because the hosts files may still list nodes that are marked as lost.
    for position in seen.hosts.indices {
      guard let host = hosts[seen.hosts[position].name] else { continue }
      seen.hosts[position].variables = host.variables
      seen.hosts[position].connection = host.connection
      seen.hosts[position].connectionProblems = host.connectionProblems
    }
    return seen
  }

  private static func isSameFolder(_ folder: String, _ other: String) -> Bool {
    let parts = { (path: String) in path.split(separator: "/").filter { $0 != "." } }
    return folder.hasPrefix("/") == other.hasPrefix("/") && parts(folder) == parts(other)
  }
}

extension Inventory {
  /// The inventory with one playbook directory's variables applied, and the hosts targeted by that directory's plays.
  package typealias PlaybookView = (inventory: Inventory, hosts: Set<HostName>)

  /// Returns the inventory with each host's connection settings taken from the playbooks that target it.
  ///
  /// - Throws: diagnostics if playbooks disagree, because a run uses one set of connection settings per host.
  package func withConnections(as views: [PlaybookView]) throws(Diagnostics) -> Inventory {
    var inventory = self
    var problems: [Diagnostic] = []
    let hostsByName: [[HostName: Host]] = views.map { view in
      Dictionary(view.inventory.hosts.map { ($0.name, $0) }) { first, _ in first }
    }
    for (position, host) in hosts.enumerated() {
      let seen = views.indices.filter { views[$0].hosts.contains(host.name) }.compactMap {
        hostsByName[$0][host.name]
      }
      guard let first = seen.first ?? hostsByName.first?[host.name] else { continue }
      inventory.hosts[position].connection = first.connection
      inventory.hosts[position].connectionProblems = first.connectionProblems
      for other in seen.dropFirst()
      where other.connection.withoutLocations != first.connection.withoutLocations {
        problems.append(Self.connectionConflictError(first, other))
      }
    }
    guard problems.isEmpty else { throw Diagnostics(problems.uniqued()) }
    return inventory
  }

  private static func connectionConflictError(_ host: Host, _ other: Host) -> Diagnostic {
    let entry = ConnectionVariables.loginSettings.sorted().lazy.compactMap { name in
      let entries = (host.variables.entry(name), other.variables.entry(name))
      return entries.0?.value.value == entries.1?.value.value ? nil : entries.1 ?? entries.0
    }.first
    return Diagnostic(
      "two playbooks have different connection settings for \"\(host.name)\"",
      reason:
        "their group_vars or host_vars differ, but a run uses one set of connection settings per host",
      remedy: "move these settings to the inventory, or apply the playbooks separately",
      at: entry?.keyLocation ?? other.location)
  }
}
