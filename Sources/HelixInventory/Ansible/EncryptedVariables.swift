internal import HelixModel
internal import HelixYAML

/// Variables in files that SOPS has encrypted: what SOPS left plain is a variable like others, and
/// what it encrypted is a secret that is named by its place.
///
/// SOPS marks every value that it encrypts, so that nothing need be decrypted to know which are.
package enum EncryptedVariables {
  /// In the order in which `community.sops` looks for them, and stops at the first.
  static let extensions = [".sops.yml", ".sops.yaml", ".sops.json"]
  static let ciphertextPrefix = "ENC[AES256_GCM,"
  private static let metadata = "sops"

  /// Whether a file's name says that SOPS has encrypted it.
  package static func isEncryptedFile(_ path: String) -> Bool {
    extensions.contains { path.hasSuffix($0) && path.count > $0.count }
  }

  /// A file's name without the ending that says so.
  static func stem(_ name: String) -> String? {
    extensions.first { name.hasSuffix($0) && name.count > $0.count }
      .map { String(name.dropLast($0.count)) }
  }

  /// Whether a document carries what SOPS needs to decrypt it.
  static func isEncrypted(_ document: Mapping) -> Bool {
    document[metadata]?.mapping?["mac"] != nil
  }

  /// The variables of a file, which holds one mapping.
  ///
  /// - Throws: all mistakes, none of which quotes what stands in the file.
  static func read(_ text: String, file: String) throws(Diagnostics) -> Mapping {
    let top = SourceLocation(file: file)
    let document: YAMLNode?
    do {
      document = try YAMLReader.readOne(text, file: file)
    } catch {
      throw Diagnostics(
        error.all.map {
          Diagnostic(
            "\(file) is not valid YAML",
            reason: "details are hidden because the file contains secrets",
            remedy: "restore it from git, and edit it only with: helix-infra secrets edit"
              + " \(shellQuoted(file))",
            at: $0.location ?? top)
        })
    }
    return try named(VariableFile.mapping(document, file: file), file: file, top)
  }

  private static func named(
    _ document: Mapping, file: String, _ top: SourceLocation
  ) throws(Diagnostics) -> Mapping {
    guard isEncrypted(document) else {
      throw Diagnostics(
        Diagnostic(
          "\(file) is not encrypted", reason: "it is named like a SOPS file but has no sops block",
          remedy: "encrypt it: helix-infra secrets encrypt -i \(shellQuoted(file))", at: top))
    }
    var reading = Reading()
    var variables = Mapping()
    for var entry in document.entries where entry.key != metadata {
      let name = SecretName(file).entry(entry.key)
      guard let value = reading.node(entry.value, name) else { continue }
      entry.value = value
      variables.set(entry)
    }
    guard reading.problems.isEmpty else { throw Diagnostics(reading.problems) }
    return variables
  }

  private struct Reading {
    var problems: [Diagnostic] = []

    /// The node with its encrypted values named; nil for an encrypted remark in a list.
    mutating func node(_ node: YAMLNode, _ name: SecretName) -> YAMLNode? {
      var named = node
      switch node.value {
      case .text(let text) where text.hasPrefix(ciphertextPrefix): return secret(node, text, name)
      case .list(let nodes):
        var elements: [YAMLNode] = []
        for element in nodes {
          // A remark is no element, and counts for none.
          guard let value = self.node(element, name.element(elements.count)) else { continue }
          elements.append(value)
        }
        named.value = .list(elements)
      case .mapping(let mapping):
        var entries = Mapping()
        for var entry in mapping.entries {
          guard let value = self.node(entry.value, name.entry(entry.key)) else { continue }
          entry.value = value
          entries.set(entry)
        }
        named.value = .mapping(entries)
      default: break
      }
      return named
    }

    private mutating func secret(_ node: YAMLNode, _ text: String, _ name: SecretName) -> YAMLNode?
    {
      let type = text.split(separator: ",").last.map(String.init) ?? ""
      switch type {
      case "type:str]", "type:bytes]", "type:int]", "type:float]":
        return YAMLNode(.sensitive("\(secret: name)"), at: node.location)
      case "type:bool]":
        return YAMLNode(.sensitive("\(secret: name.coded(.asBoolean))"), at: node.location)
      case "type:comment]": return nil
      case "type:time]":
        problems.append(
          Diagnostic(
            "a secret cannot be an unquoted timestamp",
            reason: "a timestamp can be converted to a string in several ways",
            remedy: "quote the value: helix-infra secrets edit "
              + shellQuoted(node.location.file), at: node.location))
      default:
        problems.append(
          Diagnostic(
            "encrypted value is corrupt",
            reason: "it looks like SOPS ciphertext but has no valid type field",
            remedy: "restore the file from git", at: node.location))
      }
      return nil
    }
  }
}
