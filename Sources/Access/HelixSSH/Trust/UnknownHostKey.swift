package import HelixModel

/// A host key that is not listed in any known_hosts file.
///
/// The key was presented by a target host or a jump host.
package struct UnknownHostKey: Hashable, Sendable {
  /// The settings of the host or jump host that presented the key.
  let settings: SSHSettings
  let key: HostKey
  package let isJumpHost: Bool
  /// Whether the SSH options allow a prompt for this key.
  package let allowsPrompt: Bool

  package var host: HostName { settings.host }
  /// The name in known_hosts, such as `[192.0.2.1]:2222`.
  package var address: String { settings.knownHostsName.full }
  /// The key type and fingerprint, such as `ED25519 SHA256:…`.
  package var fingerprint: String { key.label }
  /// The known_hosts file that an accepted key is added to.
  package var file: String? { settings.userKnownHostsFiles.first }

  /// The suggested fix in errors about unknown host keys.
  package static let remedy: Remedy =
    "verify each fingerprint with ssh-keygen -lf on the host, then run once with"
    + " --accept-new-host-keys; with StrictHostKeyChecking=yes, add the keys to known_hosts instead"
}

extension SSHError {
  /// Returns the affected host or jump host and its key, if this is an unknown host key error.
  ///
  /// The key is nil if the error came from the system's `ssh`.
  func unknownHostKey(_ settings: SSHSettings) -> (owner: SSHSettings, key: HostKey?)? {
    switch self {
    case .hostKey(.unknown(let key, _, _)): (settings, key)
    case .openSSH(.unknownKey): (settings, nil)
    case .jumpHost(let jumpHost, let error): error.unknownHostKey(jumpHost)
    default: nil
    }
  }
}

extension KeyStore {
  /// Returns whether known_hosts lacks a required entry for the host or any of its jump hosts.
  func lacksKnownHostsEntry(for settings: SSHSettings) async -> Bool {
    for hop in settings.jumps + [settings] where hop.hostKeyPolicy == .strict {
      // Ignore an unreadable file here. The error is reported during login.
      guard hop.pinnedKey == nil, let answer = try? await hostKeyCheck(for: hop).knownEntries else {
        continue
      }
      if answer.keys.isEmpty, answer.authorities.isEmpty { return true }
    }
    return false
  }

  /// Returns whether a key is unknown.
  ///
  /// Returns false if the key is trusted, is revoked, or conflicts with a known or pinned key.
  func isUnknown(_ key: HostKey, of settings: SSHSettings) async -> Bool {
    guard case .refused(.unknown)? = try? await hostKeyCheck(for: settings).verdict(on: key) else {
      return false
    }
    return true
  }

  /// Fetches a host's key with the system's `ssh`, without offering credentials to the host.
  ///
  /// The key is read from a temporary known_hosts file, because the ssh log contains only fingerprints. ssh-keyscan is
  /// not used, because it does not support proxies.
  func fetchWithOpenSSH(
    keyOf settings: SSHSettings, limiter: ConnectionLimiter,
    report: @escaping @Sendable (SSHEvent) -> Void
  ) async -> HostKey? {
    guard case .success(let folder) = await blocking({ PrivateFolder.make(runtimeFolder: nil) })
    else { return nil }
    var probe = settings
    probe.transport = .ssh
    probe.hostKeyPolicy = .acceptNew
    probe.userKnownHostsFiles.insert(folder.knownHosts, at: 0)
    probe.openSSHArguments.insert(contentsOf: ["-o", "PreferredAuthentications=none"], at: 0)
    let link = HostLink(
      probe, keyStore: self, limiter: limiter,
      report: { if case .touchNeeded = $0 { report($0) } })
    _ = try? await link.liveSession()
    await link.shutDown()
    let stored = try? await knownHostsCache.read([folder.knownHosts])
    await blocking { folder.remove() }
    return stored?.lookUp(for: settings.knownHostsName.full, portless: nil).keys.first?.key
  }
}
