import Glibc
import HelixModel

/// Resolves an `ssh` command line to connection settings, following OpenSSH's rules.
struct SettingsResolver {
  let local: LocalUser
  /// The user's policy for unknown host keys.
  let policy: HostKeyPolicy
  let files: ConfigFileCache
  /// The transport for the host and its jump hosts.
  var transport = TransportChoice.auto

  /// Returns the settings for a command line, including its jump hosts.
  ///
  /// `name` identifies the host in errors. `visited` lists the destinations resolved so far, to detect loops.
  func settings(
    for name: HostName, _ call: SSHCommandLine, visited: [String] = []
  ) throws(Diagnostics) -> SSHSettings {
    let (options, address) = try resolve(call)
    var settings = try asDiagnostics { () throws(Diagnostic) in
      try settingsWithoutJumps(name, address, options, call)
    }
    guard case .jump(let route) = options.proxy else { return settings }
    let visited = visited + [call.destination]
    try asDiagnostics { () throws(Diagnostic) in try checkRoute(route, from: settings, visited) }
    let hop = SSHCommandLine(to: route.value, at: route.location, configFile: options.configFile)
    let jump = try self.settings(for: HostName(hop.destination), hop, visited: visited)
    try asDiagnostics { () throws(Diagnostic) in
      try jump.refuseDevNullKnownHosts(at: route.location)
    }
    settings.jumps = jump.jumps + [jump]
    settings.openSSHReasons += jump.openSSHReasons.map { "\($0) (jump host \(hop.destination))" }
    return settings
  }

  /// Returns a host's settings without resolving its jump hosts.
  func settingsWithoutJumps(
    _ name: HostName, _ address: String, _ options: SSHOptions, _ call: SSHCommandLine
  ) throws(Diagnostic) -> SSHSettings {
    var settings = SSHSettings(
      host: name, address: address, port: options.port ?? 22, user: options.user ?? local.name)
    applyConnectionOptions(&settings, options)
    try applyFileOptions(&settings, options, call)
    settings.transport = transport
    settings.openSSHArguments = call.arguments + ["--", call.destination]
    settings.openSSHReasons += options.openSSHReasons + options.algorithms.unsupportedChoices
    return settings
  }

  /// Returns a host's options from arguments and config files, and its address after applying `HostName`.
  func resolve(_ call: SSHCommandLine) throws(Diagnostics) -> (SSHOptions, address: String) {
    let configs = try files.read(for: local, overrideFile: call.options.configFile)
    var evaluator = ConfigEvaluator(call.options, host: call.destination, local: local)
    try evaluator.read(configs)
    var address = call.destination
    if let hostName = evaluator.options.hostName {
      address = try asDiagnostics { () throws(Diagnostic) in
        try ConfigTokenExpander.expand(hostName: hostName, originalHost: call.destination)
      }
    }
    address = Self.canonicalAddress(address)
    if evaluator.wantsFinalPass { try evaluator.evaluateFinalPass(configs, finalName: address) }
    return (evaluator.options, address)
  }

  /// Normalizes an IP address, or lowercases a hostname.
  private static func canonicalAddress(_ name: String) -> String {
    guard name.contains(":") || name.first?.isNumber == true,
      case .success(let addresses) = SocketAddress.resolve(
        name, port: 22, family: .any, flags: AI_NUMERICHOST),
      let text = addresses.first?.text
    else { return name.lowercased() }
    return text.isEmpty || text.lowercased() == name.lowercased() ? name : text
  }
}

/// Runs `body` and wraps a thrown `Diagnostic` in `Diagnostics`.
func asDiagnostics<Value>(_ body: () throws(Diagnostic) -> Value) throws(Diagnostics) -> Value {
  do throws(Diagnostic) {
    return try body()
  } catch {
    throw Diagnostics(error)
  }
}

// MARK: - Values

extension SettingsResolver {
  private func applyConnectionOptions(_ settings: inout SSHSettings, _ options: SSHOptions) {
    settings.family = options.family ?? .any
    settings.hostKeyAlias = options.hostKeyAlias
    settings.hostKeyPolicy = effectiveHostKeyPolicy(options.strictHostKeyChecking)
    // ssh_config(5): BatchMode disables "host key confirmation requests".
    settings.allowsHostKeyPrompt =
      options.strictHostKeyChecking != .yes && options.batchMode != true
    settings.identitiesOnly = options.identitiesOnly ?? false
    if let limit = options.connectTimeout, limit > .zero {
      settings.connectTimeout = limit
      settings.loginTimeout = max(limit, settings.loginTimeout)
    }
    settings.connectionAttempts = options.connectionAttempts ?? settings.connectionAttempts
    settings.serverAliveInterval = options.serverAliveInterval ?? settings.serverAliveInterval
    settings.serverAliveCountMax = options.serverAliveCountMax ?? settings.serverAliveCountMax
    settings.algorithms = options.algorithms
    settings.gssapiAuthentication = options.gssapiAuthentication ?? false
    applyAuthenticationMethods(&settings, options)
  }

  /// Returns the host key policy for a `StrictHostKeyChecking` value.
  ///
  /// Config files cannot disable host key checking, so `no` and `ask` use the policy from the command line.
  private func effectiveHostKeyPolicy(_ checking: SSHOptions.StrictHostKeyChecking?)
    -> HostKeyPolicy
  {
    switch checking {
    case .yes: .strict
    case .acceptNew: .acceptNew
    case .ask, .no, nil: policy
    }
  }

  private func applyAuthenticationMethods(_ settings: inout SSHSettings, _ options: SSHOptions) {
    var methods: [LoginMethod] = []
    let preferred = options.preferredAuthentications?.split(separator: ",").map(String.init)
    for name in preferred ?? LoginMethod.allCases.map(\.rawValue) {
      if let method = LoginMethod(rawValue: name), !methods.contains(method) {
        methods.append(method)
      }
    }
    if options.pubkeyAuthentication == false { methods.removeAll { $0 == .publicKey } }
    if options.kbdInteractiveAuthentication == false {
      methods.removeAll { $0 == .keyboardInteractive }
    }
    if options.passwordAuthentication == false { methods.removeAll { $0 == .password } }
    settings.methods = methods
    guard methods.isEmpty else { return }
    settings.openSSHReasons.append(
      options.preferredAuthentications.map { "PreferredAuthentications \($0)" }
        ?? "public key and password logins are disabled")
  }

  private func applyFileOptions(
    _ settings: inout SSHSettings, _ options: SSHOptions, _ call: SSHCommandLine
  ) throws(Diagnostic) {
    let tokens = ConfigTokenExpander(
      local: local, originalHost: call.destination, host: settings.address, port: settings.port,
      user: settings.user, alias: options.hostKeyAlias)
    func file(_ path: Located<String>) throws(Diagnostic) -> String {
      try tokens.expand(Located(local.expand(path.value), at: path.location), .files)
    }
    for identity in options.identityFiles where identity.path.value.lowercased() != "none" {
      let path = try file(identity.path)
      if settings.identityFiles.contains(path) { continue }
      settings.identityFiles.append(path)
      if !identity.isRequired { settings.optionalIdentityFiles.insert(path) }
    }
    if options.identityFiles.isEmpty {
      settings.defaultIdentityFiles = ["id_ed25519", "id_ecdsa", "id_rsa"].map {
        "\(local.home)/.ssh/\($0)"
      }
    }
    settings.certificateFiles = try options.certificateFiles.map(file)
    settings.userKnownHostsFiles = ["known_hosts", "known_hosts2"].map {
      "\(local.home)/.ssh/\($0)"
    }
    if let files = options.userKnownHostsFiles {
      settings.userKnownHostsFiles = try files.map(file)
    }
    settings.globalKnownHostsFiles =
      options.globalKnownHostsFiles?.map { local.expand($0.value) }
      ?? ["/etc/ssh/ssh_known_hosts", "/etc/ssh/ssh_known_hosts2"]
    settings.agentSocket = try agentSocketPath(options.identityAgent, file)
    if case .command(let command) = options.proxy {
      settings.proxyCommand = try tokens.expand(command, .proxyCommand)
    }
  }

  private func agentSocketPath(
    _ option: Located<String>?, _ file: (Located<String>) throws(Diagnostic) -> String
  ) throws(Diagnostic) -> String? {
    guard let option else { return local.agentSocket }
    let path = try file(option)
    if path == "SSH_AUTH_SOCK" { return local.agentSocket }
    if path == "none" { return nil }
    guard path.hasPrefix("$") else { return path }
    return LocalUser.variable(String(path.dropFirst()))
  }
}

// MARK: - Jump hosts

extension SettingsResolver {
  /// Throws if the jump hosts form a loop.
  ///
  /// Loops are detected by the route's length, because a valid route may contain the same host twice.
  func checkRoute(
    _ route: Located<ProxyJump>, from settings: SSHSettings, _ visited: [String]
  ) throws(Diagnostic) {
    let next = route.value
    let isItself =
      next.host == settings.address && (next.port ?? 22) == settings.port
      && (next.user ?? settings.user) == settings.user
    guard isItself || visited.count > 16 else { return }
    throw Diagnostic(
      "the jump hosts of \(visited[0]) form a loop",
      reason: Self.routeThroughFirstRepeat(visited + [next.host]).joined(
        separator: " is reached through "),
      remedy: "set ProxyJump none for the directly reachable host, above the ProxyJump line that"
        + " applies to all hosts",
      at: route.location)
  }

  /// Returns the route up to and including the first repeated name.
  private static func routeThroughFirstRepeat(_ visited: [String]) -> [String] {
    var seen: Set<String> = []
    guard let end = visited.firstIndex(where: { !seen.insert($0).inserted }) else { return visited }
    return Array(visited[...end])
  }
}
