package import HelixModel

/// The public keys that a login to a host would offer, found without connecting to it.
package struct LoginKeys: Sendable {
  private var blobs: [String] = []
  /// Whether some key is locked without a `.pub` file, or can only be offered by the system's `ssh`.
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

  /// Returns false only if these lines of an authorized_keys file certainly accept none of the keys.
  package func mayBeAccepted(by lines: [String]) -> Bool {
    hasUnknownKeys
      || lines.contains { line in
        line.hasPrefix("cert-authority") || blobs.contains { line.contains($0) }
      }
  }
}
