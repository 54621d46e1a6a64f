import HelixModel

/// A login error from the system's `ssh`.
///
/// Presented keys are identified by fingerprint, because ssh does not log full keys.
enum OpenSSHProblem: Hashable, Sendable {
  /// A host key as it appears in the ssh log.
  struct PresentedKey: Hashable, Sendable {
    /// The key type, such as `ED25519`.
    var typeName: String
    var fingerprint: String
    var label: String { "\(typeName) \(fingerprint)" }
  }

  case unknownKey(PresentedKey?)
  case changedKey(PresentedKey?, known: [KnownHosts.KnownKey])
  case notPinned(PresentedKey?, pinned: HostKey)
  case revokedKey(PresentedKey?, place: String?)
  /// The host certificate is invalid.
  case certificate(reason: String)
  /// Password login is unsupported, because ssh reads passwords only from a terminal or an askpass program.
  case password
  /// An unrecognized failure, with the original log lines.
  case other([String])
}

extension OpenSSHProblem {
  /// Returns a copy of the problem with added details from known_hosts and the pinned key.
  func enriched(with check: HostKeyCheck) -> OpenSSHProblem {
    let answer = check.knownEntries
    switch (self, check.pinned) {
    case (.changedKey(let key, _), let pinned?), (.unknownKey(let key), let pinned?):
      return .notPinned(key, pinned: pinned)
    case (.changedKey(let key, _), nil):
      return .changedKey(key, known: answer.keys + answer.keysWithoutPort)
    case (.revokedKey(let key, _), _):
      let revoked = answer.revoked.first { $0.key.fingerprint == key?.fingerprint }
      return .revokedKey(key, place: revoked?.place.description)
    default: return self
    }
  }

  /// Returns the user-facing message.
  func message(_ settings: SSHSettings) -> SSHError.Message {
    let name = settings.knownHostsName.full
    switch self {
    case .unknownKey(let key):
      return HostKeyProblem.unknownKeyMessage(
        key?.label ?? Self.fallbackKeyLabel, name, settings.userKnownHostsFiles.first)
    case .changedKey(let key, let known):
      return HostKeyProblem.changedKeyMessage(key?.label ?? Self.fallbackKeyLabel, name, known)
    case .notPinned(let key, let pinned):
      return HostKeyProblem.pinMismatchMessage(key?.label ?? Self.fallbackKeyLabel, name, pinned)
    case .revokedKey(let key, let place):
      return HostKeyProblem.revokedKeyMessage(
        key?.label ?? Self.fallbackKeyLabel, at: place ?? "a known_hosts file")
    case .certificate(let reason):
      return .init(
        summary: "the host certificate of \(name) is not trusted", reason: reason,
        remedy: "sign the host key again, or add the key itself to known_hosts")
    case .password:
      return .init(
        summary: "password login is not supported with the OpenSSH client",
        reason: "the host sets both ansible_password and transport: ssh",
        remedy: "remove transport: ssh to log in with the password, or remove ansible_password to"
          + " log in with a key")
    case .other(let lines):
      return .init(
        summary: "the OpenSSH client failed to log in to \(settings.target)",
        reason: lines.isEmpty ? "ssh gave no reason" : lines.joined(separator: "; "),
        remedy: "test the login:"
          + " \(.shell("ssh -v -p \(settings.port) \(settings.user)@\(settings.address)"))")
    }
  }

  private static let fallbackKeyLabel = "a key"
}
