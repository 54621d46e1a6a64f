import HelixAge
import HelixModel
import Testing

@testable import HelixSOPS

/// A deterministic, test-only age key derived from a seed.
struct TestKey {
  let recipient: String
  let secret: String
  let identity: any AgeIdentity

  init(seed: UInt64, _ sort: AgeKeyPair.KeyType = .x25519) throws {
    var random = SplitMixGenerator(seed: seed)
    let pair = try AgeKeyPair(sort, using: &random)
    recipient = pair.recipient
    secret = String(decoding: pair.identity.reveal(), as: UTF8.self)
    identity = try AgeKeys().identity(secret)
  }

  var keyring: Keyring { Keyring(identities: [identity]) }
  var group: KeyGroup { KeyGroup([.age(recipient)]) }

  func open(_ bytes: [UInt8], _ format: SOPSFormat) throws -> SOPSDocument {
    try SOPSDocument.open(
      try EncryptedDocument(bytes, format: format, file: "test"), with: keyring)
  }

  /// Encrypts text with this key as the only recipient.
  func encrypt(
    _ text: String, _ format: SOPSFormat, rule: SelectionRule? = nil,
    macOnlyEncrypted: Bool = false,
    seed: UInt64 = 1
  ) throws -> [UInt8] {
    var random = SplitMixGenerator(seed: seed)
    return try SOPSDocument.encrypt(
      Array(text.utf8), format: format, file: "test",
      options: EncryptionOptions(
        groups: [group], rule: rule, macOnlyEncrypted: macOnlyEncrypted),
      tools: .test, random: &random)
  }
}

extension EncryptionTools {
  /// Uses an arbitrary fixed time and no PGP.
  static let test = EncryptionTools(now: Timestamp(secondsSince1970: 1_700_000_000))
}

extension SelectionRule {
  static func encryptedSuffix(_ text: String) -> Self { Self(.encryptedSuffix, text) }
  static func encryptedRegex(_ text: String) -> Self { Self(.encryptedRegex, text) }
  static func unencryptedRegex(_ text: String) -> Self { Self(.unencryptedRegex, text) }
  static func encryptedCommentRegex(_ text: String) -> Self { Self(.encryptedCommentRegex, text) }
  static func unencryptedCommentRegex(_ text: String) -> Self {
    Self(.unencryptedCommentRegex, text)
  }
}
