package import HelixModel
package import HelixSpec
internal import HelixYAML

/// Reads an inventory folder: hosts, variables and the typed documents.
package enum InventoryReader {
  /// Everything the folder says exists; what is odd but no error is in `warnings`.
  ///
  /// The folder may also be the hosts file in it. Templates see `extraVariables` before all others.
  ///
  /// - Throws: every mistake that was found, in order of files and lines.
  package static func read(
    folder source: String, reader: any SourceReader, extraVariables: Mapping = Mapping()
  ) throws(Diagnostics) -> Inventory {
    let inventorySource: InventorySource
    let names: [String]?
    do throws(Diagnostic) {
      inventorySource = try InventorySource(source, reader: reader)
      names = try reader.names(in: inventorySource.folder)?.filter { !$0.hasPrefix(".") }
    } catch {
      throw Diagnostics(error)
    }
    let folder = inventorySource.folder
    guard let names else {
      throw Diagnostics(
        Diagnostic(
          "inventory directory \(folder)/ does not exist",
          reason: "helix-infra reads hosts.yaml and cluster.yaml from it",
          remedy:
            "select the directory with --inventory, or run helix-infra from its parent directory",
          at: SourceLocation(file: folder)))
    }
    var ansible = AnsibleReader(inventorySource, reader: reader, extraVariables: extraVariables)
    let ansibleInventory = ansible.read(names: names)
    var inventory = Inventory(
      hosts: ansibleInventory?.hosts ?? [], groups: ansibleInventory?.groups ?? [],
      warnings: ansible.warnings)
    inventory.source = source
    inventory.vaultedValues = VaultedValues(reader)
    inventory.hostsFiles = ansible.hostsFiles
    // What cluster.yaml says about hosts can be judged only when the hosts were read well.
    var documents = TypedDocuments(inventorySource, reader: reader, extraVariables: extraVariables)
    documents.read(names: names, into: &inventory, checkingHosts: ansible.problems.isEmpty)
    // A value that many hosts share is wrong once.
    let problems = (ansible.problems + documents.problems).uniqued()
    guard problems.isEmpty else { throw Diagnostics(problems) }
    inventory.warnings = Diagnostics(inventory.warnings.uniqued()).all
    return inventory
  }

  /// What cluster.yaml says of secrets, for commands that need nothing else of the inventory; nil
  /// when there is no such file or no such part.
  ///
  /// - Throws: a `Diagnostic` when cluster.yaml cannot be read; its other parts are not judged.
  package static func secrets(
    folder: String, reader: any SourceReader
  ) throws(Diagnostics) -> SecretsSpec? {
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
    return ClusterDocument.secrets(document)?.resolved(from: inventorySource)
  }
}

/// The location of an inventory: its folder, and the hosts file where `--inventory` names one.
struct InventorySource {
  let folder: String
  /// The name of a file in the folder; nil leaves the choice to the reader.
  let hostsFile: String?
  private let home: String?

  /// - Throws: a `Diagnostic` when something has that name and cannot be read.
  init(_ path: String, reader: any SourceReader) throws(Diagnostic) {
    home = reader.environment("HOME")
    var path = path
    while path.count > 1, path.hasSuffix("/") { path.removeLast() }
    if try reader.names(in: path) == nil, try reader.text(of: path) != nil {
      folder = Self.folder(above: path)
      hostsFile = path.split(separator: "/").last.map(String.init)
    } else {
      folder = path
      hostsFile = nil
    }
  }

  /// A path of cluster.yaml as it is found from the working folder.
  ///
  /// Such paths begin in the folder above the inventory. Where the inventory is the working folder
  /// itself, that is where the project is, and they begin there.
  func resolved(_ path: Located<String>) -> Located<String> {
    if let home, path.value.hasPrefix("~/") {
      return Located(home + path.value.dropFirst(), at: path.location)
    }
    let above = folder == "." ? "." : Self.folder(above: folder)
    guard above != ".", path.value.first != "/", path.value.first != "~" else { return path }
    return Located(above == "/" ? "/\(path.value)" : "\(above)/\(path.value)", at: path.location)
  }

  private static func folder(above path: String) -> String {
    guard path != "..", !path.hasSuffix("/..") else { return "\(path)/.." }
    guard let slash = path.lastIndex(of: "/") else { return "." }
    return slash == path.startIndex ? "/" : String(path[..<slash])
  }
}

extension SecretsSpec {
  /// The same with its paths as they are found from the working folder.
  func resolved(from inventorySource: InventorySource) -> SecretsSpec {
    var spec = self
    spec.files = files.map(inventorySource.resolved)
    spec.identity = identity.map(inventorySource.resolved)
    return spec
  }
}

extension SourceReader {
  /// Whether a folder of that name can be read.
  func isFolder(_ path: String) -> Bool { ((try? names(in: path)) ?? nil) != nil }
}
