/// The difference between a file's current and new master keys.
package struct KeyChange: Hashable, Sendable {
  package var added: [MasterKey]
  package var removed: [MasterKey]
  /// Whether the key groups or the threshold changed.
  ///
  /// This can be true even if no key was added or removed.
  package var isRegrouped: Bool

  package var isEmpty: Bool { added.isEmpty && removed.isEmpty && !isRegrouped }
}

/// The result of re-encrypting a file with a new data key.
package struct DataKeyRotation: Sendable {
  package var bytes: [UInt8]
  package var change: KeyChange
  /// The locations of the encrypted values.
  ///
  /// Anyone who had the old data key may still know these values.
  package var secretLocations: [ValueLocation]
}

extension EncryptedDocument {
  /// Compares the file's keys with `groups`, without decrypting the file.
  package func keyChange(to groups: [KeyGroup], threshold: Int? = nil) -> KeyChange {
    let former = recipients
    let formerKeys = Set(former.flatMap(\.keys).map(\.canonical))
    let newKeys = Set(groups.flatMap(\.keys).map(\.canonical))
    let isRegrouped =
      former.map(\.canonicalKeys) != groups.map(\.canonicalKeys)
      && (former.count > 1 || groups.count > 1)
      || groups.count > 1 && (threshold ?? groups.count) != metadata.requiredGroupCount
    return KeyChange(
      added: KeyGroup(groups.flatMap(\.keys)).uniqueKeys.filter {
        !formerKeys.contains($0.canonical)
      },
      removed: KeyGroup(former.flatMap(\.keys)).uniqueKeys.filter {
        !newKeys.contains($0.canonical)
      },
      isRegrouped: isRegrouped)
  }
}

extension SOPSDocument {
  /// Returns the file with its data key wrapped for `groups`, or nil if the keys are unchanged.
  ///
  /// A removed recipient can still decrypt the values until the data key is rotated.
  ///
  /// - Throws: a `SOPSProblem` if the data key cannot be wrapped for a newly added master key.
  package func updatingKeys(
    to groups: [KeyGroup], threshold: Int? = nil, tools: EncryptionTools,
    random: inout some RandomNumberGenerator
  ) throws(SOPSProblem) -> [UInt8]? {
    guard !encrypted.keyChange(to: groups, threshold: threshold).isEmpty else { return nil }
    var metadata = encrypted.metadata
    let entries = try Self.convertingWrapProblems(file) { () throws(WrapProblem) in
      guard groups.count == 1, metadata.groups.count == 1 else {
        // Regenerate all Shamir shares, because new shares cannot be combined with existing shares.
        return try tools.entries(
          dataKey, for: groups, threshold: threshold, random: &random)
      }
      return [try updatedEntries(metadata.groups[0], to: groups[0], tools)]
    }
    metadata.setGroups(entries, threshold: threshold)
    let bytes = try encrypted.text.rewritten([:], metadata: .fields(metadata.fields))
    try Self.verifyRoundTrip(
      bytes, format: encrypted.text.format, file: file, dataKey: dataKey,
      values: leaves.map(\.value))
    return bytes
  }

  /// Returns the entries for `group`, reusing the existing entries of unchanged keys.
  private func updatedEntries(
    _ former: [SOPSMetadata.Entry], to group: KeyGroup, _ tools: EncryptionTools
  ) throws(WrapProblem) -> [SOPSMetadata.Entry] {
    guard !group.keys.isEmpty else { throw .noKeys }
    return try group.uniqueKeys.map { key throws(WrapProblem) in
      if let entry = former.first(where: { $0.key.canonical == key.canonical }) { return entry }
      return try dataKey.withBytes { part throws(WrapProblem) in
        try tools.entry(part, for: key)
      }
    }
  }

  /// Re-encrypts the file with a new data key, optionally for different master keys.
  ///
  /// - Parameters:
  ///   - groups: The new key groups; nil keeps the current groups.
  ///   - threshold: The number of key groups required; nil means all.
  ///   - tools: The key backends and the current time.
  ///   - random: The source of keys and initialization vectors.
  /// - Returns: The new file, and the locations of the values exposed to previous recipients.
  /// - Throws: a `SOPSProblem` if the data key cannot be wrapped for a master key.
  package func rotated(
    to groups: [KeyGroup]? = nil, threshold: Int? = nil, tools: EncryptionTools,
    random: inout some RandomNumberGenerator
  ) throws(SOPSProblem) -> DataKeyRotation {
    var metadata = encrypted.metadata
    let target = groups ?? encrypted.recipients
    let threshold = groups == nil ? metadata.threshold : threshold
    let change = encrypted.keyChange(to: target, threshold: threshold)
    let newKey = DataKey(random: &random)
    let entries = try Self.convertingWrapProblems(file) { () throws(WrapProblem) in
      try tools.entries(newKey, for: target, threshold: threshold, random: &random)
    }
    metadata.setGroups(entries, threshold: threshold)
    var encryptor = DocumentEncryptor(encrypted.text, newKey, metadata)
    try encryptor.run(values: { leaves[$0].value }, random: &random)
    let bytes = try encryptor.finish(metadata, at: tools.now, random: &random)
    return DataKeyRotation(bytes: bytes, change: change, secretLocations: secretLocations)
  }
}
