import Glibc
import HelixModel

/// The arguments of the system's `ssh` for one host.
///
/// ssh takes the first value of an option, so what must hold comes first, then what the inventory
/// says; the rest it finds in its own configuration.
struct OpenSSHArguments: Sendable {
  /// What the program is started for.
  enum Part {
    /// To hold the connection to the host.
    case master
    /// To hold it beyond the end of the run.
    case persistentMaster(Persistence)
    /// To lead another `ssh` on to the next host.
    case jumpHost(host: String, port: Int)
  }

  let settings: SSHSettings
  let program: String
  let folder: PrivateFolder
  var part = Part.master

  /// The program and its arguments.
  var list: [String] {
    let task: [String]
    switch part {
    case .master: task = ["-M", "-N", "-S", folder.socket]
    case .persistentMaster(let persistence):
      // Without -v, ControlPersist discards the log of a ProxyCommand, and so that of jump hosts.
      task = [
        "-M", "-N", "-v", "-S", Tokens.escaped(persistence.master.socket),
        "-o", "ControlPersist=\(max(1, persistence.duration.components.seconds))",
      ]
    case .jumpHost(let host, let port):
      task = ["-W", "[\(host)]:\(port)", "-o", "ControlMaster=no", "-o", "ControlPath=none"]
    }
    return [program] + task + words(fixed + hostKeyChecking + place + identities + way)
      + InventoryArguments(settings.openSSHArguments).list + words(unlessAsked) + family
      + ["--", destination]
  }

  private func words(_ options: [(String, String)]) -> [String] {
    options.flatMap { ["-o", "\($0)=\($1)"] }
  }

  /// No terminal, no forwards and nothing that runs by itself, on either side.
  private var fixed: [(String, String)] {
    [
      ("IgnoreUnknown", "ForkAfterAuthentication"), ("ForkAfterAuthentication", "no"),
      ("BatchMode", "no"), ("NumberOfPasswordPrompts", "1"),
      // Failures are understood from what ssh tells about the login.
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

  /// What only the inventory's arguments can ask for: what files say is meant for people's logins.
  private var unlessAsked: [(String, String)] { [("ForwardAgent", "no")] }

  /// The same rules for host keys as ours.
  private var hostKeyChecking: [(String, String)] {
    let isPinned = settings.pinnedKey != nil
    let policy = settings.hostKeyPolicy == .acceptNew && !isPinned ? "accept-new" : "yes"
    var options = [
      ("StrictHostKeyChecking", policy),
      ("UserKnownHostsFile", files(isPinned ? [folder.knownHosts] : settings.userKnownHostsFiles)),
      ("GlobalKnownHostsFile", files(isPinned ? [] : settings.globalKnownHostsFiles)),
      ("CheckHostIP", "no"), ("UpdateHostKeys", "no"), ("NoHostAuthenticationForLocalhost", "no"),
    ]
    if isPinned { options += [("KnownHostsCommand", "none"), ("VerifyHostKeyDNS", "no")] }
    if let alias = settings.hostKeyAlias { options.append(("HostKeyAlias", alias)) }
    return options
  }

  private var place: [(String, String)] {
    [
      ("HostName", Tokens.escaped(settings.address)), ("Port", String(settings.port)),
      ("User", "\"\(settings.user)\""),
    ]
  }

  private var identities: [(String, String)] {
    var options = [("IdentityAgent", settings.agentSocket.map(path) ?? "none")]
    options += settings.identityFiles.map { ("IdentityFile", path($0)) }
    options += settings.certificateFiles.map { ("CertificateFile", path($0)) }
    if settings.identitiesOnly { options.append(("IdentitiesOnly", "yes")) }
    return options
  }

  /// How the bytes get there: ssh's own jumps would not keep to the same rules.
  private var way: [(String, String)] {
    if let jumpHost = settings.jumpHost {
      let part = Part.jumpHost(host: settings.address, port: settings.port)
      let jump = OpenSSHArguments(
        settings: jumpHost, program: program, folder: folder, part: part)
      return [("ProxyCommand", Tokens.escaped(jump.list.map(shellQuoted).joined(separator: " ")))]
    }
    return settings.proxyCommand.map { [("ProxyCommand", Tokens.escaped($0))] } ?? []
  }

  private var family: [String] {
    switch settings.family {
    case .any: []
    case .v4: ["-4"]
    case .v6: ["-6"]
    }
  }

  /// The name by which ssh's configuration knows the host.
  private var destination: String { settings.openSSHArguments.last ?? settings.address }

  private func files(_ paths: [String]) -> String {
    paths.isEmpty ? "none" : paths.map(path).joined(separator: " ")
  }

  /// A path as a value, its spaces kept.
  private func path(_ path: String) -> String { "\"\(Tokens.escaped(path))\"" }
}

/// The inventory's own arguments for ssh, without those that would speak against ours.
struct InventoryArguments {
  /// How much ssh tells is what errors are understood from.
  private static let verbosityFlags: Set<Unicode.Scalar> = ["q", "v"]

  private(set) var list: [String] = []

  /// - Parameter call: Arguments, `--` and the destination.
  init(_ call: [String]) {
    // The way is already told, and ssh takes it only once.
    list = SSHArgument.list(of: call)
      .filter { !Self.verbosityFlags.contains($0.letter) && $0.letter != "J" }.flatMap(\.words)
  }

  /// Variables of ours are to be sent along.
  static func sendVariables(_ call: [String]) -> Bool {
    InventoryArguments(call).list.contains { $0.lowercased().contains("sendenv") }
  }
}

/// The variables that a program inherits.
struct OpenSSHEnvironment: Hashable, Sendable {
  /// `NAME=value`.
  var lines: [String]

  static var current: OpenSSHEnvironment {
    OpenSSHEnvironment(lines: ChildProcess.currentEnvironment())
  }

  /// The path of the first `ssh` in `PATH`; blocks.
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
