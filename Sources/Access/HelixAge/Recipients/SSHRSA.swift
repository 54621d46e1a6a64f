import HelixModel

/// An SSH RSA public key.
struct SSHRSARecipient: AgeRecipient {
  static let stanzaType = "ssh-rsa"
  static let label = Array("age-encryption.org/v1/ssh-rsa".utf8)
  /// The minimum key size; shorter RSA keys are insecure.
  private static let minBits = 2048

  let publicKey: SSHPublicKey
  private let keys: any SSHKeys

  init(_ publicKey: SSHPublicKey, _ keys: any SSHKeys) throws(AgeProblem) {
    guard let bits = publicKey.rsaBits else { throw .key("the value is not a valid RSA key") }
    guard bits >= Self.minBits else { throw .key("an RSA key of \(bits) bits is too weak") }
    (self.publicKey, self.keys) = (publicKey, keys)
  }

  var text: String { publicKey.text }
  var labels: Set<String> { [] }

  func wrap(_ fileKey: AgeFileKey) throws(AgeProblem) -> AgeStanza {
    let body = fileKey.secret.withBytes { bytes in
      keys.seal(bytes, toRSA: publicKey.blob, label: Self.label)
    }
    guard let body else { throw .key("the value is not a valid RSA key") }
    return AgeStanza(type: Self.stanzaType, arguments: [publicKey.tag], body: body)
  }
}

/// An SSH RSA private key.
struct SSHRSAIdentity: AgeIdentity {
  let publicKey: SSHPublicKey
  private let key: any SSHPrivateKey

  /// Returns nil if `key` is not an RSA key.
  init?(_ key: any SSHPrivateKey) {
    guard let publicKey = SSHPublicKey(blob: key.publicBlob), publicKey.rsaBits != nil else {
      return nil
    }
    (self.publicKey, self.key) = (publicKey, key)
  }

  var recipients: [String] { [publicKey.text] }
  var description: String { "‹identity of an RSA key›" }

  func unwrap(_ stanzas: [AgeStanza]) throws(AgeProblem) -> AgeFileKey? {
    try stanzas.firstKey(of: SSHRSARecipient.stanzaType, unwrap)
  }

  private func unwrap(_ stanza: AgeStanza) throws(AgeProblem) -> AgeFileKey? {
    guard stanza.arguments.count == 1 else { throw .header("an ssh-rsa recipient is malformed") }
    guard stanza.arguments[0] == publicKey.tag else { return nil }
    var count: Int?
    let secret = AgeSecret(count: AgeFileKey.size) {
      count = key.open(rsa: stanza.body, label: SSHRSARecipient.label, into: $0)
    }
    return count == AgeFileKey.size ? AgeFileKey(secret: secret) : nil
  }
}
