import HelixModel
import HelixYAML

/// Encrypts a document's values and computes its MAC.
struct DocumentEncryptor {
  let text: SOPSText
  let cipher: ValueCipher
  let selection: ValueSelection
  private var mac: DocumentMAC
  private(set) var replacements: [Int: Replacement] = [:]
  /// The plaintext value of each item.
  private(set) var values: [SOPSValue] = []
  /// The number of values encrypted.
  ///
  /// Unlike `selectedValueCount`, this count excludes empty values.
  private(set) var encryptedValueCount = 0
  private(set) var selectedValueCount = 0

  private var file: String { text.file }

  init(_ text: SOPSText, _ dataKey: DataKey, _ metadata: SOPSMetadata) {
    self.text = text
    cipher = ValueCipher(key: dataKey)
    selection = ValueSelection(lenient: metadata.rule)
    mac = DocumentMAC(coversOnlyEncrypted: metadata.macOnlyEncrypted)
  }

  /// Encrypts the values that the rule selects, in document order.
  ///
  /// - Parameters:
  ///   - values: Returns an item's plaintext value.
  ///   - existingCiphertext: Returns an item's existing ciphertext, if it can be reused.
  ///   - random: The source of initialization vectors.
  /// - Throws: a `SOPSProblem` if the rule's pattern is invalid.
  mutating func run(
    values: (Int) -> SOPSValue, existingCiphertext: (Int) -> String? = { _ in nil },
    random: inout some RandomNumberGenerator
  ) throws(SOPSProblem) {
    try selection.validatePattern(file: file)
    for (index, item) in text.items.enumerated() {
      let value = values(index)
      self.values.append(value)
      let isSelected = selection.selects(item) && value != .null
      mac.add(value, isEncrypted: isSelected)
      guard isSelected else { continue }
      if !value.isComment { selectedValueCount += 1 }
      let isBlank = value == .comment([]) && text.format == .yaml
      guard
        let encrypted = existingCiphertext(index)
          ?? cipher.seal(isBlank ? .blankComment : value, at: item.additionalData, random: &random)
      else { continue }
      if !value.isComment { encryptedValueCount += 1 }
      replacements[index] = .ciphertext(encrypted)
    }
  }

  /// Throws if a value of a plaintext file would be decrypted as another text; call it after `run`.
  func refuseRespelledValues() throws(SOPSProblem) {
    let items: [SOPSItem] = replacements.keys.sorted().map { text.items[$0] }.filter(\.isRespelled)
    guard !items.isEmpty else { return }
    throw .obstacles(
      items.prefix(TextLimit.maxReportedProblems).map { item in
        Diagnostic(
          "encryption would change the value of \(item.path.sopsPath)",
          reason:
            "SOPS stores a value without its spelling, so 012345 becomes 5349, 1.10 becomes 1.1, and no becomes \"no\"",
          remedy:
            "put the value in quotes to keep its text, or write it in its usual form, such as 1.1 or false",
          at: item.location)
      })
  }

  /// Marks the items whose ciphertexts are written without quotes, to match the original file.
  mutating func write(unquoted items: Set<Int>) {
    for index in items {
      if case .ciphertext(let text)? = replacements[index] {
        replacements[index] = .unquotedCiphertext(text)
      }
    }
  }

  /// Discards the replacements of all items except `items`.
  ///
  /// Any of `items` that is not encrypted gets a replacement with its plaintext value.
  mutating func replaceOnly(_ items: Set<Int>) {
    for item in items where replacements[item] == nil { replacements[item] = .value(values[item]) }
    replacements = replacements.filter { items.contains($0.key) }
  }

  /// Returns the encrypted file after verifying that it decrypts to the original values.
  func finish(
    _ metadata: SOPSMetadata, at now: Timestamp, random: inout some RandomNumberGenerator
  ) throws(SOPSProblem) -> [UInt8] {
    let digest = SOPSValue.text(Array(mac.text.utf8))
    guard
      let encryptedMAC = cipher.seal(digest, at: Array(now.rfc3339.utf8), random: &random)
    else { throw .roundTripFailed(file: file) }
    var metadata = metadata
    metadata.setMAC(encryptedMAC, at: now)
    let bytes = try text.rewritten(replacements, metadata: .fields(metadata.fields))
    try SOPSDocument.verifyRoundTrip(
      bytes, format: text.format, file: file, dataKey: cipher.key, values: values)
    return bytes
  }
}

extension SOPSDocument {
  /// Verifies that a newly encrypted file decrypts to `values`.
  static func verifyRoundTrip(
    _ bytes: [UInt8], format: SOPSFormat, file: String, dataKey: DataKey, values: [SOPSValue]
  ) throws(SOPSProblem) {
    let roundTrips: Bool
    do throws(SOPSProblem) {
      let encrypted = try EncryptedDocument(bytes, format: format, file: file)
      let found = try SOPSDocument(encrypted, dataKey: dataKey).leaves.map(\.value)
      roundTrips = found.canonicalValues == values.canonicalValues
    } catch {
      roundTrips = false
    }
    guard roundTrips else { throw .roundTripFailed(file: file) }
  }
}

extension [SOPSValue] {
  /// The canonical bytes of each value, excluding comments.
  fileprivate var canonicalValues: [[UInt8]?] { filter { !$0.isComment }.map(\.canonicalBytes) }
}
