package import HelixModel
package import HelixSpec

/// Formats an inventory like `ansible-inventory` with `--list`, `--host` or `--graph`.
package enum InventoryListing {
  /// The magic variables that `ansible-inventory` omits from its output, even if the inventory sets them.
  private static let omittedVariables: Set<String> = [
    "ansible_async_path", "ansible_collection_name", "ansible_config_file",
    "ansible_dependent_role_names", "ansible_diff_mode", "ansible_facts", "ansible_forks",
    "ansible_inventory_sources", "ansible_limit", "ansible_play_batch", "ansible_play_hosts",
    "ansible_play_hosts_all", "ansible_play_role_names", "ansible_playbook_python",
    "ansible_role_name", "ansible_role_names", "ansible_run_tags", "ansible_skip_tags",
    "ansible_verbosity", "ansible_version", "inventory_dir", "inventory_file",
    "inventory_hostname", "inventory_hostname_short", "groups", "group_names", "hostvars",
    "playbook_dir", "play_hosts", "role_name", "role_names", "role_path", "role_uuid",
  ]

  private static let noLocation = SourceLocation(file: "")

  /// Returns the JSON output of `ansible-inventory --list`.
  package static func list(_ inventory: Inventory) throws(Diagnostic) -> String {
    var size: Int = 0
    for host in inventory.hosts {
      size += self.size(of: .mapping(host.variables))
      guard size <= maxBytes else {
        throw tooLargeError("every host repeats the variables of its groups")
      }
    }
    return JSONText.write(node(inventory))
  }

  /// Returns the JSON output of `ansible-inventory --host`.
  ///
  /// - Throws: a diagnostic when there is no such host.
  package static func host(
    _ name: HostName, in inventory: Inventory
  ) throws(Diagnostic) -> String {
    guard let host = inventory.host(name) else {
      throw Diagnostic(
        "unknown host \"\(name)\"",
        remedy: RoleNames.remedy(for: name.rawValue, among: inventory.hosts.map(\.name.rawValue))
          ?? "list hosts and groups: \(.listHosts)")
    }
    return JSONText.write(.mapping(listedVariables(host)))
  }

  /// Returns the output of `ansible-inventory --graph`.
  package static func graph(_ inventory: Inventory) throws(Diagnostic) -> String {
    let groups = Dictionary(
      inventory.groups.map { ($0.name, $0) }, uniquingKeysWith: { first, _ in first })
    return try lines(of: "all", in: groups).joined(separator: "\n")
  }

  // MARK: - Helpers

  private static let maxBytes: Int = 128 << 20

  private static func tooLargeError(_ reason: String) -> Diagnostic {
    Diagnostic(
      "the output would be larger than \(maxBytes >> 20) MiB", reason: reason,
      remedy: "show one host with --host")
  }

  private static func size(of value: Value) -> Int {
    switch value {
    case .text(let text): 16 + text.utf8.count
    case .list(let nodes): nodes.reduce(16) { $0 + size(of: $1.value) }
    case .mapping(let mapping): mapping.entries.reduce(16) { $0 + size(of: $1.value.value) }
    default: 16
    }
  }

  private static func node(_ inventory: Inventory) -> YAMLNode {
    let tree = GroupTree(inventory.groups)
    let hosts = Dictionary(
      inventory.hosts.map { ($0.name, $0) }, uniquingKeysWith: { first, _ in first })
    var top = Mapping()
    for group in inventory.groups {
      var body = Mapping()
      if !group.children.isEmpty { body.set(entry("children", list(group.children))) }
      // Ansible lists the hosts of "all" only under its child groups.
      if group.name != "all", !group.hosts.isEmpty {
        body.set(entry("hosts", list(group.hosts.map(\.rawValue))))
      }
      if !body.isEmpty { top.set(entry(group.name, .mapping(body))) }
    }
    var variables = Mapping()
    for name in tree.hosts(of: "all") {
      guard let listed = hosts[name].map(listedVariables), !listed.isEmpty else { continue }
      variables.set(entry(name.rawValue, .mapping(listed)))
    }
    let meta = Mapping([
      entry("hostvars", .mapping(variables)), entry("profile", .text("inventory_legacy")),
    ])
    top.set(entry("_meta", .mapping(meta)))
    return YAMLNode(.mapping(top), at: noLocation)
  }

  private static func listedVariables(_ host: Host) -> Mapping {
    Mapping(host.variables.entries.filter { !omittedVariables.contains($0.key) }).mapValues {
      entry in
      var node = entry.value
      // Print the original text of a literal that was escaped to prevent template rendering.
      if let text = node.text, let written = node.sourceText, text.contains("{{ '{' }}") {
        node.value = .text(written)
      }
      return node
    }
  }

  private static func entry(_ key: String, _ value: Value) -> Mapping.Entry {
    Mapping.Entry(key: key, keyLocation: noLocation, value: YAMLNode(value, at: noLocation))
  }

  private static func list(_ names: [String]) -> Value {
    .list(names.map { YAMLNode(.text($0), at: noLocation) })
  }

  /// Builds the graph iteratively, because group depth is unlimited.
  private static func lines(of name: String, in groups: [String: HelixSpec.Group])
    throws(Diagnostic) -> [String]
  {
    var lines: [String] = []
    var size: Int = 0
    var waiting = [(name: name, isGroup: true, depth: 0)]
    while let (name, isGroup, depth) = waiting.popLast() {
      lines.append(line(isGroup ? "@\(name):" : name, depth: depth))
      size += 64 + 3 * depth
      guard size <= maxBytes else {
        throw tooLargeError("a group is repeated under each of its parents")
      }
      guard isGroup, let group = groups[name] else { continue }
      for host in group.hosts.reversed() where name != "all" {
        waiting.append((host.rawValue, false, depth + 1))
      }
      for child in group.children.reversed() { waiting.append((child, true, depth + 1)) }
    }
    return lines
  }

  private static func line(_ text: String, depth: Int) -> String {
    depth == 0 ? text : String(repeating: "  |", count: depth) + "--" + text
  }
}
