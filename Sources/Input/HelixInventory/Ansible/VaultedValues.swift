package import HelixModel
internal import HelixTemplates
private import Synchronization
internal import HelixYAML

/// A secret store for ansible-vault files, inline `!vault` values and the credentials of `-e`.
///
/// Planning needs only the variable names of an encrypted file. Inline values are decrypted on lookup.
package final class VaultedValues: SecretStore {
  /// The plaintext or ciphertext of a secret.
  private enum Content {
    case value(String)
    case encrypted(String, SourceLocation)
  }

  private static let headerPrefix = "$ANSIBLE_VAULT;"
  /// The minimum length of a secret to redact; shorter secrets would match ordinary words.
  private static let minRedactedLength = 4

  private let reader: any SourceReader
  private let fileCache = Mutex<[String: Result<[SecretName: Content], Diagnostic>]>([:])

  private let commandLine: [SecretName: Content]

  /// `reader` reads the files, and decrypts them.
  package init(_ reader: any SourceReader, commandLine credentials: Mapping = Mapping()) {
    self.reader = reader
    var contents: [SecretName: Content] = [:]
    for entry in credentials.entries {
      Self.collect(entry.value, SecretName.commandLine.entry(entry.key), into: &contents)
    }
    commandLine = contents
  }

  /// Returns whether a text starts with the ansible-vault header.
  package static func isEncrypted(_ text: String) -> Bool { text.hasPrefix(headerPrefix) }

  /// Returns the variables of a vault file as secret references.
  ///
  /// If decryption is disabled, the result is an empty mapping with `undecryptedFile` set.
  static func variables(
    in text: String, file: String, reader: any SourceReader
  ) throws(Diagnostics) -> Mapping {
    do throws(Diagnostic) {
      guard let document = try document(text, file: file, reader) else {
        var unknown = Mapping()
        unknown.undecryptedFile = file
        return unknown
      }
      var variables = withSecretReferences(document, .vaulted(file: file)).mapping ?? Mapping()
      // Only the address, user and passwords can be secret connection variables. Keep the others as plaintext.
      for var entry in document.mapping?.entries ?? []
      where ConnectionVariables.nonSecret.contains(entry.key) {
        entry.keyLocation = document.location
        entry.value.location = document.location
        variables.set(entry)
      }
      return variables
    } catch {
      throw Diagnostics(error)
    }
  }

  /// Decrypts and parses a file; returns nil if decryption is disabled.
  private static func document(
    _ text: String, file: String, _ reader: any SourceReader
  ) throws(Diagnostic) -> YAMLNode? {
    // Point at the top of the file, because line numbers in the plaintext do not match the encrypted file.
    let top = SourceLocation(file: file)
    guard let bytes = try reader.decrypted(text, at: top, forRedaction: false) else { return nil }
    do {
      let document = try YAMLReader.readOne(String(decoding: bytes, as: UTF8.self), file: file)
      return YAMLNode(.mapping(try VariableFile.mapping(document, file: file)), at: top)
    } catch {
      let line = error.all.first?.location.map { ", line \($0.line)" } ?? ""
      throw Diagnostic(
        "cannot parse the variables in \(file)\(line)",
        reason: "details are hidden because the file contains secrets",
        remedy: "correct it: \(.shell("ansible-vault edit \(shellQuoted(file))"))", at: top)
    }
  }

  private static func withSecretReferences(_ node: YAMLNode, _ name: SecretName) -> YAMLNode {
    let place = SourceLocation(file: node.location.file)
    switch node.value {
    case .null: return YAMLNode(.null, at: place)
    case .list(let elements):
      let named = elements.enumerated().map { self.withSecretReferences($1, name.element($0)) }
      return YAMLNode(.list(named), at: place)
    case .mapping(let mapping):
      let entries = mapping.entries.map { entry in
        Mapping.Entry(
          key: entry.key, keyLocation: place,
          value: withSecretReferences(entry.value, name.entry(entry.key)))
      }
      return YAMLNode(.mapping(Mapping(entries)), at: place)
    default: return YAMLNode(.sensitive("\(secret: name)"), at: place)
    }
  }
}

// MARK: - Lookup

extension VaultedValues {
  package func value(of name: SecretName) throws(Diagnostic) -> SecretValue {
    if case .value(let text) = commandLine[name] { return SecretValue(text) }
    guard let file = name.vaultedFile, let content = try contents(of: file)[name] else {
      throw Diagnostic(
        "the secret \(name.rawValue) no longer exists", reason: "its file changed during this run",
        remedy: "run \(.resume)")
    }
    switch content {
    case .encrypted(let text, let place):
      return SecretValue(try decrypted(text, at: place))
    case .value(let text):
      // Ansible renders templates in encrypted files, but not in inline `!vault` values.
      guard !TemplatedNode.mayBeTemplate(text) else {
        throw Diagnostic(
          "the secret \(name.rawValue) contains a template",
          reason: "only Ansible renders templates in vault-encrypted values",
          remedy:
            "keep only the secret value in \(file), and move the template to where the value is used",
          at: SourceLocation(file: file))
      }
      return SecretValue(text)
    }
  }

  /// Returns whether a secret contains a template that Ansible would render.
  package func hasTemplate(_ name: SecretName) -> Bool {
    guard let file = name.vaultedFile, case .value(let text)? = (try? contents(of: file))?[name]
    else {
      return false
    }
    return TemplatedNode.mayBeTemplate(text)
  }

  private func contents(of file: String) throws(Diagnostic) -> [SecretName: Content] {
    try fileCache.withLock { (files) throws(Diagnostic) in
      if let known = files[file] { return try known.get() }
      let read = Result { () throws(Diagnostic) in try self.read(file) }
      files[file] = read
      return try read.get()
    }
  }

  private func read(_ file: String) throws(Diagnostic) -> [SecretName: Content] {
    var contents: [SecretName: Content] = [:]
    guard let text = try reader.text(of: file) else { return [:] }
    if Self.isEncrypted(text) {
      guard let document = try Self.document(text, file: file, reader) else { return [:] }
      Self.collect(document, .vaulted(file: file), into: &contents)
    } else {
      // Index every value in ansible-inventory's output by key path, because any value may derive from a secret.
      let isAnswer = file.hasPrefix("\(InventoryOutput.program) ")
      let documents =
        try? isAnswer
        ? [YAMLReader.readJSON(text, file: file)] : YAMLReader.read(text, file: file)
      for document in documents ?? [] {
        Self.collect(document, isAnswer ? .vaulted(file: file) : nil, into: &contents)
      }
    }
    return contents
  }

  /// Returns the plaintext of the files' inline `!vault` values, for redaction.
  ///
  /// Values without a matching password are skipped, because Ansible cannot have decrypted them either.
  func plaintexts(in files: [String]) -> [String] {
    files.flatMap { file in
      ((try? contents(of: file)) ?? [:]).values.compactMap { content -> String? in
        guard case .encrypted(let text, let place) = content,
          let bytes = (try? reader.decrypted(text, at: place, forRedaction: true)) ?? nil,
          case let text = String(decoding: bytes, as: UTF8.self).trimmingWhitespace,
          text.count >= Self.minRedactedLength
        else { return nil }
        return text
      }
    }
  }

  /// Indexes values by secret name; if `name` is nil, indexes only inline `!vault` values.
  private static func collect(
    _ node: YAMLNode, _ name: SecretName?, into contents: inout [SecretName: Content]
  ) {
    switch node.value {
    case .null: break
    case .list(let elements):
      for (number, element) in elements.enumerated() {
        collect(element, name?.element(number), into: &contents)
      }
    case .mapping(let mapping):
      for entry in mapping.entries {
        collect(entry.value, name?.entry(entry.key), into: &contents)
      }
    case .sensitive(let text):
      guard let own = name ?? text.secrets.first, let ciphertext = node.sourceText else { return }
      contents[own] = .encrypted(ciphertext, node.location)
    default:
      if let name { contents[name] = .value(node.value.templateText) }
    }
  }

  private func decrypted(_ text: String, at place: SourceLocation) throws(Diagnostic) -> [UInt8] {
    guard let bytes = try reader.decrypted(text, at: place, forRedaction: false) else {
      throw Diagnostic("this command does not decrypt \(place.file)", at: place)
    }
    return bytes
  }
}
