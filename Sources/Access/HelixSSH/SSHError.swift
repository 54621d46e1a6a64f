import HelixSystem

/// An error from connecting to a host or running a remote command.
///
/// The user-facing messages are in `SSHError+Diagnostic`.
indirect enum SSHError: Error, Hashable, Sendable {
  /// The connection stage in which a timeout or disconnect occurred.
  enum Stage: String, Hashable, Sendable {
    case resolve, dial, greet, exchangeKeys, logIn, open, run
  }

  /// A failed connection attempt to one address.
  struct Attempt: Hashable, Sendable {
    var address: String
    var reason: String
  }

  case unresolvedHostname(reason: String)
  case unreachable([Attempt])
  case timedOut(Stage, after: Duration)
  case notSSH(serverMessage: String)
  case disconnected(Stage, serverMessage: String?)
  /// The server closed the connection during or after a user prompt.
  case loginGraceTimeExpired(serverMessage: String?)
  /// The server has not answered keepalives.
  case keepaliveTimeout(Duration)
  /// The server floods the connection with unrequested data.
  case flooded(bytes: Int)
  /// A jump host could not be reached, or refused to forward.
  case jumpHost(SSHSettings, SSHError)
  /// The `ProxyCommand` failed to connect to the host.
  case proxyFailed(command: String, status: Int?, lines: [String])
  /// A jump host refused to forward to the next host.
  case tunnelRefused(to: String, detail: String)
  case noCommonAlgorithm(AlgorithmMismatch)
  case hostKey(HostKeyProblem)
  case keyFile(KeyFileProblem)
  case agent(path: String, reason: String)
  case loginRefused(LoginAttempts)
  case noKeys(LoginAttempts)
  /// The server requires a password change before login.
  case passwordExpired
  /// The connection requires the system's `ssh`, for the given reason.
  case needsOpenSSH(String)
  case channelRefused(detail: String)
  case commandTimedOut(after: Duration)
  case commandTooLong(Int)
  case inputUnreadable(path: String, reason: String)
  /// The command did not start; `lines` holds the login shell's output.
  case notStarted(status: Int, lines: [String])
  /// The command started, but its standard output did not arrive.
  case outputLost
  /// The output of a script failed its verification.
  case damagedOutput
  case escalation(PrivilegeEscalation, BecomeProblem)
  /// The channel closed, and it is unknown whether the command finished.
  case missingExitStatus
  /// A local helper, such as a `ProxyCommand` or `ssh`, failed to start.
  case cannotStart(program: String, reason: String)
  case upload(UploadProblem)
  /// The system's `ssh` reported an error.
  case openSSH(OpenSSHProblem)
  case libssh2(operation: String, code: Int32, detail: String)
  case closed
}

/// The reason that a host key is not trusted.
enum HostKeyProblem: Error, Hashable, Sendable {
  case unknown(HostKey, name: String, file: String?)
  case changed(HostKey, name: String, known: [KnownHosts.KnownKey])
  case revoked(HostKey, at: KnownHosts.Place)
  /// The host has only a `@cert-authority` entry, which libssh2 cannot verify.
  case onlyAuthority(name: String, at: KnownHosts.Place)
  /// All known keys of the host use unsupported algorithms.
  case onlyUnsupported(name: String, known: [KnownHosts.KnownKey])
  /// The key does not match the key pinned in the inventory.
  case notPinned(HostKey, name: String, pinned: HostKey)
  /// The key pinned in the inventory uses an unsupported algorithm.
  case pinUnsupported(HostKey, name: String)
  case unreadable(path: String, reason: String)
  case unwritable(path: String, reason: String)
}

/// The reason that a private key file cannot be used.
enum KeyFileProblem: Error, Hashable, Sendable {
  case missing(path: String)
  case unreadable(path: String, reason: String)
  case tooOpen(path: String, mode: UInt32)
  /// The key requires a passphrase, but none was entered.
  case encrypted(path: String, PromptFailure)
  case wrongPassphrase(path: String, tries: Int)
  /// The key is encrypted with an unsupported cipher.
  case cipher(path: String, name: String?)
  /// The RSA key is too short.
  case weak(path: String, bits: Int)
  case unsupported(path: String, algorithm: String?)
  case malformed(path: String)
}

/// The authentication attempts of a failed login.
struct LoginAttempts: Hashable, Sendable {
  /// The names of the credentials that the server rejected.
  var refused: [String] = []
  /// The names of the credentials that the server accepted with partial success.
  var accepted: [String] = []
  /// A message for each key or key source that could not be used.
  var skipped: [String] = []
  /// The authentication methods that the server allows.
  var allowedMethods: [String] = []
  /// The server's disconnect message.
  var disconnectMessage: String?
}

extension SSHError {
  /// Whether the connection was lost, so that a retry on a new connection may succeed.
  var isConnectionLoss: Bool {
    switch self {
    case .disconnected, .keepaliveTimeout: true
    default: false
    }
  }

  /// Whether sshd appears to have dropped the connection because of `MaxStartups`.
  ///
  /// sshd does not always send a message before dropping the connection.
  var isMaxStartupsRejection: Bool {
    switch self {
    case .disconnected(.greet, _): true
    case .notSSH(let serverMessage): Self.isRejection(banner: serverMessage)
    default: false
    }
  }

  /// Returns whether a line is a rejection message that sshd sends in place of its banner.
  ///
  /// Since OpenSSH 9.8, sshd sends "Not allowed at this time" for both MaxStartups and PerSourcePenalties.
  static func isRejection(banner: String) -> Bool {
    banner.hasPrefix("Exceeded MaxStartups") || banner.hasPrefix("Not allowed at this time")
  }
}
