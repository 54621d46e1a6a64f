package import HelixModel

/// The public keys that would be offered when logging in to a host.
///
/// The keys are determined without connecting to the host.
package struct LoginKeys: Sendable {
  private var blobs: [String] = []
  /// Whether any public key could not be determined.
  ///
  /// This happens if a key is encrypted and has no `.pub` file, or if only the system's `ssh` can offer the key.
  private var hasUnknownKeys = false

  /// - Throws: errors in the host's SSH settings or in a configured key file.
  package init(of host: Host, local: LocalUser = .current) async throws {
    let settings = try await HostSettingsCache(local: local, policy: .strict).settings(of: host)
    let agent = settings.agentSocket.map { AgentConnection(path: $0, loop: .next()) }
    defer { agent?.abort() }
    let keys: SigningKeys
    do throws(SSHError) {
      keys = try await SigningKeys(
        settings, files: KeyFiles(prompter: TerminalPrompter()), agent: agent)
    } catch {
      throw error.diagnostic(settings)
    }
    for candidate in keys.candidates {
      if case .key(let key) = candidate, let shown = key.offeredKey {
        blobs.append(Base64.encode(shown.blob))
      } else {
        hasUnknownKeys = true
      }
    }
  }

  /// Returns whether the given authorized_keys lines might accept at least one of the keys.
  ///
  /// Also returns true if a key is unknown or a line trusts a certificate authority.
  package func mayBeAccepted(by lines: [String]) -> Bool {
    hasUnknownKeys
      || lines.contains { line in
        line.hasPrefix("cert-authority") || blobs.contains { line.contains($0) }
      }
  }
}
