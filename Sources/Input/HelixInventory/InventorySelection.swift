package import HelixModel

/// The inventory that a command reads.
///
/// `--inventory` takes precedence. Otherwise, if inventory/cluster.yaml exists, inventory/ is used, so that Ansible's
/// settings never change the hosts of a managed cluster. The fallbacks are `ANSIBLE_INVENTORY`, then ansible.cfg.
package struct InventorySelection: Sendable {
  package static let defaultDirectory = "inventory"

  /// A comma-separated list of directories or hosts files.
  package private(set) var source: String
  /// Warnings about a shared cluster.yaml, and about differences from the inventory that Ansible would select.
  package private(set) var warnings: [Diagnostic] = []

  /// The error to report if creating cluster.yaml in the inventory would change the selected hosts.
  package private(set) var clusterFileConflict: Diagnostic?

  /// The inventory sources selected by Ansible's settings.
  ///
  /// Paths inside the working directory are relative.
  private var ansibleSources: Located<[String]>?

  /// - Parameters:
  ///   - path: The value of `--inventory`, if it was given.
  ///   - workingDirectory: The absolute directory against which relative paths are resolved.
  ///   - reader: Reads the files and the environment.
  package init(_ path: String?, workingDirectory: String, reader: any SourceReader) {
    source = path ?? Self.defaultDirectory
    applyAnsibleSettings(path, workingDirectory: workingDirectory, reader: reader)
    guard let layout = InventoryLayout(source, workingDirectory: workingDirectory, reader: reader)
    else { return }
    warnings += layout.copyWarnings
    if !reader.isFolder(source), let warning = layout.sharedClusterFileWarning {
      warnings.append(warning)
    }
  }

  private mutating func applyAnsibleSettings(
    _ path: String?, workingDirectory: String, reader: any SourceReader
  ) {
    // Ignore an unreadable ansible.cfg here, because `InventoryReader` reports it.
    guard let setting = (try? AnsibleConfiguration(reader))?.inventory else { return }
    let prefix = workingDirectory + "/"
    let paths = setting.value.map { path in
      path == workingDirectory
        ? "." : path.hasPrefix(prefix) ? String(path.dropFirst(prefix.count)) : path
    }
    ansibleSources = Located(paths, at: setting.location)
    guard path == nil else { return }
    let configured = paths.joined(separator: ",")
    let own = Self.hostsFiles(of: source, reader: reader)
    let selected = Self.hostsFiles(of: configured, reader: reader)
    let finder = HostsFileFinder(reader: reader)
    guard reader.exists("\(Self.defaultDirectory)/cluster.yaml") else {
      source = configured
      warnings = paths.flatMap { Self.subdirectoryWarnings(of: $0, reader: reader) }
      if let first = selected.first, own.contains(first),
        selected != own.filter({ selected.contains($0) || finder.mayAddHosts($0) })
      {
        clusterFileConflict = Self.clusterFileConflictError(selected, own, at: setting.location)
      }
      return
    }
    guard selected != own else { return }
    // Skip only files with which the directory could not be read at all.
    let readable = own.filter { selected.contains($0) || !finder.isUnrelated($0) }
    if readable != own, selected.contains(where: own.contains) {
      source = readable.joined(separator: ",")
      warnings = own.filter { !readable.contains($0) }.compactMap(Self.skippedFileWarning)
      guard selected != readable else { return }
    }
    warnings += [
      Diagnostic(
        "Ansible selects the inventory \(configured), but helix-infra uses \(Self.defaultDirectory)/",
        reason: "\(Self.defaultDirectory)/cluster.yaml exists, so the hosts come from "
          + (own.isEmpty ? "its directory" : own.joined(separator: ", ")),
        remedy: "select one explicitly: -i \(shellQuoted(configured)) or -i \(source)",
        at: setting.location, severity: .warning)
    ]
  }

  /// Returns a warning unless the name shows that the file is an example or holds variables.
  private static func skippedFileWarning(_ path: String) -> Diagnostic? {
    guard !HostsFileFinder.isTemplate(path), !HostsFileFinder.isYAML(path) else { return nil }
    return Diagnostic(
      "\(path) is ignored", reason: "it is not a valid hosts file, and Ansible does not select it",
      remedy: "correct it, or move it out of \(defaultDirectory)/", at: SourceLocation(file: path),
      severity: .warning)
  }

  /// Returns a warning if Ansible would mistake cluster.yaml for a hosts file.
  ///
  /// This happens if Ansible's settings select the whole directory containing `hostsFiles`.
  package func clusterFileWarning(hostsFiles: [String]) -> Diagnostic? {
    guard let sources = ansibleSources, let first = hostsFiles.first?.trimmingPrefix("./"),
      let directory = sources.value.first(where: { $0 == "." || first.hasPrefix("\($0)/") })
    else { return nil }
    return Diagnostic(
      "Ansible will read cluster.yaml as a hosts file, and print warnings",
      reason: "\(sources.location.file) selects every file in \(directory)/",
      remedy: "list the hosts files in that setting instead: \(hostsFiles.joined(separator: ","))",
      at: sources.location, severity: .warning)
  }

  private static func clusterFileConflictError(
    _ selected: [String], _ own: [String], at location: SourceLocation
  ) -> Diagnostic {
    Diagnostic(
      "cannot write \(defaultDirectory)/cluster.yaml for \(selected.joined(separator: ", "))",
      reason: "with that file, commands would read \(own.joined(separator: ", ")) instead",
      remedy: "give this cluster's inventory a directory of its own, with links to any shared"
        + " group_vars and host_vars, and update Ansible's inventory setting", at: location)
  }

  static func hostsFiles(of source: String, reader: any SourceReader) -> [String] {
    guard let source = try? InventorySource(source, reader: reader) else { return [] }
    var finder = HostsFileFinder(reader: reader)
    return finder.paths(of: source)
  }

  /// Returns a warning for each hosts file in a subdirectory, because helix-infra skips subdirectories.
  ///
  /// Ansible reads directories recursively (`InventoryManager.parse_source` in lib/ansible/inventory/manager.py).
  private static func subdirectoryWarnings(
    of directory: String, reader: any SourceReader
  ) -> [Diagnostic] {
    let finder = HostsFileFinder(reader: reader)
    let files = try? reader.files(below: directory) { name, isDirectory in
      !isDirectory || !["group_vars", "host_vars", "vars_plugins"].contains(name)
    }
    return (files ?? []).filter { path in
      InventorySource.folder(above: path) != directory && finder.isHostsFile(path)
    }.map { path in
      Diagnostic(
        "\(path) is ignored",
        reason: "unlike Ansible, helix-infra does not read the subdirectories of \(directory)/",
        remedy: "list the file in Ansible's inventory setting, or select it with --inventory",
        at: SourceLocation(file: path), severity: .warning)
    }
  }
}
