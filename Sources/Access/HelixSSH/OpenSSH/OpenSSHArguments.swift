import Glibc
import HelixModel

/// The arguments of the system's `ssh` for one host.
///
/// ssh uses the first value of an option, so mandatory options precede the inventory's arguments. All other options
/// come from the SSH config files.
struct OpenSSHArguments: Sendable {
  /// The role of the `ssh` process.
  enum Role {
    /// Holds the connection to the host.
    case master
    /// Keeps the connection open after the run.
    case persistentMaster(PersistenceSettings)
    /// Forwards another `ssh` process's connection to the next host.
    case jumpHost(host: String, port: Int)
  }

  let settings: SSHSettings
  let program: String
  let folder: PrivateFolder
  var role = Role.master

  /// The program and its arguments.
  var list: [String] {
    let task: [String]
    switch role {
    case .master: task = ["-M", "-N", "-S", folder.socket]
    case .persistentMaster(let persistence):
      // Pass -v to keep the jump hosts' logs. Without -v, ControlPersist discards the log of a ProxyCommand.
      task = [
        "-M", "-N", "-v", "-S", ConfigTokenExpander.escaped(persistence.master.socket),
        "-o", "ControlPersist=\(max(1, persistence.duration.components.seconds))",
      ]
    case .jumpHost(let host, let port):
      task = ["-W", "[\(host)]:\(port)", "-o", "ControlMaster=no", "-o", "ControlPath=none"]
    }
    return [program] + task
      + optionArguments(
        mandatoryOptions + hostKeyOptions + targetOptions + identityOptions + proxyOptions)
      + InventoryArguments(settings.openSSHArguments).list + optionArguments(overridableDefaults)
      + addressFamilyFlags
      + ["--", destination]
  }

  private func optionArguments(_ options: [(String, String)]) -> [String] {
    options.flatMap { ["-o", "\($0)=\($1)"] }
  }

  /// The options that users cannot override.
  ///
  /// They disable the TTY, forwarding, `LocalCommand` and `RemoteCommand`.
  private var mandatoryOptions: [(String, String)] {
    [
      ("IgnoreUnknown", "ForkAfterAuthentication"), ("ForkAfterAuthentication", "no"),
      ("BatchMode", "no"), ("NumberOfPasswordPrompts", "1"),
      // Login failures are diagnosed from the debug log.
      ("LogLevel", "DEBUG1"),
      ("ControlPersist", "no"), ("ClearAllForwardings", "yes"), ("ForwardX11", "no"),
      ("Tunnel", "no"), ("RequestTTY", "no"), ("RemoteCommand", "none"),
      ("PermitLocalCommand", "no"), ("EscapeChar", "none"), ("PasswordAuthentication", "no"),
      ("KbdInteractiveAuthentication", "no"),
      ("ConnectionAttempts", String(settings.connectionAttempts)),
      ("ConnectTimeout", String(max(1, settings.connectTimeout.components.seconds))),
      ("ServerAliveInterval", String(settings.serverAliveInterval.components.seconds)),
      ("ServerAliveCountMax", String(settings.serverAliveCountMax)),
    ]
  }

  /// The default options that only inventory arguments can override.
  ///
  /// Config files cannot override them, because those files are written for interactive logins.
  private var overridableDefaults: [(String, String)] { [("ForwardAgent", "no")] }

  /// The options that apply the same host key policy as the libssh2 transport.
  private var hostKeyOptions: [(String, String)] {
    let isPinned = settings.pinnedKey != nil
    let policy = settings.hostKeyPolicy == .acceptNew && !isPinned ? "accept-new" : "yes"
    var options = [
      ("StrictHostKeyChecking", policy),
      (
        "UserKnownHostsFile",
        quotedPathList(isPinned ? [folder.knownHosts] : settings.userKnownHostsFiles)
      ),
      ("GlobalKnownHostsFile", quotedPathList(isPinned ? [] : settings.globalKnownHostsFiles)),
      ("CheckHostIP", "no"), ("UpdateHostKeys", "no"), ("NoHostAuthenticationForLocalhost", "no"),
    ]
    if isPinned { options += [("KnownHostsCommand", "none"), ("VerifyHostKeyDNS", "no")] }
    if let alias = settings.hostKeyAlias { options.append(("HostKeyAlias", alias)) }
    return options
  }

  private var targetOptions: [(String, String)] {
    [
      ("HostName", ConfigTokenExpander.escaped(settings.address)), ("Port", String(settings.port)),
      ("User", "\"\(settings.user)\""),
    ]
  }

  private var identityOptions: [(String, String)] {
    var options = [("IdentityAgent", settings.agentSocket.map(quotedPath) ?? "none")]
    options += settings.identityFiles.map { ("IdentityFile", quotedPath($0)) }
    options += settings.certificateFiles.map { ("CertificateFile", quotedPath($0)) }
    if settings.identitiesOnly { options.append(("IdentitiesOnly", "yes")) }
    return options
  }

  /// The `ProxyCommand` option for the host's route.
  ///
  /// `ProxyJump` is not used, because it would not apply our options to jump hosts.
  private var proxyOptions: [(String, String)] {
    if let jumpHost = settings.jumpHost {
      let role = Role.jumpHost(host: settings.address, port: settings.port)
      let jump = OpenSSHArguments(
        settings: jumpHost, program: program, folder: folder, role: role)
      return [
        (
          "ProxyCommand",
          ConfigTokenExpander.escaped(jump.list.map(shellQuoted).joined(separator: " "))
        )
      ]
    }
    return settings.proxyCommand.map { [("ProxyCommand", ConfigTokenExpander.escaped($0))] } ?? []
  }

  private var addressFamilyFlags: [String] {
    switch settings.family {
    case .any: []
    case .v4: ["-4"]
    case .v6: ["-6"]
    }
  }

  /// The name that `Host` patterns in ssh_config are matched against.
  private var destination: String { settings.openSSHArguments.last ?? settings.address }

  private func quotedPathList(_ paths: [String]) -> String {
    paths.isEmpty ? "none" : paths.map(quotedPath).joined(separator: " ")
  }

  /// Quotes and escapes a path for use as an option value.
  private func quotedPath(_ path: String) -> String { "\"\(ConfigTokenExpander.escaped(path))\"" }
}

/// The inventory's `ssh` arguments, filtered to avoid conflicts with the mandatory options.
struct InventoryArguments {
  /// The verbosity flags to remove.
  ///
  /// They would change the log that is used to diagnose errors.
  private static let verbosityFlags: Set<Unicode.Scalar> = ["q", "v"]

  private(set) var list: [String] = []

  /// - Parameter call: The `ssh` arguments, followed by `--` and the destination.
  init(_ call: [String]) {
    // Remove -J: the route is already set with ProxyCommand, and ssh does not accept both.
    list = SSHArgument.list(of: call)
      .filter { !Self.verbosityFlags.contains($0.letter) && $0.letter != "J" }.flatMap(\.words)
  }

  /// Returns whether the arguments contain `SendEnv`.
  static func containsSendEnv(_ call: [String]) -> Bool {
    InventoryArguments(call).list.contains { $0.lowercased().contains("sendenv") }
  }
}

/// The environment of an `ssh` process.
struct OpenSSHEnvironment: Hashable, Sendable {
  /// The variables as `NAME=value` strings.
  var lines: [String]

  static var current: OpenSSHEnvironment {
    OpenSSHEnvironment(lines: ChildProcess.currentEnvironment())
  }

  /// The path of the first `ssh` in `PATH`.
  ///
  /// The lookup performs blocking I/O.
  var sshProgram: String? {
    let directories = (self["PATH"] ?? "/usr/bin:/bin").split(separator: ":")
    return directories.map { "\($0)/ssh" }.first { access($0, X_OK) == 0 }
  }

  subscript(name: String) -> String? {
    get {
      lines.first { $0.hasPrefix("\(name)=") }.map { String($0.dropFirst(name.utf8.count + 1)) }
    }
    set {
      lines.removeAll { $0.hasPrefix("\(name)=") }
      if let newValue { lines.append("\(name)=\(newValue)") }
    }
  }
}
