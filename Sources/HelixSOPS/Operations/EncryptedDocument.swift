import HelixModel

/// An encrypted file, parsed but not decrypted.
package struct EncryptedDocument: Sendable {
  let text: SOPSText
  package private(set) var metadata: SOPSMetadata

  /// - Throws: a `SOPSProblem` when the text or its `sops` block cannot be read.
  package init(_ text: SOPSText) throws(SOPSProblem) {
    self.text = text
    let file = text.file
    guard let block = text.metadata else {
      throw text.holdsCiphertext ? .truncated(file: file) : .notEncrypted(file: file)
    }
    do throws(MetadataProblem) {
      metadata = try SOPSMetadata(block)
    } catch {
      throw .metadata(error, file: file)
    }
  }

  /// Reads a file's bytes.
  ///
  /// - Throws: a `SOPSProblem` when they make no encrypted file.
  package init(
    _ bytes: [UInt8], format: SOPSFormat, file: String
  ) throws(SOPSProblem) {
    try self.init(try SOPSText.reading(bytes, format: format, file: file))
  }

  package var file: String { text.file }

  /// Whom the file is for.
  package var recipients: [KeyGroup] { metadata.recipients }

  /// Whether one of the file's keys is this one, however it is written.
  package func isWrapped(for key: MasterKey) -> Bool {
    recipients.contains { $0.canonical.contains(key.canonical) }
  }
}

extension SOPSText {
  /// Whether a value is a ciphertext; a binary file that was cut off is one text that begins like JSON.
  fileprivate var holdsCiphertext: Bool {
    items.contains { item in
      guard let text = item.value.textBytes else { return false }
      guard format == .binary else { return CipherText.begins(text) }
      let start = text.prefix(200).filter { ![0x20, 0x09, 0x0A, 0x0D].contains($0) }
      return start.starts(with: #"{"data":"ENC[AES256_GCM,data:"#.utf8)
    }
  }

  static func reading(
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
  /// An edited plain text with this file's `sops` block where it stood and as it stood, so that
  /// only what changes in it is written anew; nil where the text no longer has a place for it.
  func addingMetadata(to edited: SOPSText) -> SOPSText? {
    guard let bare = try? text.replacing([:], metadata: nil) else { return nil }
    let whole = text.bytes
    let head = zip(whole, bare).prefix { $0 == $1 }.count
    let tail = bare.count - head
    // Blocks of several documents do not stand in one piece.
    guard tail <= whole.count - head, edited.bytes.count >= tail,
      whole.suffix(tail) == bare.suffix(tail), edited.bytes.suffix(tail) == bare.suffix(tail)
    else { return nil }
    let bytes =
      edited.bytes.dropLast(tail) + whole[head..<(whole.count - tail)] + bare.suffix(tail)
    guard
      let merged = try? SOPSText.parse(Array(bytes), format: text.format, file: text.file),
      merged.metadata == text.metadata, merged.documents == edited.documents,
      merged.items.count == edited.items.count,
      zip(merged.items, edited.items).allSatisfy({
        $0.value.isSame(as: $1.value) && $0.place == $1.place && $0.document == $1.document
          && $0.comments == $1.comments
      })
    else { return nil }
    return merged
  }
}

extension EncryptedDocument {
  /// How the file is written.
  package var format: SOPSFormat { text.format }

  /// The top-level keys of the first document, which SOPS does not encrypt.
  package var topLevelKeys: [String] {
    text.items.filter { $0.document == 0 }.compactMap(\.keys.first).uniqued()
  }

  /// How many of several key groups are needed; nil when nothing is said.
  package var threshold: Int? { metadata.threshold }

  /// The file's key groups with some keys more and some less; new keys join the first group.
  package func recipients(adding added: [MasterKey], removing removed: [MasterKey]) -> [KeyGroup] {
    let out = Set(removed.map(\.canonical))
    var groups = recipients.map { group in
      KeyGroup(group.keys.filter { !out.contains($0.canonical) })
    }
    if groups.isEmpty { groups = [KeyGroup([])] }
    for key in added where !groups.contains(where: { $0.canonical.contains(key.canonical) }) {
      groups[0].keys.append(key)
    }
    return groups
  }
}
