internal import HelixAge

/// Recovers a file's data key from its master keys and key groups.
///
/// To avoid needless passphrase prompts, keys are tried in this order across all groups: age identities that never
/// prompt, age identities that may prompt, and PGP keys.
struct DataKeyRecovery {
  private let keyring: Keyring
  private let groups: [[SOPSMetadata.Entry]]
  private let requiredGroupCount: Int
  private var outcomes: [[MasterKeyAttempt.Outcome?]]
  private var shares: [[UInt8]?]
  /// The number of groups whose share has been decrypted.
  private var decryptedGroupCount = 0

  /// Decrypts a file's data key.
  ///
  /// - Throws: a `DataKeyProblem` with the result for each master key.
  static func dataKey(
    of metadata: SOPSMetadata, with keyring: Keyring
  ) throws(DataKeyProblem) -> DataKey {
    var recovery = DataKeyRecovery(metadata, keyring)
    defer { recovery.wipe() }
    return try recovery.run()
  }

  private init(_ metadata: SOPSMetadata, _ keyring: Keyring) {
    self.keyring = keyring
    groups = metadata.groups
    requiredGroupCount = metadata.groups.count > 1 ? max(2, metadata.requiredGroupCount) : 1
    outcomes = metadata.groups.map { $0.map { _ in nil } }
    shares = metadata.groups.map { _ in nil }
  }

  private mutating func run() throws(DataKeyProblem) -> DataKey {
    let nonInteractive = keyring.identities.filter { !$0.mayPrompt }
    let localKeys = Set(nonInteractive.flatMap(\.recipients).map { MasterKey.age($0).canonical })
    tryMasterKeys(nonInteractive) { localKeys.contains($0.canonical) }
    tryMasterKeys(nonInteractive) { $0.kind == "age" }
    tryMasterKeys(keyring.identities.filter(\.mayPrompt)) { $0.kind == "age" }
    tryIdentitiesFetchedPerRecipient()
    tryMasterKeys { $0.kind == "pgp" }
    tryMasterKeys { _ in true }
    guard decryptedGroupCount >= requiredGroupCount, var key = combinedShares(),
      let dataKey = DataKey(wiping: &key)
    else {
      throw DataKeyProblem(
        attempts: attempts, requiredGroupCount: requiredGroupCount,
        decryptedGroupCount: decryptedGroupCount)
    }
    return dataKey
  }

  private mutating func tryIdentitiesFetchedPerRecipient() {
    guard let identities = keyring.identitiesOfRecipient else { return }
    for entry in groups.joined() where decryptedGroupCount < requiredGroupCount {
      guard case .age(let recipient) = entry.key else { continue }
      tryMasterKeys(identities(recipient)) { $0 == entry.key }
    }
  }

  /// Tries the candidate keys of each remaining group until enough groups are decrypted.
  private mutating func tryMasterKeys(
    _ identities: [any AgeIdentity] = [], _ isCandidate: (MasterKey) -> Bool
  ) {
    for group in groups.indices {
      for (index, entry) in groups[group].enumerated() where isCandidate(entry.key) {
        let previous = outcomes[group][index]
        let shouldTry = previous == nil || previous == .noIdentity && !identities.isEmpty
        guard decryptedGroupCount < requiredGroupCount, shares[group] == nil, shouldTry else {
          continue
        }
        let length = groups.count > 1 ? DataKey.length + 1 : DataKey.length
        let (share, outcome) = keyring.unwrap(
          entry, length: length, identities: identities)
        outcomes[group][index] = outcome
        shares[group] = share
        if share != nil { decryptedGroupCount += 1 }
      }
    }
  }

  private func combinedShares() -> [UInt8]? {
    let shares = shares.compactMap { $0 }
    return groups.count > 1 ? Shamir.combine(shares) : shares.first
  }

  private var attempts: [[MasterKeyAttempt]] {
    zip(groups, outcomes).map { group, outcomes in
      zip(group, outcomes).map { MasterKeyAttempt($0.key, $1 ?? .notNeeded) }
    }
  }

  private mutating func wipe() {
    for index in shares.indices { shares[index]?.wipe() }
  }
}

/// The error thrown when the available keys are not sufficient to decrypt the data key.
package struct DataKeyProblem: Error, Hashable, Sendable {
  /// The decryption attempts, by key group.
  package var attempts: [[MasterKeyAttempt]]
  /// The number of key groups required to recover the data key.
  package var requiredGroupCount: Int
  package var decryptedGroupCount: Int
}
