package import HelixAge

/// An error from wrapping a data key for a master key.
package enum WrapProblem: Hashable, Sendable, Error {
  case age(MasterKey, AgeProblem)
  case pgp(MasterKey, PGPProblem)
  /// No PGP program is available.
  case noProgram(MasterKey)
  /// The key is in a cloud KMS or Vault, which are not supported.
  case remote(MasterKey)
  case noKeys
  /// The Shamir threshold is less than two, or greater than the number of groups.
  case threshold(Int, groups: Int)
}

extension EncryptionTools {
  /// Wraps a data key for every master key and returns the metadata entries by group.
  func entries(
    _ dataKey: DataKey, for groups: [KeyGroup], threshold: Int?,
    random: inout some RandomNumberGenerator
  ) throws(WrapProblem) -> [[SOPSMetadata.Entry]] {
    guard !groups.isEmpty, groups.allSatisfy({ !$0.keys.isEmpty }) else { throw .noKeys }
    var parts: [[UInt8]]
    if groups.count == 1 {
      parts = [dataKey.withBytes { $0 }]
    } else {
      let needed = threshold ?? groups.count
      let shares = dataKey.withBytes {
        Shamir.split($0, into: groups.count, threshold: needed, random: &random)
      }
      guard let shares else { throw .threshold(needed, groups: groups.count) }
      parts = shares
    }
    defer { for index in parts.indices { parts[index].wipe() } }
    var entries: [[SOPSMetadata.Entry]] = []
    for (group, part) in zip(groups, parts) {
      entries.append(
        try group.uniqueKeys.map { key throws(WrapProblem) in try entry(part, for: key) })
    }
    return entries
  }

  /// Wraps a data key or Shamir share for one master key.
  func entry(
    _ part: [UInt8], for key: MasterKey
  ) throws(WrapProblem) -> SOPSMetadata.Entry {
    switch key {
    case .age(let text):
      do throws(AgeProblem) {
        let recipient = try age.recipient(text)
        let file = try AgeFile.encrypt(part, to: [recipient], armored: true)
        return .age(text, wrapped: String(decoding: file, as: UTF8.self))
      } catch {
        throw .age(key, error)
      }
    case .pgp(let fingerprint):
      guard let pgp else { throw .noProgram(key) }
      do throws(PGPProblem) {
        return .pgp(fingerprint, wrapped: try pgp.encrypt(part, for: fingerprint), at: now)
      } catch {
        throw .pgp(key, error)
      }
    case .remote: throw .remote(key)
    }
  }
}

extension KeyGroup {
  /// The group's keys without duplicates.
  var uniqueKeys: [MasterKey] {
    var seen: Set<MasterKey> = []
    return keys.filter { seen.insert($0.canonical).inserted }
  }

  var canonicalKeys: Set<MasterKey> { Set(keys.map(\.canonical)) }
}
