import HelixModel

extension KeyFileProblem {
  /// A one-line description for the list of skipped keys.
  var summary: String {
    switch self {
    case .missing(let path): "\(path): no such file"
    case .unreadable(let path, let reason): "\(path): \(reason)"
    case .tooOpen(let path, let mode):
      "\(path): mode \(String(mode, radix: 8)) allows other users to read the key"
    case .encrypted(let path, .unavailable): "\(path): cannot prompt for the passphrase"
    case .encrypted(let path, .declined): "\(path): no passphrase was entered"
    case .wrongPassphrase(let path, let tries): "\(path): incorrect passphrase (\(tries) attempts)"
    case .cipher(let path, let name): "\(path): encrypted with \(name ?? "an unknown cipher")"
    case .weak(let path, let bits): "\(path): an RSA key of \(bits) bits is too weak"
    case .unsupported(let path, let algorithm):
      "\(path): \(algorithm ?? "other") keys are not supported"
    case .malformed(let path): "\(path): not a private key"
    }
  }

  /// The message for the user.
  var message: SSHError.Message {
    switch self {
    case .missing(let path):
      .init(
        summary: "the private key \(path) does not exist",
        reason: "the host is configured to use this key",
        remedy:
          "set ansible_ssh_private_key_file to the private key (not the .pub file), add the key"
          + " to ssh-agent, or generate one: \(.shell("ssh-keygen -t ed25519"))")
    case .unreadable(let path, let reason):
      .init(
        summary: "cannot read the private key \(path)", reason: reason,
        remedy: "check the file's owner and permissions")
    case .tooOpen(let path, let mode):
      .init(
        summary: "the permissions of the private key \(path) are too open",
        reason: "its mode is \(String(mode, radix: 8)), so other users of this machine can read it",
        remedy: "\(.shell("chmod 600 \(shellQuoted(path))"))")
    case .encrypted(let path, .unavailable):
      .init(
        summary: "the private key \(path) requires a passphrase",
        reason: "the key is not in ssh-agent, and prompting for the passphrase requires a terminal"
          + " or SSH_ASKPASS",
        remedy: "run in a terminal, or add the key to ssh-agent:"
          + " \(.shell("ssh-add \(shellQuoted(path))"))")
    case .encrypted(let path, .declined):
      .init(
        summary: "the private key \(path) requires a passphrase",
        reason: "no passphrase was entered at the prompt",
        remedy: "enter the passphrase, or add the key to ssh-agent:"
          + " \(.shell("ssh-add \(shellQuoted(path))"))")
    case .wrongPassphrase(let path, let tries):
      .init(
        summary: "incorrect passphrase for \(path)",
        reason: "\(tries) attempts failed",
        remedy: "test the passphrase: \(.shell("ssh-keygen -y -f \(shellQuoted(path))"))")
    case .cipher(let path, let name):
      .init(
        summary: "cannot decrypt the private key \(path)",
        reason: "it is encrypted with \(name ?? "a cipher that libcrypto does not support")",
        remedy: "add the key to ssh-agent, or re-encrypt it:"
          + " \(.shell("ssh-keygen -p -Z aes256-ctr -f \(shellQuoted(path))"))")
    case .weak(let path, let bits):
      .init(
        summary: "the private key \(path) is too weak",
        reason: "it is an RSA key of \(bits) bits, and at least \(PrivateKey.minimumRSABits) are"
          + " needed",
        remedy: "generate a new key: \(.shell("ssh-keygen -t ed25519"))")
    case .unsupported(let path, let algorithm):
      .init(
        summary: "the private key \(path) has an unsupported type",
        reason: "the key type is \(algorithm ?? "not ed25519, ecdsa or RSA")",
        remedy: "use an ed25519, ecdsa or RSA key")
    case .malformed(let path):
      .init(
        summary: "\(path) is not a private key", reason: "the file is not in OpenSSH or PEM format",
        remedy: "use the private key file that ssh-keygen created, not the .pub file")
    }
  }
}

extension LoginAttempts {
  /// Returns the message for a rejected login.
  func refusedMessage(_ settings: SSHSettings) -> SSHError.Message {
    var reasons: [String] = []
    if !accepted.isEmpty {
      reasons.append(
        "the server accepted \(accepted.joined(separator: ", ")) but requires further"
          + " authentication")
    }
    if !refused.isEmpty { reasons.append("the server refused \(refused.joined(separator: ", "))") }
    if let disconnectMessage { reasons.append("disconnected: \(disconnectMessage)") }
    return .init(
      summary: "\(settings.target) refused the login",
      reason: (reasons + additionalDetails).joined(separator: "; "), remedy: remedy(settings))
  }

  /// Returns the message for a login that had no key or password to try.
  func noKeysMessage(_ settings: SSHSettings) -> SSHError.Message {
    .init(
      summary: "no usable SSH key for \(settings.target)",
      reason: (["no authentication method could be tried"] + additionalDetails).joined(
        separator: "; "),
      remedy: "set ansible_ssh_private_key_file, or add a key to ssh-agent with ssh-add"
        + (serverAllowsPassword && settings.password == nil
          ? "; or provide the password with --ask-pass or ansible_password" : ""))
  }

  private var additionalDetails: [String] {
    (allowedMethods.isEmpty ? [] : ["allowed methods: \(allowedMethods.joined(separator: ", "))"])
      + (skipped.isEmpty ? [] : ["skipped: \(skipped.joined(separator: "; "))"])
  }

  private var serverAllowsPassword: Bool {
    allowedMethods.contains(LoginMethod.password.rawValue)
      || allowedMethods.contains(LoginMethod.keyboardInteractive.rawValue)
  }

  private func remedy(_ settings: SSHSettings) -> Remedy {
    if disconnectMessage != nil, refused.count > 1 {
      return "select the correct key with ansible_ssh_private_key_file and -o IdentitiesOnly=yes"
    }
    guard accepted.isEmpty else {
      return serverAllowsPassword && settings.password == nil
        ? "provide the password with --ask-pass or ansible_password"
        : "check AuthenticationMethods in the host's sshd_config"
    }
    let authorize: Remedy =
      "add the public key to ~\(settings.user)/.ssh/authorized_keys on the host, or correct"
      + " ansible_user"
    guard serverAllowsPassword else { return authorize }
    return settings.password == nil
      ? "\(authorize); or provide the password with --ask-pass or ansible_password"
      : "correct the password or ansible_user"
  }
}
