package import HelixModel

/// Opens shells over SSH; each host has one connection, shared by all who ask for it.
package actor SSHShellProvider: ShellProvider {
  private let resolution: HostSettingsCache
  private let report: @Sendable (SSHEvent) -> Void
  private let keyStore: KeyStore
  private let keepDuration: Duration?
  private let connections: PersistentConnections
  private let passphrases: PassphraseCache
  /// The key store of persistent connections, which prompts through `passphrases`.
  private let persistentKeyStore: KeyStore
  private var hasReportedNotPersistent = false
  private let limiter = ConnectionLimiter()
  private let files = SharedFiles()
  private var links: [SSHSettings: HostLink] = [:]
  /// Links to hosts that others are reached through, one for all of them.
  private var jumpHosts: [SSHSettings: HostLink] = [:]

  /// - Parameters:
  ///   - hostKeys: What to do with host keys that no known_hosts file has.
  ///   - local: The person whose keys, agent and known hosts are used.
  ///   - prompter: Asks for the passphrases of keys.
  ///   - keepDuration: How long connections stay open after the run; nil closes them with it.
  ///   - connections: Where they are kept.
  ///   - report: Told about connections, new host keys and every command sent; called on an event
  ///     loop, so it must return at once.
  package init(
    hostKeys: HostKeyPolicy = .strict, local: LocalUser = .current,
    prompter: any Prompter = TerminalPrompter(), keepFor keepDuration: Duration? = nil,
    in connections: PersistentConnections = PersistentConnections(),
    report: @escaping @Sendable (SSHEvent) -> Void = { _ in }
  ) {
    resolution = HostSettingsCache(local: local, policy: hostKeys)
    self.report = report
    keyStore = KeyStore(prompter: prompter)
    self.keepDuration = keepDuration
    self.connections = connections
    passphrases = PassphraseCache(prompter)
    persistentKeyStore = KeyStore(prompter: passphrases)
  }

  package func shell(to host: Host) async throws -> any Shell {
    let settings = try await resolution.settings(of: host)
    let persistence = links[settings] == nil ? try await persistence(of: settings) : nil
    let shell = SSHShell(link(with: settings, persistence, in: &links), files: files)
    try await shell.open()
    return shell
  }

  package func closeAll() async {
    await retire(links.values)
    links = [:]
    // Nobody is behind them any more.
    await retire(jumpHosts.values)
    jumpHosts = [:]
    await passphrases.close()
  }

  private func retire(_ links: some Collection<HostLink>) async {
    await withTaskGroup(of: Void.self) { group in
      for link in links { group.addTask { await link.retire() } }
    }
  }

  /// Returns nil if the connection to a host closes with the run.
  private func persistence(of settings: SSHSettings) async throws -> Persistence? {
    guard let keepDuration else { return nil }
    let connections = connections
    if let reason = await blocking({ Persistence.obstacle(for: settings, connections.environment) })
    {
      if !hasReportedNotPersistent { report(.notPersistent(settings.host, reason: reason)) }
      hasReportedNotPersistent = true
      return nil
    }
    return try await blocking {
      Result { try Persistence(settings, for: keepDuration, in: connections) }
    }.get()
  }

  private func jumpHost(_ settings: SSHSettings) -> HostLink {
    link(with: settings, nil, in: &jumpHosts)
  }

  private func link(
    with settings: SSHSettings, _ persistence: Persistence?, in links: inout [SSHSettings: HostLink]
  ) -> HostLink {
    if let link = links[settings] { return link }
    let link = HostLink(
      settings, keyStore: persistence == nil ? keyStore : persistentKeyStore, limiter: limiter,
      persistence: persistence,
      jumpHosts: { [weak self] in
        guard let self else { throw SSHError.closed }
        return await self.jumpHost($0)
      }, report: report)
    links[settings] = link
    return link
  }
}

/// The settings of hosts, each worked out once and away from everybody's thread.
actor HostSettingsCache {
  private let local: LocalUser
  private let policy: HostKeyPolicy
  private let files = ConfigFiles()
  private var known: [HostName: (connection: Connection, settings: SSHSettings)] = [:]

  init(local: LocalUser, policy: HostKeyPolicy) {
    self.local = local
    self.policy = policy
  }

  /// - Throws: all that is wrong with the host's options or with ssh's configuration.
  func settings(of host: Host) async throws -> SSHSettings {
    if let known = known[host.name], known.connection == host.connection { return known.settings }
    let (local, policy, files) = (local, policy, files)
    // Configuration files are read here, the first time.
    let settings = try await blocking {
      Result { () throws(Diagnostics) in
        try SSHSettings(host, local: local, policy: policy, files: files)
      }
    }.get()
    known[host.name] = (host.connection, settings)
    return settings
  }
}

/// Events of connections, for progress output and statistics.
package enum SSHEvent: Hashable, Sendable {
  case connected(HostName, address: String)
  /// An unknown key was written down because new keys are to be accepted.
  case acceptedHostKey(HostName, fingerprint: String, file: String)
  /// The system's `ssh` connects from now on, for what libssh2 cannot do.
  case openSSHFallback(HostName, reason: String)
  /// A connection closes with the run although it should be kept; reported for the first such host.
  case notPersistent(HostName, reason: String)
  /// A hardware key waits to be touched.
  case touchNeeded(HostName, key: String)
  /// A command was sent: one round trip after the channel's own.
  case requested(HostName)
}
