internal import HelixModel
internal import HelixYAML

/// The hosts of a single hosts file, read without variable files and without running a dynamic inventory.
struct StaticHostsFile {
  struct Entry: Hashable {
    let name: String
    let address: String
    let groups: Set<String>
  }

  let path: String
  let hosts: Set<Entry>

  /// Returns nil unless the file is a valid static inventory of a primary site.
  init?(_ path: String, reader: any SourceReader) {
    guard !DynamicInventory(reader: reader).isDynamic(path), let text = try? reader.text(of: path),
      !text.contains("helix_place:")
    else { return nil }
    guard let draft = Self.draft(of: text, in: path), draft.problems.isEmpty,
      !draft.hostNames.isEmpty
    else { return nil }
    self.path = path
    hosts = Set(
      draft.hosts.values.map { host in
        Entry(
          name: host.name.rawValue,
          address: host.variables["ansible_host"]?.text ?? host.name.rawValue,
          groups: Set(draft.groupsByPrecedence(of: host.name))
            .subtracting([InventoryDraft.all, InventoryDraft.ungrouped]))
      })
  }

  /// Parses a file in the format of its extension; nil if it is not valid YAML.
  static func draft(of text: String, in path: String) -> InventoryDraft? {
    var draft: InventoryDraft
    if HostsFileFinder.isYAML(path) {
      guard let document = try? YAMLReader.readOne(text, file: path) else { return nil }
      var inventory = YAMLInventory(InventoryDraft())
      inventory.read(document)
      draft = inventory.draft
    } else {
      var inventory = INIInventory(file: path, InventoryDraft())
      inventory.read(text)
      draft = inventory.draft
    }
    draft.reconcile()
    return draft
  }

  /// Returns the hosts files in a directory, except for samples such as inventory-sample.yml of k3s-ansible.
  static func all(in directory: String, excluding paths: [String] = [], reader: any SourceReader)
    -> [StaticHostsFile]
  {
    ((try? reader.names(in: directory)) ?? []).filter { name in
      // Filter by name first, because the directory may be the repository's root, with large unrelated files.
      let isPlausible =
        !name.contains(".") || name.hasPrefix("hosts.") || name.hasPrefix("inventory.")
        || [".yaml", ".yml", ".json", ".ini", ".hosts"].contains(where: name.hasSuffix)
      return isPlausible && HostsFileFinder.isCandidate(String(name.trimmingPrefix("hosts-")))
        && !name.contains("sample") && !name.contains("example")
        && !paths.contains(String("\(directory)/\(name)".trimmingPrefix("./")))
    }.compactMap { StaticHostsFile("\(directory)/\($0)", reader: reader) }
  }

  /// Returns whether this file uses a group or host name of `other` for entirely different machines.
  func isAlternative(to other: StaticHostsFile) -> Bool {
    !names.isDisjoint(with: other.names) && addresses.isDisjoint(with: other.addresses)
  }

  private var names: Set<String> { Set(hosts.flatMap { $0.groups.union([$0.name]) }) }

  /// The addresses without localhost, which inventories often list for local tasks.
  private var addresses: Set<String> {
    Set(hosts.map(\.address)).subtracting(["localhost", "127.0.0.1"])
  }
}
