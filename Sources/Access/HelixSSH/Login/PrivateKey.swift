private import CLibSSH2

/// A private key held by libcrypto, which wipes the key when it is freed.
// @unchecked: the key is immutable, and libcrypto supports concurrent reads.
final class PrivateKey: @unchecked Sendable {
  /// The public key in SSH wire format.
  let publicKey: HostKey
  private let handle: OpaquePointer

  /// The minimum RSA key size; smaller keys are too weak and are never offered.
  static let minimumRSABits = 2048

  /// Takes ownership of a libcrypto key; returns nil if SSH does not support its type.
  fileprivate init?(_ handle: OpaquePointer?) {
    guard let handle else { return nil }
    guard let publicKey = Self.publicKey(of: handle) else {
      EVP_PKEY_free(handle)
      return nil
    }
    self.handle = handle
    self.publicKey = publicKey
  }

  deinit { EVP_PKEY_free(handle) }

  /// Signs data, and returns the signature blob without the algorithm name.
  func sign(_ data: [UInt8], as algorithm: String) -> [UInt8]? {
    let digest = Self.digestName(for: algorithm)
    var count = Int(EVP_PKEY_get_size(handle))
    var signature = [UInt8](repeating: 0, count: count)
    guard helix_sign(handle, digest, data, data.count, &signature, &count) != 0 else { return nil }
    signature.removeLast(signature.count - count)
    return algorithm.hasPrefix("ecdsa-") ? Self.ecdsaSignature(signature) : signature
  }

  /// Copies the seed of an ed25519 key into a 32-byte buffer; returns false for other key types.
  func copyEd25519Seed(to memory: UnsafeMutableRawBufferPointer) -> Bool {
    var count = memory.count
    guard count == 32, EVP_PKEY_is_a(handle, "ED25519") != 0 else { return false }
    let bytes = memory.bindMemory(to: UInt8.self).baseAddress
    return EVP_PKEY_get_raw_private_key(handle, bytes, &count) == 1 && count == 32
  }

  /// Decrypts with RSA-OAEP and SHA-256; returns the plaintext length, or nil on failure or for a non-RSA key.
  func open(
    rsa sealed: [UInt8], label: [UInt8], into memory: UnsafeMutableRawBufferPointer
  ) -> Int? {
    let size = Int(EVP_PKEY_get_size(handle))
    guard EVP_PKEY_is_a(handle, "RSA") != 0, sealed.count == size else { return nil }
    // libcrypto requires a buffer for the largest possible plaintext.
    return SecretBuffer(capacity: size) { plain in
      var count = size
      let bytes = plain.bindMemory(to: UInt8.self).baseAddress
      let done = helix_oaep(handle, 0, label, label.count, sealed, sealed.count, bytes, &count)
      return done != 0 && count <= memory.count ? count : nil
    }.map { plain in
      plain.withBytes { memory.copyMemory(from: $0) }
      return plain.count
    }
  }

  /// Whether signing with this key is too slow for a shared event loop, because it takes milliseconds.
  var isSlowToSign: Bool { !["ssh-ed25519", "ecdsa-sha2-nistp256"].contains(publicKey.algorithm) }

  private static func digestName(for algorithm: String) -> String? {
    let name = algorithm.split(separator: "-cert-").first ?? ""
    switch name {
    case "ecdsa-sha2-nistp256", "rsa-sha2-256": return "SHA256"
    case "ecdsa-sha2-nistp384": return "SHA384"
    case "ecdsa-sha2-nistp521", "rsa-sha2-512": return "SHA512"
    default: return nil
    }
  }

  /// Converts an ECDSA signature from DER to SSH format.
  ///
  /// Both formats encode the signature's two integers in the same way.
  private static func ecdsaSignature(_ der: [UInt8]) -> [UInt8]? {
    var reader = WireReader(der)
    guard reader.readByte() == 0x30, let length = reader.readByte() else { return nil }
    // Only P-521 signatures need the two-byte length form.
    if length == 0x81 { _ = reader.readByte() }
    var ecdsaSignature: [UInt8] = []
    for _ in 0..<2 {
      guard reader.readByte() == 2, let count = reader.readByte(),
        let number = reader.readBytes(Int(count))
      else { return nil }
      ecdsaSignature.appendString(number)
    }
    return ecdsaSignature
  }
}

extension PrivateKey: CustomStringConvertible, CustomReflectable {
  var description: String { "‹private key of \(publicKey.fingerprint)›" }
  var customMirror: Mirror { Mirror(self, children: []) }
}

// MARK: - Parsing

extension PrivateKey {
  /// The result of parsing a PEM key.
  enum PEMParseResult {
    case key(PrivateKey)
    /// The passphrase is missing or wrong.
    case locked
    /// The key is encrypted with a cipher that libcrypto does not support.
    case unknownCipher
    /// The key is valid, but SSH does not support its type.
    case unsupported
    case broken
  }

  /// Parses a PEM key in PKCS#1, SEC1 or PKCS#8 format.
  static func readPEM(_ text: SecretBuffer, passphrase: [UInt8]?) -> PEMParseResult {
    var outcome = HELIX_PEM_BROKEN
    let handle = text.withBytes { text in
      (passphrase ?? []).withUnsafeBytes { bytes in
        var empty: UInt8 = 0
        return withUnsafePointer(to: &empty) { empty in
          helix_read_pem(
            text.baseAddress, text.count,
            passphrase == nil ? nil : bytes.baseAddress ?? UnsafeRawPointer(empty), bytes.count,
            &outcome)
        }
      }
    }
    switch outcome {
    case HELIX_PEM_READ: return PrivateKey(handle).map(PEMParseResult.key) ?? .unsupported
    case HELIX_PEM_LOCKED: return .locked
    case HELIX_PEM_UNKNOWN: return .unknownCipher
    default: return .broken
    }
  }

  /// Reads a key of the given type from an OpenSSH container.
  static func read(_ type: String, from reader: inout SecretReader) -> PrivateKey? {
    switch type {
    case "ssh-ed25519":
      guard reader.readByteString() != nil, let secret = reader.readByteString(), secret.count == 64
      else {
        return nil
      }
      // The field contains the seed followed by the public key.
      let seed = secret.bindMemory(to: UInt8.self).baseAddress
      return PrivateKey(EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nil, seed, 32))
    case "ssh-rsa":
      let parts = (0..<6).compactMap { _ in
        reader.readByteString().map { helix_number(bytes: $0.baseAddress, count: $0.count) }
      }
      return parts.count == 6 ? PrivateKey(helix_rsa_key(parts)) : nil
    default:
      guard let curve = curves.first(where: { type == "ecdsa-sha2-\($0.ssh)" }),
        reader.readUTF8String() == curve.ssh, let point = reader.readByteString(),
        let secret = reader.readByteString()
      else { return nil }
      return PrivateKey(
        helix_ec_key(
          curve.libcrypto, point.baseAddress, point.count, secret.baseAddress, secret.count))
    }
  }

  private static let curves: [(ssh: String, libcrypto: String)] = [
    ("nistp256", "prime256v1"), ("nistp384", "secp384r1"), ("nistp521", "secp521r1"),
  ]

  // MARK: Public keys

  private static func publicKey(of handle: OpaquePointer) -> HostKey? {
    if EVP_PKEY_is_a(handle, "ED25519") != 0 { return ed25519PublicKey(handle) }
    if EVP_PKEY_is_a(handle, "EC") != 0 { return ecdsaPublicKey(handle) }
    return EVP_PKEY_is_a(handle, "RSA") != 0 ? rsaPublicKey(handle) : nil
  }

  private static func ed25519PublicKey(_ handle: OpaquePointer) -> HostKey? {
    var count = 32
    var point = [UInt8](repeating: 0, count: count)
    guard EVP_PKEY_get_raw_public_key(handle, &point, &count) == 1 else { return nil }
    return HostKey(fields: ["ssh-ed25519".utf8.map { $0 }, point])
  }

  private static func ecdsaPublicKey(_ handle: OpaquePointer) -> HostKey? {
    var name = [CChar](repeating: 0, count: 64)
    var point = [UInt8](repeating: 0, count: 256)
    var count = 0
    guard EVP_PKEY_get_group_name(handle, &name, name.count, nil) == 1,
      EVP_PKEY_get_octet_string_param(handle, OSSL_PKEY_PARAM_PUB_KEY, &point, 256, &count) == 1
    else { return nil }
    let group = String(
      decoding: name.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    guard let curve = curves.first(where: { $0.libcrypto == group }) else { return nil }
    return HostKey(
      fields: [
        Array("ecdsa-sha2-\(curve.ssh)".utf8), Array(curve.ssh.utf8), Array(point[..<count]),
      ]
    )
  }

  private static func rsaPublicKey(_ handle: OpaquePointer) -> HostKey? {
    func number(_ name: String) -> [UInt8] {
      // An mpint needs a leading zero byte if its high bit is set.
      var bytes = [UInt8](repeating: 0, count: 2049)
      let count = bytes.withUnsafeMutableBytes {
        helix_key_number(
          handle, name, $0.bindMemory(to: UInt8.self).baseAddress?.advanced(by: 1), 2048)
      }
      return Array(bytes[(bytes[1] < 128 ? 1 : 0)...count])
    }
    let (modulus, exponent) = (number(OSSL_PKEY_PARAM_RSA_N), number(OSSL_PKEY_PARAM_RSA_E))
    guard modulus.count > 1 else { return nil }
    return HostKey(fields: [Array("ssh-rsa".utf8), exponent, modulus])
  }
}
