import HelixModel

/// An authentication method; the raw value is its name in the SSH protocol.
enum LoginMethod: String, Hashable, Sendable, CaseIterable {
  case publicKey = "publickey"
  case keyboardInteractive = "keyboard-interactive"
  case password
}

/// The connection settings of one host, resolved from defaults, arguments and SSH config files.
struct SSHSettings: Hashable, Sendable {
  var host: HostName
  /// The hostname or IP address to connect to.
  var address: String
  var port: Int
  var user: String
  var family = AddressFamily.any
  /// The configured key files; if empty, the agent's keys and the default files are tried.
  var identityFiles: [String] = []
  /// The subset of `identityFiles` specified only in config files.
  ///
  /// As in ssh, these files are allowed to be missing.
  var optionalIdentityFiles: Set<String> = []
  var defaultIdentityFiles: [String] = []
  var identitiesOnly = false
  var agentSocket: String?
  var userKnownHostsFiles: [String] = []
  var globalKnownHostsFiles: [String] = []
  var hostKeyPolicy = HostKeyPolicy.strict
  /// Whether the user may be asked about an unknown key.
  var allowsHostKeyPrompt: Bool = true
  var hostKeyAlias: String?
  var connectTimeout = Duration.seconds(10)
  /// The number of connection attempts, one second apart.
  var connectionAttempts = 1
  var loginTimeout = Duration.seconds(30)
  /// The login timeout for the system's `ssh`, extended to cover its connection retries.
  var openSSHLoginTimeout: Duration {
    loginTimeout + (connectTimeout + .seconds(1)) * min(connectionAttempts - 1, 10_000)
  }
  var serverAliveInterval = Duration.seconds(15)
  var serverAliveCountMax = 4
  /// Privilege escalation after the login.
  var becomeMethod = BecomeMethod()
  /// The `ProxyJump` hosts in connection order.
  ///
  /// The `jumps` property of each hop contains the hops before it.
  var jumps: [SSHSettings] = []
  /// The `ProxyCommand`, with its tokens expanded.
  ///
  /// Nil for a host with `jumps`, because only the first hop can have a proxy command.
  var proxyCommand: String?
  /// The only host key to accept, if the inventory pins one.
  var pinnedKey: HostKey?
  /// The `CertificateFile` paths; a certificate next to a key file is found automatically.
  var certificateFiles: [String] = []
  /// The authentication methods, in the order in which they are tried.
  var methods = LoginMethod.allCases
  var password: SecretValue?
  /// Whether Kerberos authentication is enabled.
  ///
  /// Only the system's `ssh` supports Kerberos.
  var gssapiAuthentication = false
  /// The configured algorithm lists.
  var algorithms: AlgorithmChoice = [:]
  var transport = TransportChoice.auto
  /// A message for each setting that requires the system's `ssh`.
  var openSSHReasons: [String] = []
  /// The equivalent `ssh` command line: options, `--` and the destination.
  var openSSHArguments: [String] = []

  /// The host's name in known_hosts, with and without the port.
  var knownHostsName: (full: String, portless: String?) {
    if let hostKeyAlias { return (hostKeyAlias, nil) }
    let full = KnownHosts.name(host: address, port: port)
    return (full, full == address ? nil : address)
  }

  /// Resolves a host's settings; blocks if the config files are not cached yet.
  ///
  /// - Throws: every error in the host's options or in the SSH config files.
  init(
    _ host: Host, local: LocalUser, policy: HostKeyPolicy,
    files: ConfigFileCache = ConfigFileCache()
  ) throws(Diagnostics) {
    let connection = host.connection
    let call = try SSHCommandLine(host, local)
    let resolver = SettingsResolver(
      local: local, policy: policy, files: files, transport: connection.transport)
    self = try resolver.settings(for: host.name, call)
    becomeMethod = connection.becomeMethod
    password = connection.password
    // The inventory's known_hosts files take precedence over all SSH options.
    if !connection.knownHostsFiles.isEmpty {
      userKnownHostsFiles = connection.knownHostsFiles.map(local.expand)
    }
    if transport == .libssh2, !openSSHReasons.isEmpty {
      throw Diagnostics(
        Diagnostic(
          "libssh2 does not support all ssh options of \(host.name)",
          reason: openSSHReasons.joined(separator: "; "),
          remedy: "set transport to auto or ssh, or remove these options", at: host.location))
    }
    if let text = connection.hostKey {
      pinnedKey = try asDiagnostics { () throws(Diagnostic) in try HostKey(pinned: text) }
    }
    let place = connection.sshArguments.first?.location ?? host.location
    try asDiagnostics { [self] () throws(Diagnostic) in try refuseDevNullKnownHosts(at: place) }
  }

  /// Rejects `accept-new` with /dev/null as the known_hosts file, because keys would never be verified.
  func refuseDevNullKnownHosts(at place: SourceLocation) throws(Diagnostic) {
    guard hostKeyPolicy == .acceptNew, userKnownHostsFiles.first == "/dev/null" else { return }
    throw Diagnostic(
      "cannot store new host keys in /dev/null",
      reason: "a key that is not stored is never verified, so an attacker could impersonate the"
        + " host",
      remedy: "set UserKnownHostsFile to a regular file, or remove the option",
      at: place)
  }
}

extension SSHSettings {
  /// Creates default settings for `SettingsResolver` to complete.
  init(host: HostName, address: String, port: Int, user: String) {
    self.host = host
    self.address = address
    self.port = port
    self.user = user
  }
}
