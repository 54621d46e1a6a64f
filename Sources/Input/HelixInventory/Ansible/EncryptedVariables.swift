internal import HelixModel
internal import HelixYAML

/// Parses SOPS variable files, replacing each encrypted value with a secret named by its file and key path.
///
/// SOPS marks every encrypted value, so parsing needs no decryption. Unencrypted values are ordinary variables.
package enum EncryptedVariables {
  /// The file extensions in the search order of `community.sops`, which uses the first match.
  static let extensions = [".sops.yml", ".sops.yaml", ".sops.json"]
  static let ciphertextPrefix = "ENC[AES256_GCM,"
  private static let metadataKey = "sops"

  /// Returns whether a path has a SOPS file extension.
  package static func isEncryptedFile(_ path: String) -> Bool {
    extensions.contains { path.hasSuffix($0) && path.count > $0.count }
  }

  /// Returns a file name without its SOPS extension, or nil if it has none.
  static func stem(_ name: String) -> String? {
    extensions.first { name.hasSuffix($0) && name.count > $0.count }
      .map { String(name.dropLast($0.count)) }
  }

  /// Returns whether a document has SOPS metadata.
  static func isEncrypted(_ document: Mapping) -> Bool {
    document[metadataKey]?.mapping?["mac"] != nil
  }

  /// Parses the variables of a file that contains one mapping.
  ///
  /// - Throws: all errors in the file, without quoting its contents.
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
            remedy: "restore it from git, and edit it only with: \(.edit(file))",
            at: $0.location ?? top)
        })
    }
    return try withSecretReferences(VariableFile.mapping(document, file: file), file: file, top)
  }

  private static func withSecretReferences(
    _ document: Mapping, file: String, _ top: SourceLocation
  ) throws(Diagnostics) -> Mapping {
    guard isEncrypted(document) else {
      throw Diagnostics(
        Diagnostic(
          "\(file) is not encrypted", reason: "it is named like a SOPS file but has no sops block",
          remedy: "encrypt it: \(.encrypt(file))", at: top))
    }
    var reading = CiphertextReplacer()
    var variables = Mapping()
    for var entry in document.entries where entry.key != metadataKey {
      let name = SecretName(file).entry(entry.key)
      guard let value = reading.replacingCiphertexts(entry.value, name) else { continue }
      entry.value = value
      variables.set(entry)
    }
    guard reading.problems.isEmpty else { throw Diagnostics(reading.problems) }
    return variables
  }

  private struct CiphertextReplacer {
    var problems: [Diagnostic] = []

    /// Replaces encrypted values with secret references; returns nil for an encrypted comment in a list.
    mutating func replacingCiphertexts(_ node: YAMLNode, _ name: SecretName) -> YAMLNode? {
      var named = node
      switch node.value {
      case .text(let text) where text.hasPrefix(ciphertextPrefix):
        return secretReference(node, text, name)
      case .list(let nodes):
        var elements: [YAMLNode] = []
        for element in nodes {
          // Encrypted comments do not count toward list indexes.
          guard let value = self.replacingCiphertexts(element, name.element(elements.count)) else {
            continue
          }
          elements.append(value)
        }
        named.value = .list(elements)
      case .mapping(let mapping):
        var entries = Mapping()
        for var entry in mapping.entries {
          guard let value = self.replacingCiphertexts(entry.value, name.entry(entry.key)) else {
            continue
          }
          entry.value = value
          entries.set(entry)
        }
        named.value = .mapping(entries)
      default: break
      }
      return named
    }

    private mutating func secretReference(_ node: YAMLNode, _ text: String, _ name: SecretName)
      -> YAMLNode?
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
            remedy: "quote the value: \(.edit(node.location.file))", at: node.location))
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
