package import HelixModel

/// Reads recipients and identities as people and files write them.
package struct AgeKeys: Sendable {
  let ssh: (any SSHKeys)?
  let passphrase: AgePassphrase?

  /// - Parameters:
  ///   - ssh: what keys of SSH need; without it only ed25519 recipients are known
  ///   - passphrase: asks for the passphrases of locked keys; without it they are refused
  package init(ssh: (any SSHKeys)? = nil, passphrase: AgePassphrase? = nil) {
    (self.ssh, self.passphrase) = (ssh, passphrase)
  }

  /// The recipient that a text names: `age1…`, `age1pq1…`, `ssh-ed25519 …` or `ssh-rsa …`.
  ///
  /// - Throws: an `AgeProblem` that says what is wrong and does not quote the text, which may have
  ///   been meant to stay secret.
  package func recipient(_ text: String) throws(AgeProblem) -> any AgeRecipient {
    let low = text.prefix(80).lowercased()
    if low.hasPrefix("age-") || low.contains("private key") {
      throw .key(
        "expected a recipient (public key), but found an identity (private key), which"
          + " must stay secret")
    }
    if low.hasPrefix("ssh-") || low.hasPrefix("ecdsa-") || low.hasPrefix("sk-") {
      return try sshRecipient(text)
    }
    guard low.hasPrefix("age1") else {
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

  /// The identity in one line of a key file: `AGE-SECRET-KEY-1…` or `AGE-SECRET-KEY-PQ-1…`.
  ///
  /// - Throws: an `AgeProblem` that says what is wrong and quotes nothing.
  package func identity(_ text: String) throws(AgeProblem) -> any AgeIdentity {
    if text.hasPrefix("age1") || text.hasPrefix("ssh-") {
      throw .key("expected an identity (private key), but found a recipient (public key)")
    }
    guard text.uppercased().hasPrefix("AGE-") else {
      throw .key("the value is not an age identity")
    }
    var decoded = try Bech32.decode(text)
    let secret = AgeSecret.taking(&decoded.bytes)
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
  /// Sorts of keys that can be made.
  package enum Sort: Sendable {
    case x25519
    /// Holds against quantum computers, too.
    case hybrid
  }

  /// The public half, `age1…`.
  package let recipient: String
  /// The secret half, `AGE-SECRET-KEY-…`.
  package let identity: SecretValue

  /// Generates a random key pair; only tests may pass their own generator.
  package init(_ sort: Sort, using generator: inout some RandomNumberGenerator) throws(AgeProblem) {
    let secret = AgeSecret(count: 32) { memory in
      for place in memory.indices { memory[place] = generator.next() }
    }
    switch sort {
    case .x25519:
      let made = try X25519Identity(secret)
      (recipient, identity) = (made.recipient.text, made.text)
    case .hybrid:
      let made = try HybridIdentity(secret)
      (recipient, identity) = (made.recipient.text, made.text)
    }
  }

  /// The text of a key file as `age-keygen` writes it, with the time as RFC 3339.
  package func keyFile(created: String) -> SecretValue {
    let head = "# created: \(created)\n# public key: \(recipient)\n"
    return SecretValue(Array(head.utf8) + identity.reveal() + [0x0a])
  }
}
