package import HelixModel
package import HelixSystem

/// Opens shells over SSH, using one shared connection per host.
package actor SSHShellProvider: ShellProvider {
  let settingsCache: HostSettingsCache
  let report: @Sendable (SSHEvent) -> Void
  let keyStore: KeyStore
  private let keepDuration: Duration?
  private let connections: PersistentConnections
  private let passphrases: PassphraseCache
  /// The key store for persistent connections, which prompts through the passphrase cache.
  private let persistentKeyStore: KeyStore
  private var hasReportedNonPersistentHost = false
  let limiter = ConnectionLimiter()
  private let files = SharedFiles()
  private let sudoPasswords: SudoPasswords
  private var links: [SSHSettings: HostLink] = [:]
  /// The links to jump hosts; all hosts behind a jump host share one link.
  private var jumpHosts: [SSHSettings: HostLink] = [:]
  /// The login errors from `reviewHostKeys`.
  ///
  /// A host's next command throws the saved error instead of repeating the login.
  var savedLoginErrors: [SSHSettings: Diagnostic] = [:]

  /// - Parameters:
  ///   - hostKeys: The policy for host keys that are not listed in known_hosts.
  ///   - local: The user whose keys, agent and known hosts are used.
  ///   - prompter: Prompts for the passphrases of keys.
  ///   - keepDuration: The time that connections stay open after the run, or nil to close them when the run ends.
  ///   - connections: The directory of the persistent connections.
  ///   - sudoPasswords: The run's record of accepted and refused sudo passwords.
  ///   - report: Receives events for connections, new host keys and every command sent. It is called on an
  ///     event loop, so it must not block.
  package init(
    hostKeys: HostKeyPolicy = .strict, local: LocalUser = .current,
    prompter: any Prompter = TerminalPrompter(), keepFor keepDuration: Duration? = nil,
    in connections: PersistentConnections = PersistentConnections(),
    sudoPasswords: SudoPasswords = SudoPasswords(),
    report: @escaping @Sendable (SSHEvent) -> Void = { _ in }
  ) {
    settingsCache = HostSettingsCache(local: local, policy: hostKeys)
    self.report = report
    self.sudoPasswords = sudoPasswords
    keyStore = KeyStore(prompter: prompter)
    self.keepDuration = keepDuration
    self.connections = connections
    passphrases = PassphraseCache(prompter)
    persistentKeyStore = KeyStore(prompter: passphrases)
  }

  package func shell(to host: Host) async throws -> any Shell {
    let settings = try await settingsCache.settings(of: host)
    if let failure = savedLoginErrors[settings] {
      // Keep the saved error if it was already reported as an unknown host key. Clear any other error, because it may
      // be temporary.
      if !failure.isReported { savedLoginErrors[settings] = nil }
      throw failure
    }
    let shell = SSHShell(try await link(to: settings), files: files, sudoPasswords: sudoPasswords)
    try await shell.open()
    return shell
  }

  func link(to settings: SSHSettings) async throws -> HostLink {
    let persistence = links[settings] == nil ? try await persistence(of: settings) : nil
    return link(with: settings, persistence, in: &links)
  }

  package func closeAll() async {
    await shutDown(links.values)
    links = [:]
    // Close jump hosts last, after the connections that run through them.
    await shutDown(jumpHosts.values)
    jumpHosts = [:]
    await passphrases.close()
  }

  private func shutDown(_ links: some Collection<HostLink>) async {
    await withTaskGroup(of: Void.self) { group in
      for link in links { group.addTask { await link.shutDown() } }
    }
  }

  /// Returns a host's persistence settings, or nil if its connection closes at the end of the run.
  private func persistence(of settings: SSHSettings) async throws -> PersistenceSettings? {
    guard let keepDuration else { return nil }
    let connections = connections
    if let reason = await blocking({
      PersistenceSettings.unsupportedReason(for: settings, connections.environment)
    }) {
      if !hasReportedNonPersistentHost { report(.notPersistent(settings.host, reason: reason)) }
      hasReportedNonPersistentHost = true
      return nil
    }
    return try await blocking {
      Result { try PersistenceSettings(settings, for: keepDuration, in: connections) }
    }.get()
  }

  private func jumpHostLink(_ settings: SSHSettings) -> HostLink {
    link(with: settings, nil, in: &jumpHosts)
  }

  private func link(
    with settings: SSHSettings, _ persistence: PersistenceSettings?,
    in links: inout [SSHSettings: HostLink]
  ) -> HostLink {
    if let link = links[settings] { return link }
    let link = HostLink(
      settings, keyStore: persistence == nil ? keyStore : persistentKeyStore, limiter: limiter,
      persistence: persistence,
      jumpHosts: { [weak self] in
        guard let self else { throw SSHError.closed }
        return await self.jumpHostLink($0)
      }, report: report)
    links[settings] = link
    return link
  }
}

/// Resolves each host's settings once, outside the cooperative thread pool.
actor HostSettingsCache {
  private let local: LocalUser
  private let policy: HostKeyPolicy
  private let files = ConfigFileCache()
  private var cachedSettings: [HostName: (connection: Connection, settings: SSHSettings)] = [:]

  init(local: LocalUser, policy: HostKeyPolicy) {
    self.local = local
    self.policy = policy
  }

  /// - Throws: every error in the host's options or in ssh's configuration.
  func settings(of host: Host) async throws -> SSHSettings {
    if let known = cachedSettings[host.name], known.connection == host.connection {
      return known.settings
    }
    let (local, policy, files) = (local, policy, files)
    // Use the blocking queue, because the first call reads the config files.
    let settings = try await blocking {
      Result { () throws(Diagnostics) in
        try SSHSettings(host, local: local, policy: policy, files: files)
      }
    }.get()
    cachedSettings[host.name] = (host.connection, settings)
    return settings
  }
}

/// A connection event, used for progress output and statistics.
package enum SSHEvent: Hashable, Sendable {
  case connected(HostName, address: String)
  /// An unknown host key was recorded because the policy accepts new keys.
  case acceptedHostKey(HostName, fingerprint: String, file: String)
  /// The host needs a feature that libssh2 lacks, so the system's `ssh` is used from now on.
  case openSSHFallback(HostName, reason: String)
  /// A host's connection cannot be kept open after the run.
  ///
  /// This event is reported only for the first such host.
  case notPersistent(HostName, reason: String)
  /// A hardware key is waiting for a touch.
  case touchNeeded(HostName, key: String)
  /// A command was sent to the host.
  ///
  /// Each command costs one round trip, not counting the opening of its channel.
  case requested(HostName)
}
