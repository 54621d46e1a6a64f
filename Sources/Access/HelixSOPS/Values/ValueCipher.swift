private import Crypto

/// An error from decrypting a single value.
package enum ValueProblem: Error, Hashable, Sendable {
  /// A plaintext string was found instead of a ciphertext.
  case notEncrypted
  /// A number or Boolean was found instead of a ciphertext.
  case notText(type: String)
  /// The ciphertext was modified, or was created with another key or for another path.
  case notAuthentic
  /// The ciphertext declares an unsupported type.
  case unknownType(String)
  /// The plaintext is invalid for the declared type.
  case wrongContent(type: String)
}

/// Encrypts and decrypts single values of one file.
struct ValueCipher {
  static let ivLength = 32
  private static let tagLength = 16
  /// The minimum IV length that swift-crypto accepts; all known implementations use 32 or 12 bytes.
  private static let minIVLength = 12

  let key: DataKey

  /// Returns the additional data that binds a value to its path: each key followed by a colon.
  static func additionalData(_ keys: [String]) -> [UInt8] {
    Array((keys.joined(separator: ":") + ":").utf8)
  }

  /// Encrypts a value; returns nil for null and empty text, which are not encrypted.
  func seal(
    _ value: SOPSValue, at place: [UInt8], random: inout some RandomNumberGenerator
  ) -> String? {
    guard let plain = value.canonicalBytes, !plain.isEmpty, let type = value.typeName else {
      return nil
    }
    let iv = random.bytes(Self.ivLength)
    guard let nonce = try? AES.GCM.Nonce(data: iv),
      let box = try? AES.GCM.seal(plain, using: key.key, nonce: nonce, authenticating: place)
    else { return nil }
    return CipherText(
      data: Array(box.ciphertext), iv: iv, tag: Array(box.tag), type: type
    ).text
  }

  func open(_ text: [UInt8], at place: [UInt8]) throws(ValueProblem) -> SOPSValue {
    guard !text.isEmpty else { return .text([]) }
    guard let cipher = CipherText(text) else { throw .notEncrypted }
    return try Self.parseValue(try open(cipher, at: place), type: cipher.type)
  }

  private func open(_ cipher: CipherText, at place: [UInt8]) throws(ValueProblem) -> [UInt8] {
    guard cipher.tag.count == Self.tagLength, cipher.iv.count >= Self.minIVLength,
      let nonce = try? AES.GCM.Nonce(data: cipher.iv),
      let box = try? AES.GCM.SealedBox(nonce: nonce, ciphertext: cipher.data, tag: cipher.tag),
      let plain = try? AES.GCM.open(box, using: key.key, authenticating: place)
    else { throw .notAuthentic }
    return Array(plain)
  }

  private static func parseValue(
    _ bytes: [UInt8], type: String
  ) throws(ValueProblem) -> SOPSValue {
    // Decode the bytes as UTF-8 to parse numbers, Booleans and times. Values of other types may hold arbitrary bytes.
    let text = String(decoding: bytes, as: UTF8.self)
    let value: SOPSValue?
    switch type {
    case "str", "bytes": value = .text(bytes)
    case "comment": value = .comment(bytes)
    case "int": value = Int64(text).map { .integer($0) }
    case "float": value = parseFloat(text).map { .number($0) }
    case "bool": value = parseBoolean(text).map { .boolean($0) }
    case "time": value = Timestamp(text).map { .time($0.rfc3339Nano) }
    default: throw .unknownType(type)
    }
    guard let value else { throw .wrongContent(type: type) }
    return value
  }

  private static func parseFloat(_ text: String) -> Double? {
    guard let number = Double(text) else { return nil }
    // Reject overflow, but accept an explicit infinity.
    if number.isInfinite, !text.lowercased().contains("inf") { return nil }
    return number
  }

  private static func parseBoolean(_ text: String) -> Bool? {
    switch text {
    case "1", "t", "T", "true", "TRUE", "True": true
    case "0", "f", "F", "false", "FALSE", "False": false
    default: nil
    }
  }
}

/// The digest of all values in a file, in SOPS traversal order.
struct DocumentMAC {
  /// The SHA-256 of "sops", which is hashed first if `mac_only_encrypted` is set.
  ///
  /// The seed ensures that changing the setting always changes the digest.
  private static let seed = Array(SHA256.hash(data: Array("sops".utf8)))

  private var hash = SHA512()
  let coversOnlyEncrypted: Bool

  init(coversOnlyEncrypted: Bool) {
    self.coversOnlyEncrypted = coversOnlyEncrypted
    if coversOnlyEncrypted { hash.update(data: Self.seed) }
  }

  /// Adds a value to the digest, skipping comments and nulls.
  mutating func add(_ value: SOPSValue, isEncrypted: Bool) {
    guard isEncrypted || !coversOnlyEncrypted, !value.isComment else { return }
    if let bytes = value.canonicalBytes { hash.update(data: bytes) }
  }

  /// The digest as upper-case hexadecimal digits.
  var text: String {
    let digits = Array("0123456789ABCDEF".utf8)
    let text = hash.finalize().flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }
    return String(decoding: text, as: UTF8.self)
  }
}
