package import HelixModel
package import HelixSpec
internal import HelixYAML

/// Reads an inventory directory: hosts, variables, cluster.yaml, linode.yaml and aws.yaml.
package enum InventoryReader {
  /// Reads and validates an inventory, storing non-fatal problems in its `warnings`.
  ///
  /// `folder` can also be a hosts file. In templates, `extraVariables` has the highest precedence.
  ///
  /// - Throws: all errors, sorted by file and line.
  package static func read(
    folder source: String, reader: any SourceReader, extraVariables: Mapping = Mapping()
  ) throws(Diagnostics) -> Inventory {
    let inventorySource: InventorySource
    let names: [String]
    do throws(Diagnostic) {
      inventorySource = try InventorySource(source, reader: reader)
      for part in inventorySource.parts where try reader.names(in: part.folder) == nil {
        throw missingInventoryError(part.folder, reader: reader)
      }
      names = try (reader.names(in: inventorySource.folder) ?? []).filter { !$0.hasPrefix(".") }
    } catch {
      throw Diagnostics(error)
    }
    var ansible = AnsibleReader(inventorySource, reader: reader, extraVariables: extraVariables)
    let ansibleInventory = ansible.read()
    var inventory = Inventory(
      hosts: ansibleInventory?.hosts ?? [], groups: ansibleInventory?.groups ?? [],
      warnings: ansible.warnings)
    inventory.source = source
    inventory.vaultedValues = VaultedValues(reader)
    inventory.localhostVariables = ansible.localhostVariables
    inventory.hostsFiles = ansible.hostsFiles
    // Host references in cluster.yaml can be validated only if the hosts files had no errors.
    var documents = TypedDocumentReader(
      inventorySource, reader: reader, extraVariables: extraVariables)
    documents.read(names: names, into: &inventory, checkingHosts: ansible.problems.isEmpty)
    // Report an invalid value once, even if many hosts share it.
    let problems = (ansible.problems(withNodesOf: inventory) + documents.problems).uniqued()
    guard problems.isEmpty else { throw Diagnostics(problems) }
    let conflicts: [Diagnostic?] = [
      inventory.aws == nil ? nil : inventory.nameConflict(with: "aws", severity: .warning),
      inventory.linode == nil ? nil : inventory.nameConflict(with: "linode", severity: .warning),
    ]
    inventory.warnings += conflicts.compactMap { $0 }
    inventory.warnings = Diagnostics(inventory.warnings.uniqued()).all
    return inventory
  }

  private static func missingInventoryError(_ path: String, reader: any SourceReader) -> Diagnostic
  {
    guard let setting = (try? AnsibleConfiguration(reader))?.inventory,
      setting.value.contains(path)
    else {
      return Diagnostic(
        "inventory directory \(path)/ does not exist",
        reason: "helix-infra reads hosts.yaml and cluster.yaml from it",
        remedy: ClusterDirectory.selectionRemedy(insteadOf: path, reader: reader)
          ?? "select the directory with --inventory, or run helix-infra from its parent directory"
          + (path == InventorySelection.defaultDirectory
            ? "; to create a project, see: \(.help("init"))" : ""),
        at: SourceLocation(file: path))
    }
    return Diagnostic(
      "inventory \(path) does not exist", reason: "\(setting.location.file) selects it",
      remedy: "create it, or select another inventory with --inventory", at: setting.location)
  }

  /// Reads only the `secrets` section of cluster.yaml; returns nil if the file or section is missing.
  ///
  /// - Throws: a `Diagnostic` if cluster.yaml cannot be read; other sections are not validated.
  package static func secrets(
    folder: String, reader: any SourceReader
  ) throws(Diagnostics) -> SecretsSpec? {
    guard let (document, source) = try clusterDocument(folder, reader) else { return nil }
    return ClusterDocument.secrets(document)?.resolvingPaths(from: source)
  }

  /// Returns the files and directories in the `manifests` section of cluster.yaml, without reading them.
  package static func manifestPaths(
    folder: String, reader: any SourceReader
  ) throws(Diagnostics) -> [String] {
    guard let (document, source) = try clusterDocument(folder, reader),
      let section = Fields(document)?.fields("manifests")
    else { return [] }
    let phases = (section.mapping["phases"]?.list ?? []).compactMap(Fields.init)
    return ([section] + phases).flatMap { $0.texts("files") }.map { source.resolvePath($0).value }
  }

  private static func clusterDocument(
    _ folder: String, _ reader: any SourceReader
  ) throws(Diagnostics) -> (YAMLNode, InventorySource)? {
    let inventorySource: InventorySource
    let path: String
    let text: String?
    do throws(Diagnostic) {
      inventorySource = try InventorySource(folder, reader: reader)
      path = "\(inventorySource.folder)/cluster.yaml"
      text = try reader.text(of: path)
    } catch {
      throw Diagnostics(error)
    }
    guard let text, let document = try YAMLReader.readOne(text, file: path) else { return nil }
    return (document, inventorySource)
  }
}

/// The location of an inventory: one or more directories or hosts files.
struct InventorySource {
  /// A directory, or one hosts file in it.
  struct Part {
    let folder: String
    /// The name of the hosts file; nil to discover the hosts files in the directory.
    let hostsFile: String?

    init(_ path: String, reader: any SourceReader) throws(Diagnostic) {
      var path = path
      while path.count > 1, path.hasSuffix("/") { path.removeLast() }
      if try reader.names(in: path) == nil, try reader.text(of: path) != nil {
        folder = InventorySource.folder(above: path)
        hostsFile = path.split(separator: "/").last.map(String.init)
      } else {
        folder = path
        hostsFile = nil
      }
    }
  }

  /// The sources in the order in which Ansible merges them; never empty.
  let parts: [Part]
  private let homeDirectory: String?

  /// The directory of the first source.
  ///
  /// cluster.yaml is read only from this directory.
  var folder: String { parts[0].folder }

  /// The directories whose group_vars/ and host_vars/ apply, lowest precedence first.
  var variableFolders: [String] { Array(parts.map(\.folder).reversed()).uniqued().reversed() }

  /// - Throws: a `Diagnostic` if a source exists but cannot be read.
  init(_ source: String, reader: any SourceReader) throws(Diagnostic) {
    homeDirectory = reader.environment("HOME")
    let listed = source.split(separator: ",").map(String.init)
    var parts: [Part] = []
    for path in listed.count > 1 && !reader.exists(source) ? listed : [source] {
      parts.append(try Part(path, reader: reader))
    }
    self.parts = parts
  }

  /// Converts a path in cluster.yaml to a path that is valid from the working directory.
  ///
  /// Paths in cluster.yaml are relative to the inventory's parent directory. If the inventory is the working
  /// directory, paths are relative to the working directory instead.
  func resolvePath(_ path: Located<String>) -> Located<String> {
    if let homeDirectory, path.value.hasPrefix("~/") {
      return Located(homeDirectory + path.value.dropFirst(), at: path.location)
    }
    let above = folder == "." ? "." : Self.folder(above: folder)
    guard above != ".", path.value.first != "/", path.value.first != "~" else { return path }
    return Located(above == "/" ? "/\(path.value)" : "\(above)/\(path.value)", at: path.location)
  }

  static func folder(above path: String) -> String {
    guard path != "..", !path.hasSuffix("/..") else { return "\(path)/.." }
    guard let slash = path.lastIndex(of: "/") else { return "." }
    return slash == path.startIndex ? "/" : String(path[..<slash])
  }
}

extension SecretsSpec {
  /// Returns a copy whose paths are valid from the working directory.
  func resolvingPaths(from inventorySource: InventorySource) -> SecretsSpec {
    var spec = self
    spec.files = files.map(inventorySource.resolvePath)
    spec.identity = identity.map(inventorySource.resolvePath)
    return spec
  }
}

extension SourceReader {
  /// Returns whether a file or directory exists, even if it cannot be read.
  func exists(_ path: String) -> Bool {
    do throws(Diagnostic) {
      if try names(in: path) != nil { return true }
      return try bytes(of: path) != nil
    } catch {
      return true
    }
  }

  /// Returns whether the path is a readable directory.
  func isFolder(_ path: String) -> Bool { ((try? names(in: path)) ?? nil) != nil }
}
