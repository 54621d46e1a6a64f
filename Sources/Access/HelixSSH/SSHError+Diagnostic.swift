import HelixModel
import HelixSystem

extension SSHError {
  /// Returns the user-facing diagnostic, with the host, command, cause and fix.
  func diagnostic(_ settings: SSHSettings, command: String? = nil) -> Diagnostic {
    let message = message(settings)
    var diagnostic = Diagnostic(
      message.summary, reason: message.reason, remedy: message.remedy,
      at: .host(settings.host, address: settings.target),
      evidence: evidence(command))
    diagnostic.kind = hostFailure
    return diagnostic
  }

  private var hostFailure: HostFailure? {
    switch self {
    case .openSSH(.other): nil
    // A read error can be temporary, as when the process has too many open files.
    case .hostKey(.unreadable), .openSSH(.password): .accessDenied
    case .hostKey, .openSSH: .untrustedKey
    case .escalation(_, let problem): problem.hostFailure
    case .loginRefused, .noKeys, .passwordExpired, .loginGraceTimeExpired, .keyFile, .agent,
      .noCommonAlgorithm, .needsOpenSSH, .notStarted, .disconnected(.logIn, _):
      .accessDenied
    case .notSSH(let banner): Self.isRejection(banner: banner) ? .accessDenied : nil
    case .jumpHost(_, let error): error.hostFailure
    default: nil
    }
  }

  /// The text of a diagnostic.
  struct Message {
    var summary: String
    var reason: String?
    var remedy: Remedy?
  }

  private func evidence(_ command: String?) -> Diagnostic.Evidence? {
    guard let command else { return nil }
    switch self {
    case .notStarted(let status, let lines):
      return .init(command: command, status: status, lastLines: lines)
    case .escalation(_, .other(let line)), .escalation(_, .notAllowed(let line)):
      return .init(command: command, status: nil, lastLines: [line])
    case .upload(.writeFailed(_, let status, let lines)):
      return .init(command: command, status: status, lastLines: lines)
    default: return .init(command: command, status: nil, lastLines: [])
    }
  }

  private func message(_ settings: SSHSettings) -> Message {
    switch self {
    case .unresolvedHostname(let reason):
      Message(
        summary: "cannot resolve \"\(settings.address)\"", reason: reason,
        remedy: "set ansible_host to an IP address, or add the name to DNS or /etc/hosts")
    case .unreachable(let attempts):
      Message(
        summary: "cannot connect to \(settings.target)",
        reason: attempts.map { "\($0.address): \($0.reason)" }.joined(separator: "; "),
        remedy: "check that the host is up, that ansible_host and ansible_port are correct, and"
          + " that firewalls allow SSH")
    case .timedOut(let stage, let limit):
      Message(
        summary:
          "timed out after \(HelixSSH.formatted(limit)) waiting for \(settings.target) to"
          + " \(stage.expectedAction)",
        reason: "the host is responding too slowly",
        remedy: "check the host's load and sshd, or raise the timeout with -o ConnectTimeout=60")
    case .notSSH(let serverMessage) where Self.isRejection(banner: serverMessage):
      Message(
        summary: "\(settings.target) is temporarily refusing SSH connections",
        reason:
          "sshd sent \"\(serverMessage)\": it penalizes this address after failed or incomplete logins"
          + " (PerSourcePenalties), or too many logins are in progress (MaxStartups)",
        remedy: "wait and try again; a penalty lasts up to 10 minutes by default. To exempt this"
          + " address, add it to PerSourcePenaltyExemptList in the host's sshd_config")
    case .notSSH(let serverMessage):
      Message(
        summary: "\(settings.target) is not an SSH server",
        reason: "the server sent \"\(serverMessage)\"",
        remedy: "check ansible_host and ansible_port")
    case .disconnected(let stage, let serverMessage):
      disconnectedMessage(stage, serverMessage, settings)
    case .loginGraceTimeExpired(let serverMessage):
      Message(
        summary: "\(settings.target) closed the connection while a prompt was waiting for input",
        reason: serverMessage.map { "the server reported \"\($0)\"" }
          ?? "sshd closes the connection when a login takes longer than LoginGraceTime",
        remedy: "add the key to ssh-agent first: ssh-add")
    case .keepaliveTimeout(let time):
      Message(
        summary: "lost the connection to \(settings.target)",
        reason: "the host has not responded for"
          + " \(HelixSSH.formatted(.seconds(time.components.seconds)))",
        remedy: "check the host and the network, then try again")
    case .closed:
      Message(
        summary: "the connection to \(settings.target) is closed",
        reason: "the run was stopped", remedy: "run \(.resume)")
    case .noCommonAlgorithm(let mismatch): mismatch.message
    case .jumpHost(let jumpHost, let error): error.message(throughJumpHost: jumpHost)
    case .flooded(let bytes):
      Message(
        summary: "\(settings.target) sent too much unexpected data",
        reason: "\(bytes / 1_000_000) MB of unrequested data arrived, so the connection was closed",
        remedy: "check that the service on this address and port is an SSH server")
    case .proxyFailed(let command, let status, let lines):
      Message(
        summary: "the ProxyCommand for \(settings.target) failed",
        reason: lines.last.map { "the command printed \"\($0)\"" }
          ?? status.map { "the command exited with status \($0) and printed nothing" }
          ?? "the command closed the connection and printed nothing",
        remedy: "test the command in a terminal: \(.shell(command))")
    case .tunnelRefused(let target, let detail):
      Message(
        summary: "\(settings.target) refused forwarding to \(target)", reason: detail,
        remedy: "check AllowTcpForwarding and PermitOpen in the host's sshd_config, and that the"
          + " host can reach \(target)")
    case .hostKey(let problem): problem.message(settings)
    case .keyFile(let problem): problem.message
    case .agent(let path, let reason):
      Message(
        summary: "request to ssh-agent at \(path) failed", reason: reason,
        remedy: "check ssh-agent: \(.shell("ssh-add -l"))")
    case .openSSH(let problem): problem.message(settings)
    case .loginRefused(let attempts): attempts.refusedMessage(settings)
    case .noKeys(let attempts): attempts.noKeysMessage(settings)
    case .passwordExpired:
      Message(
        summary: "the password of \(settings.target) has expired",
        reason: "the server requires a password change before login",
        remedy: "log in with ssh and change the password")
    case .needsOpenSSH(let reason):
      Message(
        summary: "\(settings.target) requires the OpenSSH client", reason: reason,
        remedy: "install the OpenSSH client, and remove transport: libssh2 if it is set")
    case .channelRefused(let detail):
      Message(
        summary: "\(settings.target) refused to open an SSH session channel", reason: detail,
        remedy: "check MaxSessions in the host's sshd_config")
    case .commandTimedOut(let limit):
      Message(
        summary: "the command timed out after \(HelixSSH.formatted(limit))",
        reason: "helix-infra tried to stop the command, but it may still be running on the host",
        remedy: "check the host's load, then try again")
    case .commandTooLong(let count):
      Message(
        summary: "the command is too long (\(count) bytes)",
        reason: "the limit for a command is \(RemoteScript.lengthLimit) bytes",
        remedy: "pass the script to sh on standard input")
    case .inputUnreadable(let path, let reason):
      Message(
        summary: "cannot read \(path)", reason: reason,
        remedy: "check that the file exists and is readable")
    case .notStarted(let status, let lines):
      Message(
        summary: "the host did not run the command",
        reason: lines.last.map {
          "the login shell printed \"\($0)\" and exited with status \(status)"
        } ?? "the login shell exited with status \(status)",
        remedy:
          "check that \(settings.user) has a login shell, that its startup files do not exit, and"
          + " that authorized_keys has no forced command")
    case .outputLost:
      Message(
        summary: "the command ran, but the host did not return its output",
        reason: "the login shell redirects standard output",
        remedy:
          "in the startup files of \(settings.user), redirect output only in interactive shells")
    case .damagedOutput:
      Message(
        summary: "the output from the host is unreliable",
        reason: "the login shell starts a background job that prints, or reads standard input",
        remedy: "in the startup files of \(settings.user), such as .bashrc, do that only in"
          + " interactive shells")
    case .escalation(let escalation, let problem):
      Message(problem.diagnostic(escalation, user: settings.user))
    case .missingExitStatus:
      Message(
        summary: "the host did not report the command's exit status",
        reason: "the SSH channel closed early",
        remedy: "check the sshd log of the host, then try again")
    case .cannotStart(let program, let reason):
      Message(
        summary: "cannot start \(program)", reason: reason,
        remedy: program == "ssh"
          ? "install the OpenSSH client (openssh-client on Debian, openssh-clients on Fedora), or"
            + " set transport: libssh2 for the host"
          : "check that the program exists and is executable")
    case .upload(let problem): problem.message
    case .libssh2(let operation, let code, let detail):
      Message(
        summary: "the SSH client failed to \(operation)",
        reason: "libssh2 error: \(detail) (\(code))",
        remedy: "check the sshd log of the host")
    }
  }

  private func disconnectedMessage(
    _ stage: Stage, _ serverMessage: String?, _ settings: SSHSettings
  ) -> Message {
    let reason =
      serverMessage.map { "the server reported \"\($0)\"" } ?? "the server gave no reason"
    let remedy: Remedy
    switch stage {
    case .greet, .exchangeKeys:
      remedy =
        "check the sshd log of the host; common causes are MaxStartups, fail2ban and hosts.deny"
    case .logIn: remedy = "check the sshd log of the host"
    default: remedy = "check whether the host went down or sshd was restarted, then try again"
    }
    return Message(
      summary: "\(settings.target) closed the connection \(stage.timingDescription)",
      reason: reason,
      remedy: remedy)
  }

  /// Returns the message for an error at a jump host.
  private func message(throughJumpHost jumpHost: SSHSettings) -> Message {
    if case .jumpHost(let further, let error) = self {
      return error.message(throughJumpHost: further)
    }
    var message = message(jumpHost)
    message.summary = "through jump host \(jumpHost.host): \(message.summary)"
    return message
  }
}

extension SSHError.Message {
  fileprivate init(_ diagnostic: Diagnostic) {
    self.init(summary: diagnostic.summary, reason: diagnostic.reason, remedy: diagnostic.remedy)
  }
}

extension SSHError.Stage {
  /// The action that timed out, for error messages.
  fileprivate var expectedAction: String {
    switch self {
    case .resolve: "resolve"
    case .dial: "accept the connection"
    case .greet: "send its SSH banner"
    case .exchangeKeys: "finish the key exchange"
    case .logIn: "finish the login"
    case .open, .run: "respond"
    }
  }

  fileprivate var timingDescription: String {
    switch self {
    case .resolve, .dial, .greet: "before sending its SSH banner"
    case .exchangeKeys: "during the key exchange"
    case .logIn: "during login"
    case .open, .run: "during the session"
    }
  }
}

extension SSHSettings {
  /// The login target, such as `admin@10.0.0.7`; includes the port unless it is 22.
  var target: String {
    "\(user)@\(port == 22 ? address : KnownHosts.name(host: address, port: port))"
  }
}

extension AlgorithmMismatch {
  fileprivate var message: SSHError.Message {
    if let clientAlgorithms, clientAlgorithms.isEmpty {
      return SSHError.Message(
        summary: "no \(purpose) algorithm is available",
        reason: "the SSH configuration allows no algorithm that libssh2 supports",
        remedy: "check the output of ssh -G for the host, and enable an algorithm that libssh2"
          + " supports")
    }
    let (clientSupport, clientRemedy) =
      if let clientAlgorithms {
        ("helix-infra supports \(clientAlgorithms.joined(separator: ", "))", "use a newer libssh2")
      } else {
        ("the OpenSSH client accepts none of them", "allow an offered algorithm in ssh_config")
      }
    return SSHError.Message(
      summary: "no \(purpose) algorithm in common with the server",
      reason: "the server offers \(serverAlgorithms.joined(separator: ", ")); \(clientSupport)",
      remedy: purpose == Algorithms.Purpose.hostKey.rawValue
        ? "generate an ed25519 host key as root on the server, then restart sshd:"
          + " \(.shell("ssh-keygen -A"))"
        : "enable a supported algorithm in the host's sshd_config, or \(clientRemedy)")
  }
}
