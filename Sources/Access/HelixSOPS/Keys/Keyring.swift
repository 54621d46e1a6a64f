package import HelixAge

/// The identities available on this machine for decrypting files.
package struct Keyring: Sendable {
  package var identities: [any AgeIdentity]
  /// The `gpg` program, or nil if PGP keys are not used.
  package var pgp: GPGProgram?
  /// Fetches the identities for a recipient; called only if `identities` cannot decrypt a file.
  package var identitiesOfRecipient: (@Sendable (_ recipient: String) -> [any AgeIdentity])?

  package init(
    identities: [any AgeIdentity] = [], pgp: GPGProgram? = nil,
    identitiesOfRecipient: (@Sendable (_ recipient: String) -> [any AgeIdentity])? = nil
  ) {
    self.identities = identities
    self.pgp = pgp
    self.identitiesOfRecipient = identitiesOfRecipient
  }
}

/// The result of decrypting a file with one of its master keys.
package struct MasterKeyAttempt: Hashable, Sendable {
  package enum Outcome: Hashable, Sendable {
    case opened
    /// The key was not tried because other keys were sufficient.
    case notNeeded
    /// No available age identity matches the key.
    case noIdentity
    case age(AgeProblem)
    case noProgram
    case pgp(PGPProblem)
    /// The key is in a cloud KMS or Vault, which are not supported.
    case remote
    /// The entry holds no wrapped key.
    case empty
    /// The decrypted value is not a valid data key.
    case noDataKey
  }

  package var key: MasterKey
  package var outcome: Outcome

  package init(_ key: MasterKey, _ outcome: Outcome) {
    self.key = key
    self.outcome = outcome
  }
}

extension Keyring {
  /// Decrypts the data key or share in an entry; the caller must wipe the result.
  func unwrap(
    _ entry: SOPSMetadata.Entry, length: Int, identities: [any AgeIdentity]
  ) -> (part: [UInt8]?, outcome: MasterKeyAttempt.Outcome) {
    guard let wrapped = entry.wrappedKey, !wrapped.isEmpty else { return (nil, .empty) }
    var part: [UInt8]
    switch entry.key {
    case .age:
      do throws(AgeProblem) {
        part = try AgeFile.decrypt(Array(wrapped.utf8), with: identities, form: .armored)
      } catch {
        return (nil, error == .noMatch ? .noIdentity : .age(error))
      }
    case .pgp:
      guard let pgp else { return (nil, .noProgram) }
      do throws(PGPProblem) {
        part = try pgp.decrypt(wrapped)
      } catch {
        return (nil, .pgp(error))
      }
    case .remote: return (nil, .remote)
    }
    guard part.count == length else {
      part.wipe()
      return (nil, .noDataKey)
    }
    return (part, .opened)
  }
}
