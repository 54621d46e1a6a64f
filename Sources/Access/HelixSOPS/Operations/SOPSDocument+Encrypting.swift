package import HelixAge

/// Options for encrypting a plaintext file.
package struct EncryptionOptions: Hashable, Sendable {
  package var groups: [KeyGroup]
  /// The number of key groups required; nil means all.
  package var threshold: Int?
  /// The rule that selects the values to encrypt; nil means the default rule.
  package var rule: SelectionRule?
  /// Whether the MAC excludes unencrypted values.
  package var macOnlyEncrypted: Bool

  package init(
    groups: [KeyGroup], threshold: Int? = nil, rule: SelectionRule? = nil,
    macOnlyEncrypted: Bool = false
  ) {
    self.groups = groups
    self.threshold = threshold
    self.rule = rule
    self.macOnlyEncrypted = macOnlyEncrypted
  }
}

/// The key backends and the current time, needed to write an encrypted file.
package struct EncryptionTools: Sendable {
  /// The parser for age recipients.
  ///
  /// The parser determines which SSH key types are supported.
  package var age: AgeKeys
  package var pgp: GPGProgram?
  package var now: Timestamp

  package init(age: AgeKeys = AgeKeys(), pgp: GPGProgram? = nil, now: Timestamp) {
    self.age = age
    self.pgp = pgp
    self.now = now
  }
}

extension SOPSDocument {
  /// Encrypts a plaintext file.
  ///
  /// - Throws: a `SOPSProblem`, for example if no value would be encrypted.
  package static func encrypt(
    _ bytes: [UInt8], format: SOPSFormat, file: String, options: EncryptionOptions,
    tools: EncryptionTools, random: inout some RandomNumberGenerator
  ) throws(SOPSProblem) -> [UInt8] {
    let text = try parsePlaintext(bytes, format: format, file: file)
    var metadata = SOPSMetadata(
      // A binary file is a single value, so selection rules do not apply.
      rule: format == .binary ? nil : options.rule ?? .standard,
      macOnlyEncrypted: options.macOnlyEncrypted, at: tools.now)
    let dataKey = DataKey(random: &random)
    var encryptor = DocumentEncryptor(text, dataKey, metadata)
    try encryptor.run(values: { text.items[$0].value }, random: &random)
    try encryptor.refuseRespelledValues()
    guard encryptor.encryptedValueCount > 0 else {
      throw .nothingSelected(metadata.rule, file: file)
    }
    let groups = try convertingWrapProblems(file) { () throws(WrapProblem) in
      try tools.entries(
        dataKey, for: options.groups, threshold: options.threshold, random: &random)
    }
    metadata.setGroups(groups, threshold: options.threshold)
    return try encryptor.finish(metadata, at: tools.now, random: &random)
  }

  /// Parses a plaintext file, rejecting content that would not survive a round trip through SOPS.
  static func parsePlaintext(
    _ bytes: [UInt8], format: SOPSFormat, file: String
  ) throws(SOPSProblem) -> SOPSText {
    if format != .binary, bytes.allSatisfy({ [9, 10, 13, 32].contains($0) }) {
      throw .empty(file: file)
    }
    let text = try SOPSText.parseDocument(bytes, format: format, file: file)
    guard text.metadata == nil, !text.hasMetadataInLaterDocument else {
      throw .alreadyEncrypted(file: file)
    }
    guard text.unsupportedContent.isEmpty else { throw .obstacles(text.unsupportedContent) }
    return text
  }

  static func convertingWrapProblems<Result>(
    _ file: String, _ body: () throws(WrapProblem) -> Result
  ) throws(SOPSProblem) -> Result {
    do throws(WrapProblem) {
      return try body()
    } catch {
      throw .wrap(error, file: file)
    }
  }
}
