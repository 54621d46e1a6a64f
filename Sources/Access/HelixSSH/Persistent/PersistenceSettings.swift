import HelixModel
import HelixSystem

/// The settings for keeping a host's connection open after the run.
struct PersistenceSettings: Sendable {
  /// The environment variables that a master inherits because a login may need them.
  ///
  /// All other variables are dropped, because they may hold secrets and the master outlives the run.
  private static let inheritedVariables = [
    "DISPLAY", "HOME", "KRB5CCNAME", "KRB5_CONFIG", "LOGNAME", "PATH", "SHELL", "SSH_AUTH_SOCK",
    "SSH_SK_HELPER", "SSH_SK_PROVIDER", "TMPDIR", "USER", "WAYLAND_DISPLAY", "XAUTHORITY",
    "XDG_RUNTIME_DIR",
  ]
  /// The maximum length of the control socket path.
  ///
  /// Linux allows 107 bytes, and ssh appends a temporary suffix of 17 bytes.
  private static let socketPathLimit = 90

  let master: PersistentMaster
  /// The value of ControlPersist.
  let duration: Duration
  /// The master's environment.
  let environment: OpenSSHEnvironment

  /// Returns the reason that `ssh` cannot be used for a host, or nil if it can be used.
  ///
  /// This method performs blocking I/O.
  static func unsupportedReason(for settings: SSHSettings, _ environment: OpenSSHEnvironment)
    -> String?
  {
    if settings.transport == .libssh2 { return "the host sets transport: libssh2" }
    if settings.password != nil { return "the host uses password login" }
    return environment.sshProgram == nil ? "ssh is not in PATH" : nil
  }

  /// Derives the paths of the master's files from the login settings.
  ///
  /// Runs with identical login settings share one master. This initializer performs blocking I/O.
  ///
  /// - Throws: when the directory is not private, or its path is too long.
  init(
    _ settings: SSHSettings, for duration: Duration, in connections: PersistentConnections
  ) throws(Diagnostic) {
    self.duration = duration
    environment = OpenSSHEnvironment(
      lines: Self.inheritedVariables.compactMap { name in
        connections.environment[name].map { "\(name)=\($0)" }
      })
    // Include the working directory, because relative paths depend on it. Include the duration, because ControlPersist
    // cannot be changed after the master starts.
    let identity =
      [settings.host.rawValue, LocalFile.workingFolder, "\(duration)"] + environment.lines
      + settings.loginIdentity
    let name = sha256(of: Array(identity.joined(separator: "\0").utf8)).prefix(16)
    let directory = try connections.prepareDirectory()
    master = PersistentMaster(recordPath: "\(directory)/\(name)\(PersistentMaster.recordSuffix)")
    guard master.socket.utf8.count <= Self.socketPathLimit else {
      throw Diagnostic(
        "the control socket path \(master.socket) is too long",
        reason: "ssh allows at most \(Self.socketPathLimit) bytes",
        remedy: "set XDG_RUNTIME_DIR to a directory with a shorter path")
    }
  }
}

extension SSHSettings {
  /// The values that determine a login's credentials, route and trusted host keys.
  ///
  /// This property performs blocking I/O.
  fileprivate var loginIdentity: [String] {
    let arguments = OpenSSHArguments(
      settings: self, program: "ssh", folder: PrivateFolder(path: ""))
    // Include each file's `FileStamp`, so that replacing a key file starts a new master.
    let keys = (identityFiles + defaultIdentityFiles).flatMap { [$0, "\($0)-cert.pub"] }
    let stamps = (keys + certificateFiles).map { "\($0) \(FileStamp($0)?.text ?? "")" }
    // Add the settings that ssh reads from files, because the arguments do not contain them.
    let fromFiles =
      [pinnedKey?.fingerprint ?? "", "\(gssapiAuthentication)"] + methods.map(\.rawValue)
      + algorithms.map { "\($0.key.rawValue) \($0.value.text)" }.sorted() + openSSHReasons
    return arguments.list + stamps + fromFiles + (jumpHost?.loginIdentity ?? [])
  }
}
