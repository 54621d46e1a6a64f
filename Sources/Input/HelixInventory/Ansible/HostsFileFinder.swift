internal import HelixModel
internal import HelixYAML

/// Finds the files of an inventory that list hosts.
struct HostsFileFinder {
  /// The conventional names of a hosts file.
  ///
  /// Files with other names are recognized by their content.
  static let names =
    ["hosts", "inventory"].flatMap { ["\($0).yaml", "\($0).yml", "\($0).ini", $0] }

  /// The default of Ansible's INVENTORY_IGNORE_EXTS.
  private static let ignoredSuffixes = [
    ".bak", ".cfg", ".md", ".orig", ".pyc", ".pyo", ".retry", ".rpm", ".rst", ".swp", ".txt", "~",
  ]

  private static let templateSuffixes = [
    ".dist", ".example", ".j2", ".sample", ".template", ".tftpl", ".tmpl", ".tpl",
  ]

  private let reader: any SourceReader
  private(set) var problems: [Diagnostic] = []
  private(set) var warnings: [Diagnostic] = []

  init(reader: any SourceReader) { self.reader = reader }

  /// Returns the hosts files in the order in which Ansible merges them.
  mutating func paths(of source: InventorySource) -> [String] {
    source.parts.flatMap { part in
      (part.hostsFile.map { [$0] } ?? names(in: part.folder)).map { "\(part.folder)/\($0)" }
    }
  }

  /// Whether a file is a hosts file, judging by its name or content.
  func isHostsFile(_ path: String) -> Bool {
    Self.names.contains { path.hasSuffix("/\($0)") } || listsHosts(path)
  }

  /// Whether an entry in an inventory directory could be a hosts file.
  ///
  /// helix-infra's own files and the files that Ansible ignores are excluded.
  static func isCandidate(_ name: String) -> Bool {
    !TypedDocumentReader.names.contains(name) && !["group_vars", "host_vars"].contains(name)
      && !name.hasPrefix(".") && !name.hasPrefix("hosts-")
      && !ignoredSuffixes.contains(where: name.hasSuffix)
  }

  static func isTemplate(_ name: String) -> Bool {
    templateSuffixes.contains(where: name.hasSuffix)
  }

  static func isYAML(_ name: String) -> Bool {
    [".yaml", ".yml", ".json"].contains(where: name.hasSuffix)
  }

  /// Returns whether a file is invalid as an inventory, and shows no sign of being a hosts file with a mistake.
  func isUnrelated(_ path: String) -> Bool {
    guard !isHostsFile(path), let text = try? reader.text(of: path),
      DynamicInventory(reader: reader).unreadableSourceProblem(in: path) == nil,
      let draft = StaticHostsFile.draft(of: text, in: path), !draft.problems.isEmpty
    else { return false }
    return Self.isTemplate(path) || !text.contains(#/(?m)^\[|\b(?:hosts|children)"?:/#)
  }

  /// Returns whether reading a file could add hosts to the inventory.
  func mayAddHosts(_ path: String) -> Bool {
    guard !isHostsFile(path) else { return true }
    guard !isUnrelated(path) else { return false }
    guard let text = try? reader.text(of: path) else { return true }
    let draft = StaticHostsFile.draft(of: text, in: path)
    return draft?.problems.isEmpty != true || draft?.hostNames.isEmpty == false
  }

  private mutating func names(in folder: String) -> [String] {
    let files: [String]
    do throws(Diagnostic) {
      files = try (reader.names(in: folder) ?? []).sorted().filter {
        Self.isCandidate($0) && !reader.isFolder("\(folder)/\($0)")
      }
    } catch {
      problems.append(error)
      return []
    }
    let isNamed = files.contains(where: Self.names.contains)
    let found = files.filter { !isNamed || isHostsFile("\(folder)/\($0)") }
    guard !found.isEmpty else {
      problems.append(
        Diagnostic(
          "\(folder)/hosts.yaml does not exist",
          reason: "this file must list the inventory's hosts",
          remedy: ClusterDirectory.selectionRemedy(insteadOf: folder, reader: reader)
            ?? "create it, or select another directory or file with --inventory",
          at: SourceLocation(file: "\(folder)/hosts.yaml")))
      return []
    }
    let programs = DynamicInventory(reader: reader)
    for name in files where !found.contains(name) {
      guard var obstacle = programs.unreadableSourceProblem(in: "\(folder)/\(name)") else {
        continue
      }
      obstacle.severity = .warning
      warnings.append(obstacle)
    }
    for name in found where found.count > 1 && name.hasSuffix(".ini") {
      warnings.append(
        Diagnostic(
          "Ansible before 2.19 does not read \(name) in an inventory directory",
          reason: "those versions would not see the hosts in this file",
          remedy: "rename it to \(name.dropLast(4))",
          at: SourceLocation(file: "\(folder)/\(name)"), severity: .warning))
    }
    return found
  }

  /// Whether a file is a dynamic inventory, an INI file, or a YAML file whose groups have `hosts` or `children`.
  private func listsHosts(_ path: String) -> Bool {
    guard !DynamicInventory(reader: reader).isDynamic(path) else { return true }
    guard let text = (try? reader.text(of: path)) ?? nil else { return false }
    guard Self.isYAML(path) else { return path.hasSuffix(".ini") }
    let groups = (try? YAMLReader.readOne(text, file: path))?.mapping?.entries ?? []
    return groups.contains { group in
      ["hosts", "children"].contains { group.value.mapping?[$0]?.mapping != nil }
    }
  }
}
