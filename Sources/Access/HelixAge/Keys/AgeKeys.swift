package import HelixModel

/// Parses age recipients and identities.
package struct AgeKeys: Sendable {
  let ssh: (any SSHKeys)?
  let passphrase: AgePassphrasePrompt?

  /// - Parameters:
  ///   - ssh: The SSH key implementation. If nil, SSH support is limited to ed25519 recipients.
  ///   - passphrase: The prompt for encrypted keys. If nil, encrypted keys are rejected.
  package init(ssh: (any SSHKeys)? = nil, passphrase: AgePassphrasePrompt? = nil) {
    (self.ssh, self.passphrase) = (ssh, passphrase)
  }

  /// Parses a recipient: `age1…`, `age1pq1…`, `ssh-ed25519 …` or `ssh-rsa …`.
  ///
  /// - Throws: an `AgeProblem`. The message never includes `text`, because `text` may be a private key.
  package func recipient(_ text: String) throws(AgeProblem) -> any AgeRecipient {
    let lowercasePrefix = text.prefix(80).lowercased()
    if lowercasePrefix.hasPrefix("age-") || lowercasePrefix.contains("private key") {
      throw .key(
        "expected a recipient (public key), but found an identity (private key), which"
          + " must stay secret")
    }
    if lowercasePrefix.hasPrefix("ssh-") || lowercasePrefix.hasPrefix("ecdsa-")
      || lowercasePrefix.hasPrefix("sk-")
    {
      return try sshRecipient(text)
    }
    guard lowercasePrefix.hasPrefix("age1") else {
      throw .key("the value is neither an age key nor an SSH key")
    }
    let decoded = try Bech32.decode(text)
    switch decoded.prefix {
    case X25519Recipient.prefix: return try X25519Recipient(decoded.bytes)
    case HybridRecipient.prefix: return try HybridRecipient(decoded.bytes)
    case let other where other.hasPrefix("age1"):
      throw .key("age plugins are not supported")
    default: throw .key("the value is not an age recipient")
    }
  }

  private func sshRecipient(_ text: String) throws(AgeProblem) -> any AgeRecipient {
    guard let key = SSHPublicKey(text) else { throw .key("the value is not an SSH public key") }
    switch key.algorithm {
    case SSHEd25519Recipient.stanzaType: return try SSHEd25519Recipient(key)
    case SSHRSARecipient.stanzaType:
      guard let ssh else { throw .key("RSA keys cannot be used here") }
      return try SSHRSARecipient(key, ssh)
    default: throw .key("only ed25519 and RSA SSH keys are supported")
    }
  }

  /// Parses one line of a key file: `AGE-SECRET-KEY-1…` or `AGE-SECRET-KEY-PQ-1…`.
  ///
  /// - Throws: an `AgeProblem`. The message never includes `text`.
  package func identity(_ text: String) throws(AgeProblem) -> any AgeIdentity {
    if text.hasPrefix("age1") || text.hasPrefix("ssh-") {
      throw .key("expected an identity (private key), but found a recipient (public key)")
    }
    guard text.uppercased().hasPrefix("AGE-") else {
      throw .key("the value is not an age identity")
    }
    var decoded = try Bech32.decode(text)
    let secret = AgeSecret.copyingAndWiping(&decoded.bytes)
    switch decoded.prefix {
    case X25519Identity.prefix: return try X25519Identity(secret)
    case HybridIdentity.prefix: return try HybridIdentity(secret)
    case let other where other.hasPrefix("AGE-PLUGIN-"):
      throw .key("age plugins are not supported")
    default: throw .key("the value is not an age identity")
    }
  }
}

/// A new identity and its recipient.
package struct AgeKeyPair: Sendable {
  /// The key types that can be generated.
  package enum KeyType: Sendable {
    case x25519
    /// A post-quantum hybrid key.
    case hybrid
  }

  /// The public key, `age1…`.
  package let recipient: String
  /// The private key, `AGE-SECRET-KEY-…`.
  package let identity: SecretValue

  /// Generates a random key pair; only tests may pass their own generator.
  package init(_ keyType: KeyType, using generator: inout some RandomNumberGenerator)
    throws(AgeProblem)
  {
    let secret = AgeSecret(count: 32) { memory in
      for index in memory.indices { memory[index] = generator.next() }
    }
    switch keyType {
    case .x25519:
      let generated = try X25519Identity(secret)
      (recipient, identity) = (generated.recipient.text, generated.text)
    case .hybrid:
      let generated = try HybridIdentity(secret)
      (recipient, identity) = (generated.recipient.text, generated.text)
    }
  }

  /// Returns a key file in `age-keygen` format; `created` is an RFC 3339 timestamp.
  package func keyFile(created: String) -> SecretValue {
    let head = "# created: \(created)\n# public key: \(recipient)\n"
    return SecretValue(Array(head.utf8) + identity.reveal() + [0x0a])
  }
}
