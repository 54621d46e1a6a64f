import HelixModel

/// Privilege escalation for one command.
struct PrivilegeEscalation: Hashable, Sendable {
  var method: BecomeMethod.Method
  var user: String
  /// What sudo may ask for; nil means that it must not ask.
  var password: SecretValue?

  /// The words before the command.
  fileprivate func commandPrefix(prompt: String) -> String {
    let user = shellQuoted(user)
    switch (method, password) {
    case (.sudo, nil): return "sudo -n -u \(user) -- "
    case (.sudo, .some): return "sudo -S -p \(shellQuoted(prompt)) -u \(user) -- "
    // doas reads passwords from a terminal only.
    case (.doas, _): return "doas -n -u \(user) "
    }
  }
}

/// A command as it travels: wrapped so that it announces itself, and as the user it should run as.
struct RemoteScript: Sendable {
  /// libssh2 sends a request in one packet; 1.10 refuses larger ones.
  static let lengthLimit = 30 * 1024

  let escalation: PrivilegeEscalation?
  /// Comes before the command's own output, on both streams.
  let marker: String
  /// What sudo asks for its password with; nothing else on the host can know it.
  let prompt: String
  /// Comes last on the errors with the command's status, when it has come to its end.
  let ending: String
  let line: String

  /// The arguments are the command's `$1` and on.
  init(
    _ command: String, arguments: [String] = [], escalation: PrivilegeEscalation?,
    nonce: String = Self.freshNonce()
  ) {
    self.escalation = escalation
    marker = "helix-\(nonce)"
    prompt = "password-\(nonce):"
    ending = "end-\(nonce)"
    // The process's number lets us end it later: libssh2 1.10 cannot send signals.
    let announced = """
      echo \(marker) $$; echo \(marker) >&2
      (
      \(command)
      )
      helix_status=$?; printf '\\n%s\\n' "\(ending) $helix_status" >&2; exit $helix_status
      """
    let prefix = escalation?.commandPrefix(prompt: prompt) ?? ""
    let shell = ["sh", "-c", announced] + (arguments.isEmpty ? [] : ["helix"] + arguments)
    line = prefix + shell.map(shellQuoted).joined(separator: " ")
  }

  static func freshNonce() -> String { String(UInt64.random(in: .min ... .max), radix: 36) }

  /// Kills the process group of a command.
  static func killer(of process: Int, escalation: PrivilegeEscalation?) -> RemoteScript {
    RemoteScript("\(killCommand)\nhelix_kill_command \(process)", escalation: escalation)
  }

  /// Wraps a command so that it is killed when standard input is closed while it runs.
  ///
  /// The caller writes exactly `inputSize` bytes, and then leaves standard input open.
  static func withLifeline(_ command: String, inputSize: Int) -> String {
    let lifeline = renderScript(
      PackageResources.command_lifeline_sh, ["size": inputSize], using: [killCommand])
    return "{\n\(lifeline)\n} | (\n\(command)\n)"
  }

  private static let killCommand = ScriptLibrary(
    "kill-command.sh", PackageResources.kill_command_sh)
}

/// Why privilege escalation failed.
enum BecomeProblem: Hashable, Sendable {
  case passwordNeeded, passwordRefused, missing, terminalNeeded
  case notAllowed(String)
  /// sudo's `secure_path` does not lead to `sh`.
  case pathTooShort(String)
  case other(String)

  /// What sudo or doas meant by the words it printed instead of running a command.
  init(_ result: RemoteResult) {
    let lines = result.errors.noiseLines + result.output.noiseLines
    let text = lines.joined(separator: "\n")
    let said = lines.last ?? "exit \(result.status)"
    func has(_ words: String...) -> Bool { words.contains(where: text.contains) }
    if has("you must have a tty") {
      self = .terminalNeeded
    } else if has("incorrect password", "Sorry, try again") {
      self = .passwordRefused
    } else if has("a password is required", "a terminal is required", "Authorization required") {
      self = .passwordNeeded
    } else if has(
      "not in the sudoers", "not allowed to", "may not run sudo", "Operation not permitted")
    {
      self = .notAllowed(said)
    } else if has("sudo: sh: command not found", "doas: sh: command not found") {
      self = .pathTooShort(said)
    } else if result.status == 127 {
      self = .missing
    } else {
      self = .other(said)
    }
  }
}

extension BecomeProblem {
  /// The message when privilege escalation fails.
  func message(_ escalation: PrivilegeEscalation, _ settings: SSHSettings) -> SSHError.Message {
    let (tool, user) = (escalation.method.rawValue, settings.user)
    let allowing = Self.allowing(user, as: escalation)
    switch self {
    case .passwordNeeded:
      return .init(
        summary: "\(tool) requires a password for \(user)",
        reason: escalation.method == .doas
          ? "doas reads passwords only from a terminal, and there is none"
          : "ansible_become_password is not set for the host",
        remedy: escalation.method == .doas
          ? allowing
          : "provide the password with --ask-become-pass or ansible_become_password; or"
            + " \(allowing)")
    case .passwordRefused:
      return .init(
        summary: "\(tool) refused the password of \(user)",
        reason: "the password was tried only once, to avoid locking the account",
        remedy: "correct ansible_become_password, or the password entered for --ask-become-pass")
    case .notAllowed(let said):
      return .init(
        summary: "\(user) is not allowed to use \(tool) to become \(escalation.user)", reason: said,
        remedy: "\(allowing), or connect as \(escalation.user)")
    case .missing:
      return .init(
        summary: "\(tool) is not installed",
        reason: "the login user is \(user), but the step must run as \(escalation.user)",
        remedy: "install \(tool) on the host, or connect as \(escalation.user)")
    case .terminalNeeded:
      return .init(
        summary: "sudo requires a terminal", reason: "requiretty is set in the host's sudoers",
        remedy: "add \"Defaults:\(user) !requiretty\" to /etc/sudoers.d/\(user) on the host")
    case .pathTooShort(let said):
      return .init(
        summary: "\(tool) cannot find sh", reason: "\(said); secure_path does not include /bin",
        remedy: "add /usr/bin and /bin to secure_path in the host's sudoers")
    case .other(let said):
      return .init(
        summary: "\(tool) did not run the command", reason: said,
        remedy: "test it on the host: \(tool) -n true")
    }
  }

  /// The sudoers or doas.conf line for privilege escalation without a password.
  private static func allowing(_ user: String, as escalation: PrivilegeEscalation) -> String {
    switch escalation.method {
    case .sudo:
      "add \"\(user) ALL=(ALL) NOPASSWD:ALL\" to /etc/sudoers.d/\(user) on the host"
    case .doas: "add \"permit nopass \(user)\" to /etc/doas.conf on the host"
    }
  }
}
