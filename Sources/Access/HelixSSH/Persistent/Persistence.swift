import HelixModel
import HelixSystem

/// Describes how the connection to one host is kept open after the run.
struct Persistence: Sendable {
  /// The variables that a login may need.
  ///
  /// A master outlives its run, so it inherits no others: they may hold secrets.
  private static let variables = [
    "DISPLAY", "HOME", "KRB5CCNAME", "KRB5_CONFIG", "LOGNAME", "PATH", "SHELL", "SSH_AUTH_SOCK",
    "SSH_SK_HELPER", "SSH_SK_PROVIDER", "TMPDIR", "USER", "WAYLAND_DISPLAY", "XAUTHORITY",
    "XDG_RUNTIME_DIR",
  ]
  /// A socket's path has at most 107 bytes, and ssh appends 17 for a temporary name.
  private static let socketPathLimit = 90

  let master: PersistentMaster
  /// The value of ControlPersist.
  let duration: Duration
  /// The master's environment.
  let environment: OpenSSHEnvironment

  /// Returns the reason why only libssh2 can connect to a host, or nil if `ssh` can; blocks.
  static func obstacle(for settings: SSHSettings, _ environment: OpenSSHEnvironment) -> String? {
    if settings.transport == .libssh2 { return "the host sets transport: libssh2" }
    if settings.password != nil { return "the host uses password login" }
    return environment.sshProgram == nil ? "ssh is not in PATH" : nil
  }

  /// Finds the master that all runs with the same login share; blocks.
  ///
  /// - Throws: when the directory is not private, or its path is too long.
  init(
    _ settings: SSHSettings, for duration: Duration, in connections: PersistentConnections
  ) throws(Diagnostic) {
    self.duration = duration
    environment = OpenSSHEnvironment(
      lines: Self.variables.compactMap { name in
        connections.environment[name].map { "\(name)=\($0)" }
      })
    // Relative paths depend on the working directory. ControlPersist cannot be changed later.
    let identity =
      [settings.host.rawValue, LocalFile.workingFolder, "\(duration)"] + environment.lines
      + settings.loginIdentity
    let name = SHA256Sum.of(Array(identity.joined(separator: "\0").utf8)).prefix(16)
    let directory = try connections.prepareDirectory()
    master = PersistentMaster(record: "\(directory)/\(name)\(PersistentMaster.recordSuffix)")
    guard master.socket.utf8.count <= Self.socketPathLimit else {
      throw Diagnostic(
        "the control socket path \(master.socket) is too long",
        reason: "ssh allows at most \(Self.socketPathLimit) bytes",
        remedy: "set XDG_RUNTIME_DIR to a directory with a shorter path")
    }
  }
}

extension SSHSettings {
  /// The values that determine the credentials, route and trusted host keys of a login; blocks.
  fileprivate var loginIdentity: [String] {
    let arguments = OpenSSHArguments(
      settings: self, program: "ssh", folder: PrivateFolder(path: ""))
    // Include file stamps, so that replacing a key file starts a new master.
    let keys = (identityFiles + defaultIdentityFiles).flatMap { [$0, "\($0)-cert.pub"] }
    let stamps = (keys + certificateFiles).map { "\($0) \(FileStamp($0)?.text ?? "")" }
    // These settings are not in the arguments, because ssh reads them from files.
    let fromFiles =
      [pinnedKey?.fingerprint ?? "", "\(gssapiAuthentication)"] + methods.map(\.rawValue)
      + algorithms.map { "\($0.key.rawValue) \($0.value.text)" }.sorted() + needsOpenSSH
    return arguments.list + stamps + fromFiles + (jumpHost?.loginIdentity ?? [])
  }
}
