import HelixSystem

/// Errors of connecting to a host and running a command there.
///
/// `SSHError+Diagnostic` holds the words for people; here are only the values to decide by.
indirect enum SSHError: Error, Hashable, Sendable {
  /// A stage of the way, for errors about time and cut connections.
  enum Stage: String, Hashable, Sendable {
    case resolve, dial, greet, exchangeKeys, logIn, open, run
  }

  /// One address and why it could not be reached.
  struct Attempt: Hashable, Sendable {
    var address: String
    var reason: String
  }

  case unresolvedHostname(reason: String)
  case unreachable([Attempt])
  case timedOut(Stage, after: Duration)
  case notSSH(said: String)
  case disconnected(Stage, said: String?)
  /// The server closed the connection while, or after, a prompt was open.
  case loginGraceTimeExpired(said: String?)
  /// The server has not answered keepalives.
  case keepaliveTimeout(Duration)
  /// The server floods the connection with unrequested data.
  case flooded(bytes: Int)
  /// A jump host could not be reached, or refused to forward.
  case jumpHost(SSHSettings, SSHError)
  /// The program that should have led to the host did not.
  case proxyFailed(command: String, status: Int?, lines: [String])
  /// A jump host refused to forward to the next host.
  case tunnelRefused(to: String, detail: String)
  case noCommonAlgorithm(AlgorithmMismatch)
  case hostKey(HostKeyProblem)
  case keyFile(KeyFileProblem)
  case agent(path: String, reason: String)
  case loginRefused(LoginAttempts)
  case noKeys(LoginAttempts)
  /// The server wants a new password before anything else.
  case passwordExpired
  /// Only the system's `ssh` can do it; the reason in words.
  case needsOpenSSH(String)
  case channelRefused(detail: String)
  case commandTimedOut(after: Duration)
  case commandTooLong(Int)
  case inputUnreadable(path: String, reason: String)
  /// The command did not start; what the far side said instead.
  case notStarted(status: Int, lines: [String])
  /// The command started, but its standard output did not arrive.
  case outputLost
  case escalation(PrivilegeEscalation, BecomeProblem)
  /// The channel closed, and it is unknown whether the command finished.
  case missingExitStatus
  /// A program of this machine that should help, such as a `ProxyCommand` or `ssh` itself.
  case cannotStart(program: String, reason: String)
  case upload(UploadProblem)
  /// What the system's `ssh` said.
  case openSSH(OpenSSHProblem)
  case libssh2(operation: String, code: Int32, detail: String)
  case closed
}

/// Why a host's key is not trusted.
enum HostKeyProblem: Error, Hashable, Sendable {
  case unknown(HostKey, name: String, file: String?)
  case changed(HostKey, name: String, known: [KnownHosts.Known])
  case revoked(HostKey, at: KnownHosts.Place)
  case onlyAuthority(name: String, at: KnownHosts.Place)
  case onlyUnsupported(name: String, known: [KnownHosts.Known])
  /// The inventory names another key.
  case notPinned(HostKey, name: String, pinned: HostKey)
  case pinUnsupported(HostKey, name: String)
  case unreadable(path: String, reason: String)
  case unwritable(path: String, reason: String)
}

/// Why a private key file cannot be used.
enum KeyFileProblem: Error, Hashable, Sendable {
  case missing(path: String)
  case unreadable(path: String, reason: String)
  case tooOpen(path: String, mode: UInt32)
  /// It has a passphrase, which was not given.
  case encrypted(path: String, PromptFailure)
  case wrongPassphrase(path: String, tries: Int)
  /// It is encrypted with an unsupported cipher.
  case cipher(path: String, name: String?)
  /// An RSA key of too few bits.
  case weak(path: String, bits: Int)
  case unsupported(path: String, algorithm: String?)
  case malformed(path: String)
}

/// What was tried with a server that refused the login.
struct LoginAttempts: Hashable, Sendable {
  /// What the server refused, keys and the password, each in words.
  var refused: [String] = []
  /// What it found good but not enough.
  var accepted: [String] = []
  /// Keys and places that could not be used, each with its reason.
  var skipped: [String] = []
  /// The methods the server would take.
  var allowedMethods: [String] = []
  /// What the server said when it hung up.
  var disconnectMessage: String?
}

extension SSHError {
  /// The connection is gone, so that trying on a new one makes sense.
  var isConnectionLoss: Bool {
    switch self {
    case .disconnected, .keepaliveTimeout: true
    default: false
    }
  }

  /// The server has too many logins under way: OpenSSH closes some at once, with or without a word.
  var isMaxStartupsRejection: Bool {
    switch self {
    case .disconnected(.greet, _): true
    case .notSSH(let said): Self.isRejection(banner: said)
    default: false
    }
  }

  /// Returns whether sshd sent this line instead of its banner to reject the connection.
  ///
  /// Since OpenSSH 9.8, the second text reports both MaxStartups and PerSourcePenalties.
  static func isRejection(banner: String) -> Bool {
    banner.hasPrefix("Exceeded MaxStartups") || banner.hasPrefix("Not allowed at this time")
  }
}
