/// The SSH key operations needed to encrypt secrets.
package protocol SSHKeys: Sendable {
  /// Parses a private key without decrypting it.
  func read(_ text: SecretValue) throws(SSHKeyError) -> any ParsedSSHKey
  /// Encrypts with RSA-OAEP and SHA-256; returns nil if the public key is unsuitable.
  func seal(
    _ secret: UnsafeRawBufferPointer, toRSA publicBlob: [UInt8], label: [UInt8]
  ) -> [UInt8]?
}

/// A parsed private SSH key, which may be encrypted with a passphrase.
package protocol ParsedSSHKey: Sendable {
  /// The public key in SSH wire format; nil if it is available only after decryption.
  var publicBlob: [UInt8]? { get }
  var isLocked: Bool { get }
  /// Returns the decrypted key.
  ///
  /// Deriving a key from a passphrase is deliberately slow and takes a large fraction of a second.
  func key(passphrase: SecretValue?) throws(SSHKeyError) -> any SSHPrivateKey
}

/// A decrypted private SSH key.
package protocol SSHPrivateKey: Sendable {
  /// The public key in SSH wire format.
  var publicBlob: [UInt8] { get }
  /// Copies the seed of an ed25519 key into a 32-byte buffer; returns false for other key types.
  func copyEd25519Seed(to memory: UnsafeMutableRawBufferPointer) -> Bool
  /// Decrypts with RSA-OAEP and SHA-256, and returns the plaintext length; nil on failure or for other key types.
  func open(
    rsa sealed: [UInt8], label: [UInt8], into memory: UnsafeMutableRawBufferPointer
  ) -> Int?
}

/// An error in parsing or decrypting a private SSH key.
package enum SSHKeyError: Error, Hashable, Sendable {
  case malformed
  /// The key is encrypted, and the passphrase does not decrypt it.
  case wrongPassphrase
  /// The key is encrypted with an unsupported cipher.
  case cipher(String?)
  case unsupported(algorithm: String?)
  /// The RSA key is too short.
  case weak(bits: Int)
}
