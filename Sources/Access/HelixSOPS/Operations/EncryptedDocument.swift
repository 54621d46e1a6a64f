import HelixModel

/// An encrypted file, parsed but not decrypted.
package struct EncryptedDocument: Sendable {
  package let text: SOPSText
  package private(set) var metadata: SOPSMetadata

  /// - Throws: a `SOPSProblem` when the text or its `sops` block cannot be read.
  package init(_ text: SOPSText) throws(SOPSProblem) {
    self.text = text
    let file = text.file
    guard let block = text.metadata else {
      throw text.containsCiphertext ? .truncated(file: file) : .notEncrypted(file: file)
    }
    do throws(MetadataProblem) {
      metadata = try SOPSMetadata(block)
    } catch {
      throw .metadata(error, file: file)
    }
  }

  /// Parses an encrypted file.
  ///
  /// - Throws: a `SOPSProblem` if the bytes are not a valid SOPS file.
  package init(
    _ bytes: [UInt8], format: SOPSFormat, file: String
  ) throws(SOPSProblem) {
    try self.init(try SOPSText.parseDocument(bytes, format: format, file: file))
  }

  package var file: String { text.file }

  /// The key groups that the file is encrypted for.
  package var recipients: [KeyGroup] { metadata.recipients }

  /// Whether the file is encrypted for `key`, comparing keys in normalized form.
  package func isWrapped(for key: MasterKey) -> Bool {
    recipients.contains { $0.canonicalKeys.contains(key.canonical) }
  }
}

extension SOPSText {
  /// Whether any value is a ciphertext.
  ///
  /// An encrypted binary file is stored as a JSON envelope. A truncated envelope is invalid JSON and parses as one raw
  /// value, so that value is checked for the envelope's prefix.
  fileprivate var containsCiphertext: Bool {
    items.contains { item in
      guard let text = item.value.textBytes else { return false }
      guard format == .binary else { return CipherText.hasCiphertextPrefix(text) }
      let start = text.prefix(200).filter { ![0x20, 0x09, 0x0A, 0x0D].contains($0) }
      return start.starts(with: #"{"data":"ENC[AES256_GCM,data:"#.utf8)
    }
  }

  static func parseDocument(
    _ bytes: [UInt8], format: SOPSFormat, file: String
  ) throws(SOPSProblem) -> SOPSText {
    do throws(Diagnostic) {
      return try parse(bytes, format: format, file: file)
    } catch {
      throw .text(error)
    }
  }
}

extension EncryptedDocument {
  /// Copies this file's `sops` block into edited plaintext, preserving the block's position and formatting.
  ///
  /// Returns nil if the block no longer fits at its original position.
  func addingMetadata(to edited: SOPSText) -> SOPSText? {
    guard let bare = try? text.replacing([:], metadata: nil) else { return nil }
    let whole = text.bytes
    let head = zip(whole, bare).prefix { $0 == $1 }.count
    let tail = bare.count - head
    // This check fails for a multi-document file, because its `sops` blocks are not contiguous.
    guard tail <= whole.count - head, edited.bytes.count >= tail,
      whole.suffix(tail) == bare.suffix(tail), edited.bytes.suffix(tail) == bare.suffix(tail)
    else { return nil }
    let bytes =
      edited.bytes.dropLast(tail) + whole[head..<(whole.count - tail)] + bare.suffix(tail)
    guard
      let merged = try? SOPSText.parse(Array(bytes), format: text.format, file: text.file),
      merged.metadata == text.metadata, merged.documentCount == edited.documentCount,
      merged.items.count == edited.items.count,
      zip(merged.items, edited.items).allSatisfy({
        $0.value.isSame(as: $1.value) && $0.path == $1.path && $0.document == $1.document
          && $0.comments == $1.comments
      })
    else { return nil }
    return merged
  }
}

extension EncryptedDocument {
  package var format: SOPSFormat { text.format }

  /// The top-level keys of the first document.
  ///
  /// SOPS encrypts only values, so the keys are readable without decryption.
  package var topLevelKeys: [String] {
    text.items.filter { $0.document == 0 }.compactMap(\.keys.first).uniqued()
  }

  /// The number of key groups required; nil if unspecified.
  package var threshold: Int? { metadata.threshold }

  /// Returns the key groups after adding and removing keys; new keys are added to the first group.
  package func recipients(adding added: [MasterKey], removing removed: [MasterKey]) -> [KeyGroup] {
    let removedKeys = Set(removed.map(\.canonical))
    var groups = recipients.map { group in
      KeyGroup(group.keys.filter { !removedKeys.contains($0.canonical) })
    }
    if groups.isEmpty { groups = [KeyGroup([])] }
    for key in added where !groups.contains(where: { $0.canonicalKeys.contains(key.canonical) }) {
      groups[0].keys.append(key)
    }
    return groups
  }
}
