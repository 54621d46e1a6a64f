import HelixModel

extension HostKeyProblem {
  /// Returns the user-facing message.
  func message(_ settings: SSHSettings) -> SSHError.Message {
    switch self {
    case .unknown(let key, let name, let file): Self.unknownKeyMessage(key.label, name, file)
    case .changed(let key, let name, let known): Self.changedKeyMessage(key.label, name, known)
    case .revoked(let key, let place): Self.revokedKeyMessage(key.label, at: "\(place)")
    case .onlyAuthority(let name, let place):
      .init(
        summary: "the host key of \(name) is only known through a certificate authority",
        reason:
          "\(place) is a @cert-authority line, and \(SigningKey.libraryVersion) cannot verify host"
          + " certificates",
        remedy: "remove transport: libssh2 to use the OpenSSH client, or add the host's public key"
          + " to known_hosts")
    case .onlyUnsupported(let name, let known):
      .init(
        summary: "the known host key of \(name) cannot be verified",
        reason:
          "\(SigningKey.libraryVersion) can only verify ed25519 and ecdsa keys, but known_hosts has"
          + " \(Self.describeKeys(known))",
        remedy: "remove transport: libssh2 to use the OpenSSH client, or add the host's"
          + " ed25519 key to known_hosts, after verifying its fingerprint with ssh-keygen -lf on"
          + " the host")
    case .notPinned(let key, let name, let pinned): Self.pinMismatchMessage(key.label, name, pinned)
    case .pinUnsupported(let pinned, let name):
      .init(
        summary: "the pinned host key of \(name) cannot be verified",
        reason:
          "\(SigningKey.libraryVersion) can only verify ed25519 and ecdsa keys, but host_key is"
          + " \(pinned.typeName) \(pinned.fingerprint)",
        remedy: "remove transport: libssh2 to use the OpenSSH client, or set host_key to the"
          + " host's ed25519 key")
    case .unreadable(let path, let reason):
      .init(
        summary: "cannot read \(path)", reason: reason,
        remedy: "check the file's owner and permissions")
    case .unwritable(let path, let reason):
      .init(
        summary: "cannot write the new host key to \(path)", reason: reason,
        remedy: "check the file's owner and permissions")
    }
  }

  /// Returns the message for a key that is not in known_hosts.
  static func unknownKeyMessage(_ shown: String, _ name: String, _ file: String?)
    -> SSHError.Message
  {
    .init(
      summary: "the host key of \(name) is unknown",
      reason: "the host presented \(shown), which is not in \(file ?? "any known_hosts file")",
      remedy: UnknownHostKey.remedy)
  }

  /// Returns the message for a key that does not match known_hosts.
  static func changedKeyMessage(
    _ shown: String, _ name: String, _ known: [KnownHosts.KnownKey]
  ) -> SSHError.Message {
    .init(
      summary: "the host key of \(name) has changed",
      reason: "the host presented \(shown), but known_hosts has \(describeKeys(known));"
        + " another machine may be impersonating it",
      remedy: "if the host was reinstalled, remove the old key with:"
        + " \(.shell(removalCommand(name, known)))"
    )
  }

  /// Returns the message for a key that does not match the key pinned in the inventory.
  static func pinMismatchMessage(_ shown: String, _ name: String, _ pinned: HostKey)
    -> SSHError.Message
  {
    .init(
      summary: "the host key of \(name) does not match the inventory",
      reason: "the host presented \(shown), but host_key is \(pinned.label); another machine may be"
        + " impersonating it",
      remedy: "if the host was reinstalled, verify the fingerprint with ssh-keygen -lf on the host,"
        + " then update host_key in the inventory")
  }

  static func revokedKeyMessage(_ shown: String, at place: String) -> SSHError.Message {
    .init(
      summary: "the host key is revoked", reason: "\(place) marks \(shown) as @revoked",
      remedy: "generate a new host key")
  }

  private static func describeKeys(_ known: [KnownHosts.KnownKey]) -> String {
    known.map { "\($0.key.typeName) \($0.key.fingerprint) (\($0.place))" }.joined(separator: ", ")
  }

  private static func removalCommand(_ name: String, _ known: [KnownHosts.KnownKey]) -> String {
    let files = Set(known.map(\.place.file)).sorted()
    return files.map { "ssh-keygen -R '\(name)' -f \(shellQuoted($0))" }.joined(separator: " && ")
  }
}

extension HostKey {
  /// The key type and fingerprint, such as `ED25519 SHA256:…`.
  var label: String { "\(typeName) \(fingerprint)" }
}

extension HostKeyProblem {
  /// The reason to fall back to the system's `ssh`, or nil if a fallback would not help.
  var openSSHReason: String? {
    switch self {
    case .onlyAuthority(let name, let place):
      "\(name) is known only through the @cert-authority line at \(place), and"
        + " \(SigningKey.libraryVersion) cannot verify host certificates"
    case .onlyUnsupported(let name, let known):
      "\(SigningKey.libraryVersion) cannot verify the known host key of \(name): \(Self.describeKeys(known))"
    case .pinUnsupported(let pinned, let name):
      "\(SigningKey.libraryVersion) cannot verify the pinned host key of \(name): \(pinned.typeName)"
        + " \(pinned.fingerprint)"
    default: nil
    }
  }
}
