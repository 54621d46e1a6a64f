private import CLibSSH2
import HelixModel

/// A private key file that is parsed but not yet decrypted.
struct ParsedKeyFile: Sendable {
  /// The reason that a key cannot be decrypted or decoded.
  enum DecodingFailure: Error, Hashable {
    case wrongPassphrase
    case problem(KeyFileProblem)
  }

  private enum Format: Sendable {
    case openSSH(OpenSSHKeyContainer)
    case pem
  }

  let path: String
  /// The public key, which the OpenSSH format stores unencrypted.
  let publicKey: HostKey?
  let isLocked: Bool
  /// The PEM text, or the Base64-decoded body of the OpenSSH format.
  private let content: SecretBuffer
  private let format: Format

  /// - Throws: a `KeyFileProblem` if the text is not a private key.
  init(_ text: SecretBuffer, path: String) throws(KeyFileProblem) {
    self.path = path
    let body = text.withBytes { text in Self.decodePEMBody(of: text) }
    switch body {
    case .openSSH(let bytes):
      guard let container = bytes.withBytes({ OpenSSHKeyContainer($0) }) else {
        throw .malformed(path: path)
      }
      (content, format) = (bytes, .openSSH(container))
      (publicKey, isLocked) = (container.publicKey, container.cipher != "none")
    case .pem(let isLocked):
      (content, format, self.isLocked) = (text, .pem, isLocked)
      publicKey = nil
    case nil: throw .malformed(path: path)
    }
  }

  /// Returns the private key; decryption is intentionally slow and can take most of a second.
  func key(passphrase: SecretValue?) throws(DecodingFailure) -> PrivateKey {
    let key: PrivateKey
    switch format {
    case .openSSH(let container): key = try decodePrivateKey(container, passphrase)
    case .pem: key = try decodePEMKey(passphrase)
    }
    if let bits = key.publicKey.rsaBits, bits < PrivateKey.minimumRSABits {
      throw .problem(.weak(path: path, bits: bits))
    }
    return key
  }

  private func decodePEMKey(_ passphrase: SecretValue?) throws(DecodingFailure) -> PrivateKey {
    switch PrivateKey.readPEM(content, passphrase: passphrase?.reveal()) {
    case .key(let key): return key
    case .locked: throw .wrongPassphrase
    case .unknownCipher: throw .problem(.cipher(path: path, name: nil))
    case .unsupported: throw .problem(.unsupported(path: path, algorithm: nil))
    case .broken: throw .problem(.malformed(path: path))
    }
  }

  private func decodePrivateKey(
    _ container: OpenSSHKeyContainer, _ passphrase: SecretValue?
  ) throws(DecodingFailure) -> PrivateKey {
    let algorithm = container.publicKey.algorithm
    guard SigningKey.plainKeyTypes.contains(algorithm) else {
      throw .problem(.unsupported(path: path, algorithm: algorithm))
    }
    guard let cipher = Cipher(container.cipher), container.hasSupportedKDF else {
      throw .problem(.cipher(path: path, name: container.cipher))
    }
    let plain = content.withBytes {
      container.decrypt($0, with: cipher, passphrase: passphrase?.reveal() ?? [])
    }
    guard let plain else { throw .wrongPassphrase }
    let key = plain.withBytes { bytes -> Result<PrivateKey?, DecodingFailure> in
      var reader = SecretReader(bytes)
      guard let check = reader.readUInt32(), check == reader.readUInt32() else {
        return .failure(.wrongPassphrase)
      }
      return .success(reader.readUTF8String().flatMap { PrivateKey.read($0, from: &reader) })
    }
    guard let key = try key.get(), key.publicKey == container.publicKey else {
      throw .problem(.malformed(path: path))
    }
    return key
  }
}

// MARK: - File formats

extension ParsedKeyFile {
  private enum PEMBody {
    case openSSH(SecretBuffer)
    case pem(isLocked: Bool)
  }

  private static func decodePEMBody(of text: UnsafeRawBufferPointer) -> PEMBody? {
    let lines = text.split { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }
    let begin = Array("-----BEGIN ".utf8)
    guard let start = lines.firstIndex(where: { $0.starts(with: begin) }) else { return nil }
    let title = String(decoding: lines[start], as: UTF8.self)
    guard title.hasSuffix("PRIVATE KEY-----") else { return nil }
    guard title == "-----BEGIN OPENSSH PRIVATE KEY-----" else {
      let isLocked = lines[start...].prefix(2).contains {
        String(decoding: $0.prefix(80), as: UTF8.self).contains("ENCRYPTED")
      }
      return .pem(isLocked: isLocked)
    }
    let encoded = lines[(start + 1)...].prefix { !$0.starts(with: begin.prefix(5)) }
    let capacity = encoded.reduce(0) { $0 + $1.count }
    let joined = SecretBuffer(capacity: capacity) { memory in
      memory.copyBytes(from: encoded.joined())
      return capacity
    }
    let bytes = joined.flatMap { letters in
      SecretBuffer(capacity: capacity) { memory in
        letters.withBytes { Base64.decode($0, into: memory) }
      }
    }
    return bytes.map(PEMBody.openSSH)
  }

  /// A cipher for OpenSSH key files, with its key, IV and tag sizes.
  private struct Cipher {
    let name: String
    let keyLength: Int
    let ivLength: Int
    let tagLength: Int

    init?(_ name: String) {
      let parts = name.split(whereSeparator: { "-@".contains($0) })
      switch name {
      case "none": (self.name, keyLength, ivLength, tagLength) = ("", 0, 0, 0)
      case "3des-cbc": (self.name, keyLength, ivLength, tagLength) = ("DES-EDE3-CBC", 24, 8, 0)
      case "aes128-gcm@openssh.com", "aes256-gcm@openssh.com", "aes128-ctr", "aes192-ctr",
        "aes256-ctr", "aes128-cbc", "aes192-cbc", "aes256-cbc":
        let bits = parts[0].dropFirst(3)
        let isGCM = parts[1] == "gcm"
        self.name = "AES-\(bits)-\(parts[1].uppercased())"
        (keyLength, ivLength, tagLength) = ((Int(bits) ?? 0) / 8, isGCM ? 12 : 16, isGCM ? 16 : 0)
      default: return nil
      }
    }
  }

  /// The openssh-key-v1 container, whose header is never encrypted.
  private struct OpenSSHKeyContainer: Sendable {
    let cipher: String
    let publicKey: HostKey
    private let kdf: String
    private let salt: [UInt8]
    private let rounds: Int
    private let privateSectionRange: Range<Int>

    init?(_ bytes: UnsafeRawBufferPointer) {
      var reader = SecretReader(bytes)
      guard let magic = reader.readBytes(15), magic.elementsEqual("openssh-key-v1\0".utf8),
        let cipher = reader.readUTF8String(), let kdf = reader.readUTF8String(),
        let options = reader.readByteString(),
        reader.readUInt32() == 1, let blob = reader.readByteString(),
        let count = reader.readUInt32(),
        count <= reader.remaining.count
      else { return nil }
      var option = SecretReader(options)
      salt = option.readByteString().map { Array($0) } ?? []
      rounds = option.readUInt32() ?? 0
      (self.cipher, self.kdf, publicKey) = (cipher, kdf, HostKey(blob: Array(blob)))
      let start = bytes.count - reader.remaining.count
      privateSectionRange = start..<start + count
    }

    var hasSupportedKDF: Bool { kdf == "none" || kdf == "bcrypt" && rounds > 0 && !salt.isEmpty }

    /// Decrypts the private section; returns nil if the cipher detects a wrong passphrase.
    func decrypt(
      _ bytes: UnsafeRawBufferPointer, with cipher: Cipher, passphrase: [UInt8]
    ) -> SecretBuffer? {
      let locked = UnsafeRawBufferPointer(rebasing: bytes[privateSectionRange])
      guard cipher.keyLength > 0 else {
        return SecretBuffer(capacity: locked.count) { memory in
          memory.copyMemory(from: locked)
          return locked.count
        }
      }
      let tag = bytes[privateSectionRange.upperBound...].prefix(cipher.tagLength)
      guard tag.count == cipher.tagLength,
        let key = SecretBuffer(
          capacity: cipher.keyLength + cipher.ivLength,
          { memory in
            Bcrypt.derive(memory, from: passphrase, salt: salt, rounds: rounds)
            return memory.count
          })
      else { return nil }
      return key.withBytes { key in
        decryptPrivateSection(locked, cipher, key, tag: UnsafeRawBufferPointer(rebasing: tag))
      }
    }

    private func decryptPrivateSection(
      _ locked: UnsafeRawBufferPointer, _ cipher: Cipher, _ key: UnsafeRawBufferPointer,
      tag: UnsafeRawBufferPointer
    ) -> SecretBuffer? {
      func pointer(_ bytes: UnsafeRawBufferPointer) -> UnsafePointer<UInt8>? {
        bytes.bindMemory(to: UInt8.self).baseAddress
      }
      return SecretBuffer(capacity: locked.count) { plain in
        let start = pointer(key)
        let done = helix_decrypt(
          cipher.name, start, start?.advanced(by: cipher.keyLength),
          cipher.tagLength > 0 ? pointer(tag) : nil, Int32(cipher.tagLength), pointer(locked),
          Int32(locked.count), plain.bindMemory(to: UInt8.self).baseAddress)
        return done != 0 ? locked.count : nil
      }
    }
  }
}
