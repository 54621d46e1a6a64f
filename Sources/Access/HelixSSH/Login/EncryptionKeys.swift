private import CLibSSH2
package import HelixModel

/// Encryption with SSH keys, implemented with libcrypto.
package struct EncryptionKeys: SSHKeys {
  /// The maximum size of a public key; larger keys could keep libcrypto busy for minutes.
  private static let maxBlobSize = 4096

  package init() {}

  package func read(_ text: SecretValue) throws(SSHKeyError) -> any ParsedSSHKey {
    let bytes = text.reveal()
    let memory = SecretBuffer(capacity: bytes.count) { memory in
      memory.copyBytes(from: bytes)
      return bytes.count
    }
    guard let memory else { throw .malformed }
    do {
      return ParsedEncryptionKey(text: try ParsedKeyFile(memory, path: ""))
    } catch {
      throw error.keyError
    }
  }

  package func seal(
    _ secret: UnsafeRawBufferPointer, toRSA publicBlob: [UInt8], label: [UInt8]
  ) -> [UInt8]? {
    var reader = WireReader(publicBlob)
    guard publicBlob.count <= Self.maxBlobSize, reader.readUTF8String() == "ssh-rsa",
      let exponent = reader.readByteString(), let modulus = reader.readByteString(),
      let key = helix_rsa_public_key(
        Array(modulus), modulus.count, Array(exponent), exponent.count)
    else { return nil }
    defer { EVP_PKEY_free(key) }
    var sealed = [UInt8](repeating: 0, count: Int(EVP_PKEY_get_size(key)))
    var count = sealed.count
    let done = helix_oaep(
      key, 1, label, label.count, secret.baseAddress, secret.count, &sealed, &count)
    return done != 0 ? Array(sealed[..<count]) : nil
  }
}

private struct ParsedEncryptionKey: ParsedSSHKey {
  let text: ParsedKeyFile

  var publicBlob: [UInt8]? { text.publicKey?.blob }
  var isLocked: Bool { text.isLocked }

  func key(passphrase: SecretValue?) throws(SSHKeyError) -> any SSHPrivateKey {
    do throws(ParsedKeyFile.DecodingFailure) {
      return try text.key(passphrase: passphrase)
    } catch .problem(let problem) {
      throw problem.keyError
    } catch {
      throw .wrongPassphrase
    }
  }
}

extension PrivateKey: SSHPrivateKey {
  var publicBlob: [UInt8] { publicKey.blob }
}

extension KeyFileProblem {
  fileprivate var keyError: SSHKeyError {
    switch self {
    case .encrypted, .wrongPassphrase: .wrongPassphrase
    case .cipher(_, let name): .cipher(name)
    case .weak(_, let bits): .weak(bits: bits)
    case .unsupported(_, let algorithm): .unsupported(algorithm: algorithm)
    case .missing, .unreadable, .tooOpen, .malformed: .malformed
    }
  }
}
