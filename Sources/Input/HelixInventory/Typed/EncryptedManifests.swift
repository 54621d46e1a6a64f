internal import HelixModel
internal import HelixYAML

/// The documents of SOPS-encrypted manifest files, and the secret name of each encrypted value.
///
/// Each value is identified by its ciphertext, which is unique and survives a kustomize build. Decryption uses the
/// source file, because the SOPS MAC is not valid for kustomize's output.
struct EncryptedManifests {
  /// The non-empty documents.
  private(set) var documents: [YAMLNode] = []
  private(set) var warnings: [Diagnostic] = []
  private(set) var secretNamesByCiphertext: [String: SecretName] = [:]

  /// The names of the encrypted values in `data` and `stringData`, as `SecretDocument` refers to them.
  var secretValueNames: [SecretName] {
    documents.flatMap { document -> [SecretName] in
      let names = { (field: String) -> [SecretName] in
        let entries = document.mapping?[field]?.mapping?.entries ?? []
        return entries.compactMap(\.value.text).compactMap { secretNamesByCiphertext[$0] }
      }
      return names("stringData") + names("data").map { $0.coded(.decodedFromBase64) }
    }
  }

  static func isCiphertext(_ text: String) -> Bool {
    text.hasPrefix(EncryptedVariables.ciphertextPrefix)
  }

  static func containsCiphertext(_ node: YAMLNode) -> Bool {
    if let text = node.text { return isCiphertext(text) }
    return (node.list ?? node.mapping?.entries.map(\.value) ?? []).contains(
      where: containsCiphertext)
  }

  /// Returns whether a document has the metadata block of SOPS.
  static func isEncrypted(_ document: YAMLNode) -> Bool {
    Fields(document)?.fields("sops")?.text("mac") != nil
  }

  mutating func add(_ text: String, file: String) throws(Diagnostics) {
    let (all, found) = try YAMLReader.readManifests(text, file: file, source: .encrypted)
    warnings += found
    // Skip empty documents, such as one after a final `---`. In an encrypted file, they contain only SOPS metadata.
    for (number, document) in all.enumerated()
    where document.value != .null && document.mapping?.keys != ["sops"] {
      documents.append(document)
      index(document, as: SecretName(all.count > 1 ? "\(file)#\(number + 1)" : file))
    }
  }

  /// Recursively adds the encrypted local files of a kustomization.
  ///
  /// `parents` are the kustomizations that include this one. One that kubectl has not built may include itself.
  mutating func add(
    kustomization directory: String, reader: any SourceReader, parents: [[Substring]] = []
  ) throws {
    let components = directory.normalizedPathComponents
    guard !parents.contains(components) else { return }
    for name in ["kustomization.yaml", "kustomization.yml", "Kustomization"] {
      let file = "\(directory)/\(name)"
      guard let text = try reader.text(of: file),
        let top = Fields(try YAMLReader.readManifests(text, file: file).documents.first)
      else { continue }
      let patches = (top["patches"]?.list ?? []).compactMap { Fields($0)?.text("path") }
      let lists = ["resources", "bases", "components", "patchesStrategicMerge"]
      for entry in lists.flatMap(top.texts) + patches {
        let path = "\(directory)/\(entry.value)"
        if reader.isFolder(path) {
          try add(kustomization: path, reader: reader, parents: parents + [components])
          continue
        }
        // Skip entries that cannot be read as files, because they may be URLs or inline patches.
        guard let text = try? reader.text(of: path),
          text.contains(EncryptedVariables.ciphertextPrefix)
        else { continue }
        try add(text, file: path)
      }
    }
  }

  private mutating func index(_ node: YAMLNode, as name: SecretName) {
    if let text = node.text, Self.isCiphertext(text), secretNamesByCiphertext[text] == nil {
      secretNamesByCiphertext[text] = name
    }
    for entry in node.mapping?.entries ?? [] { index(entry.value, as: name.entry(entry.key)) }
    for (number, element) in (node.list ?? []).enumerated() {
      index(element, as: name.element(number))
    }
  }
}
