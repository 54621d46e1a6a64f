package import HelixModel

/// The reason that sudo or doas did not run a command.
package enum BecomeProblem: Error, Hashable, Sendable {
  case passwordNeeded, passwordRefused, notInstalled, terminalNeeded
  /// sudo prompted, but the password was not sent because another host has refused it.
  case passwordWithheld(refusedBy: HostName)
  case notAllowed(String)
  /// `sh` is not in sudo's `secure_path`.
  case shellNotInPath(String)
  case other(String)

  /// Classifies the English error output of sudo, sudo-rs or doas.
  ///
  /// `prompts` is the number of times that `prompt` appeared.
  ///
  /// The messages of sudo-rs are in src/common/error.rs and src/pam/error.rs of versions 0.2.5 to 0.2.14.
  package init(
    lines: [String], status: Int, prompt: String, prompts: Int, _ escalation: PrivilegeEscalation
  ) {
    // Drop the prompt lines. sudo-rs prints "[sudo: PROMPT] Password: ", with a newline after PROMPT.
    let lines = lines.filter { !$0.isEmpty && !$0.contains(prompt) && !$0.hasPrefix("] ") }
    func lastLine(containing words: String...) -> String? {
      lines.last { line in words.contains { line.contains($0) } }
    }
    if prompts > escalation.promptsToAnswer {
      self = escalation.promptsToAnswer == 0 ? .passwordNeeded : .passwordRefused
    } else if lastLine(containing: "you must have a tty") != nil {
      self = .terminalNeeded
    } else if lastLine(
      containing: "incorrect password", "Sorry, try again", "ncorrect authentication attempt",
      "Authentication failed, try again", "Authentication required but not attempted",
      // sudo-rs prints these instead of prompting again, for example under pam_faillock.
      "PAM error: Permission denied", "PAM error: Authentication failure") != nil
    {
      self = escalation.password == nil ? .passwordNeeded : .passwordRefused
    } else if lastLine(
      containing: "a password is required", "a terminal is required",
      "interactive authentication is required",
      "Interaction is required", "doas: Auth") != nil
    {
      self = .passwordNeeded
    } else if !escalation.mayPrompt,
      lastLine(containing: "PAM error: Authentication token manipulation") != nil
    {
      // With -n, sudo-rs 0.2.5 reports a missing password as this pam_unix error, unless the PAM stack replaces it.
      self = .passwordNeeded
    } else if let message = lastLine(
      containing: "not in the sudoers", "is not allowed to execute", "is not allowed to run sudo",
      " may not run ", "I'm afraid I can't do that", "doas: Operation not permitted")
    {
      self = .notAllowed(message)
    } else if let message = lastLine(
      containing: "sudo: sh: command not found", "doas: sh: command not found",
      "'sh': command not found")
    {
      self = .shellNotInPath(message)
    } else if status == 127,
      lastLine(containing: "\(escalation.method.rawValue): command not found") != nil
    {
      self = .notInstalled
    } else {
      self = .other(lines.last ?? "exit status \(status)")
    }
  }
}

extension BecomeProblem {
  package var hostFailure: HostFailure {
    switch self {
    case .passwordRefused, .passwordWithheld: .sudoPasswordRefused
    default: .accessDenied
    }
  }

  /// Returns the diagnostic for a failed escalation by the login user `user`.
  package func diagnostic(_ escalation: PrivilegeEscalation, user: String) -> Diagnostic {
    var diagnostic = explanation(escalation, user: user)
    diagnostic.kind = hostFailure
    return diagnostic
  }

  private func explanation(_ escalation: PrivilegeEscalation, user: String) -> Diagnostic {
    let tool = escalation.method.rawValue
    let passwordlessFix = Self.passwordlessFix(user, with: escalation.method)
    let passwordFix: Remedy =
      "correct ansible_become_password, or the password entered for --ask-become-pass"
    switch self {
    case .passwordNeeded:
      return Diagnostic(
        "\(tool) requires a password for \(user)",
        reason: escalation.method == .doas
          ? "doas reads passwords only from a terminal, and there is none"
          : "ansible_become_password is not set for the host",
        remedy: escalation.method == .doas
          ? passwordlessFix
          : "provide the password with --ask-become-pass or ansible_become_password; or"
            + " \(passwordlessFix)")
    case .passwordRefused:
      return Diagnostic(
        "sudo refused the password of \(user)",
        reason: "the password is wrong or the account is locked; helix-infra does not try the"
          + " password again, to avoid locking the account",
        remedy: "\(passwordFix); if it is correct, check for a lock as root on the host:"
          + " \(.shell("faillock --user \(shellQuoted(user))"))")
    case .passwordWithheld(let host):
      return Diagnostic(
        "the sudo password was not sent for \(user)",
        reason: "\(host) refused the same password, and each failure counts toward locking the"
          + " account",
        remedy: "\(passwordFix); if only \(host) has a different password, set"
          + " ansible_become_password for that host")
    case .notAllowed(let message):
      return Diagnostic(
        "\(user) is not allowed to use \(tool) to become \(escalation.user)", reason: message,
        remedy: "\(passwordlessFix), or connect as \(escalation.user)")
    case .notInstalled:
      return Diagnostic(
        "\(tool) is not installed",
        reason: "the login user is \(user), but the step must run as \(escalation.user)",
        remedy: "install \(tool) on the host, or connect as \(escalation.user)")
    case .terminalNeeded:
      return Diagnostic(
        "sudo requires a terminal", reason: "requiretty is set in the host's sudoers",
        remedy: "add \"Defaults:\(user) !requiretty\" to /etc/sudoers.d/\(user) on the host")
    case .shellNotInPath(let message):
      return Diagnostic(
        "\(tool) cannot find sh", reason: "\(message); secure_path does not include /bin",
        remedy: "add /usr/bin and /bin to secure_path in the host's sudoers")
    case .other(let message):
      return Diagnostic(
        "\(tool) did not run the command", reason: message,
        remedy: "test it on the host:"
          + " \(.shell("\(tool) -u \(shellQuoted(escalation.user)) sh -c true"))")
    }
  }

  /// The sudoers or doas.conf line for privilege escalation without a password.
  private static func passwordlessFix(_ user: String, with method: BecomeMethod.Method) -> Remedy {
    switch method {
    case .sudo: "add \"\(user) ALL=(ALL) NOPASSWD:ALL\" to /etc/sudoers.d/\(user) on the host"
    case .doas: "add \"permit nopass \(user)\" to /etc/doas.conf on the host"
    }
  }
}
