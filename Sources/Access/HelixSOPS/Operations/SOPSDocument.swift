package import HelixModel

/// A decrypted SOPS file whose MAC has been verified.
package struct SOPSDocument: Sendable {
  /// A value or comment of the file.
  struct Leaf: Sendable {
    /// The item as stored in the encrypted file.
    let item: SOPSItem
    /// Whether the rule selects the leaf for encryption.
    let isSelected: Bool
    /// Whether the leaf is stored as a ciphertext; always false for an empty value.
    let isEncrypted: Bool
    let value: SOPSValue
    /// The index of the entry in `item.additionalDataCandidates` that decrypted this leaf.
    ///
    /// Only comments have several candidates. Storing the index saves memory, because the additional data would repeat
    /// a long parent key for each child value.
    let additionalDataIndex: Int

    var additionalData: [UInt8] { item.additionalDataCandidates[additionalDataIndex] }
  }

  package let encrypted: EncryptedDocument
  let dataKey: DataKey
  let leaves: [Leaf]
  /// The locations of comments that the rule selects but that could not be decrypted.
  ///
  /// These comments are plaintext or were encrypted with a different key. They are left unchanged.
  package let undecryptedComments: [SourceLocation]

  package var file: String { encrypted.file }

  /// Decrypts a file with the available identities.
  ///
  /// - Throws: a `SOPSProblem` that lists the keys tried, or identifies the invalid value or MAC.
  package static func open(
    _ encrypted: EncryptedDocument, with keyring: Keyring
  ) throws(SOPSProblem) -> SOPSDocument {
    let dataKey: DataKey
    do throws(DataKeyProblem) {
      dataKey = try DataKeyRecovery.dataKey(of: encrypted.metadata, with: keyring)
    } catch {
      throw .noDataKey(error, file: encrypted.file)
    }
    return try SOPSDocument(encrypted, dataKey: dataKey)
  }

  /// Decrypts a file with a known data key.
  init(_ encrypted: EncryptedDocument, dataKey: DataKey) throws(SOPSProblem) {
    self.encrypted = encrypted
    self.dataKey = dataKey
    var decryptor = DocumentDecryptor(encrypted, dataKey)
    try decryptor.run()
    try decryptor.checkMAC()
    leaves = decryptor.leaves
    undecryptedComments = decryptor.undecryptedComments
  }
}

extension SOPSItem {
  var valueLocation: ValueLocation {
    ValueLocation(document: document, steps: path, location: location)
  }

  /// The additional authenticated data that binds the item's ciphertext to its key path.
  var additionalData: [UInt8] { additionalDataCandidates[0] }

  /// The possible values of the item's additional authenticated data.
  ///
  /// A comment has several candidates, because YAML parsers disagree about which node is its parent.
  var additionalDataCandidates: [[UInt8]] {
    guard value.isComment, !candidateParentPaths.isEmpty else {
      return [ValueCipher.additionalData(keys)]
    }
    return candidateParentPaths.map { ValueCipher.additionalData($0.keys) }
  }
}

/// Decrypts all values of a file and verifies the MAC.
private struct DocumentDecryptor {
  let encrypted: EncryptedDocument
  let cipher: ValueCipher
  let selection: ValueSelection
  var leaves: [SOPSDocument.Leaf] = []
  var undecryptedComments: [SourceLocation] = []

  init(_ encrypted: EncryptedDocument, _ dataKey: DataKey) {
    self.encrypted = encrypted
    cipher = ValueCipher(key: dataKey)
    selection = ValueSelection(lenient: encrypted.metadata.rule)
  }

  mutating func run() throws(SOPSProblem) {
    leaves.reserveCapacity(encrypted.text.items.count)
    for item in encrypted.text.items {
      guard selection.selects(item) || isEncryptedComment(item), item.value != .null else {
        leaves.append(makeLeaf(item, isSelected: false, item.value))
        continue
      }
      switch item.value {
      case .comment(let text): open(comment: text, of: item)
      case .text(let text): leaves.append(try open(text, of: item))
      default:
        throw .value(.notText(type: item.value.typeName ?? "null"), item.valueLocation)
      }
    }
  }

  /// Whether the item is a comment that starts with the ciphertext prefix.
  ///
  /// The prefix is checked because the selection rule depends on a comment's path, and YAML parsers disagree about that
  /// path.
  private func isEncryptedComment(_ item: SOPSItem) -> Bool {
    if case .comment(let text) = item.value { CipherText.hasCiphertextPrefix(text) } else { false }
  }

  private func makeLeaf(
    _ item: SOPSItem, isSelected: Bool = true, _ value: SOPSValue, opened: Int? = nil
  ) -> SOPSDocument.Leaf {
    let isEmpty = value.textBytes?.isEmpty ?? false
    return SOPSDocument.Leaf(
      item: item, isSelected: isSelected, isEncrypted: opened != nil && !isEmpty, value: value,
      additionalDataIndex: opened ?? 0)
  }

  private func open(
    _ text: [UInt8], of item: SOPSItem
  ) throws(SOPSProblem) -> SOPSDocument.Leaf {
    do throws(ValueProblem) {
      return makeLeaf(item, try cipher.open(text, at: item.additionalData), opened: 0)
    } catch {
      throw .value(error, item.valueLocation)
    }
  }

  /// Decrypts a comment.
  ///
  /// If decryption fails, the comment is left unchanged, as in SOPS. The MAC does not cover comments.
  private mutating func open(comment text: [UInt8], of item: SOPSItem) {
    for (index, binding) in item.additionalDataCandidates.enumerated() {
      guard let bytes = (try? cipher.open(text, at: binding))?.textBytes else { continue }
      return leaves.append(makeLeaf(item, .comment(bytes), opened: index))
    }
    undecryptedComments.append(item.location)
    leaves.append(makeLeaf(item, item.value))
  }

  func checkMAC() throws(SOPSProblem) {
    guard let stored = encrypted.metadata.mac else { throw .macMissing(file: encrypted.file) }
    let binding = Array(encrypted.metadata.lastModified.rfc3339.utf8)
    guard let opened = try? cipher.open(Array(stored.utf8), at: binding),
      let expected = opened.textBytes
    else { throw .macNotAuthentic(file: encrypted.file) }
    func matchesMAC(_ convert: (SOPSValue) -> SOPSValue) -> Bool {
      computeMAC(convert).utf8.elementsEqual(expected)
    }
    if matchesMAC({ $0 }) { return }
    // Retry with integers converted to floats. SOPS before 3.13.2 parsed every JSON number as a float, which rounds
    // large integers.
    if encrypted.text.format == .json, matchesMAC(\.asFloat) { return }
    throw .macMismatch(file: encrypted.file)
  }

  private func computeMAC(_ convert: (SOPSValue) -> SOPSValue) -> String {
    var mac = DocumentMAC(coversOnlyEncrypted: encrypted.metadata.macOnlyEncrypted)
    for leaf in leaves {
      mac.add(leaf.isEncrypted ? leaf.value : convert(leaf.value), isEncrypted: leaf.isSelected)
    }
    return mac.text
  }
}

extension SOPSValue {
  /// The value as a float if it is an integer, or the unchanged value otherwise.
  ///
  /// Older SOPS versions applied this conversion to JSON.
  fileprivate var asFloat: SOPSValue {
    if case .integer(let number) = self { .number(Double(number)) } else { self }
  }
}

extension SOPSDocument {
  /// Returns the file with its ciphertexts replaced by plaintext and the `sops` block removed.
  ///
  /// - Throws: a `SOPSProblem` if the file's formatting cannot be edited in place.
  package func decrypted() throws(SOPSProblem) -> [UInt8] {
    var replacements: [Int: Replacement] = [:]
    for (index, leaf) in leaves.enumerated() where leaf.isEncrypted {
      if leaf.value == leaf.item.value { continue }
      replacements[index] = .value(leaf.value == .blankComment ? .comment([]) : leaf.value)
    }
    return try encrypted.text.rewritten(replacements, metadata: nil)
  }

  /// The values and their locations in file order, excluding comments.
  package var values: [(place: ValueLocation, value: SOPSValue)] {
    leaves.filter { !$0.value.isComment }.map { ($0.item.valueLocation, $0.value) }
  }

  /// The locations of the encrypted values.
  package var secretLocations: [ValueLocation] {
    leaves.filter { $0.isEncrypted && !$0.value.isComment && $0.value != .text([]) }
      .map(\.item.valueLocation)
  }

  /// Returns the value or subtree at `path` in the first document, as `--extract` prints it.
  ///
  /// - Throws: `SOPSProblem.noSuchPlace` if the path does not exist.
  package func extracted(_ path: [PathStep]) throws(SOPSProblem) -> [UInt8] {
    let plain = try SOPSText.parseDocument(
      try decrypted(), format: encrypted.text.format, file: file)
    guard let excerpt = try? plain.excerpt(at: path) else {
      throw .noSuchPlace(path, file: file)
    }
    return excerpt
  }
}

extension SOPSText {
  func rewritten(
    _ replacements: [Int: Replacement], metadata: MetadataValue?
  ) throws(SOPSProblem) -> [UInt8] {
    do throws(Diagnostic) {
      return try replacing(replacements, metadata: metadata)
    } catch {
      throw .text(error)
    }
  }
}
