package import HelixModel

/// Privilege escalation for one command, on this machine or on a host.
package struct PrivilegeEscalation: Hashable, Sendable {
  package var method: BecomeMethod.Method
  package var user: String
  /// The password for sudo; nil if none is configured.
  package var password: SecretValue?
  /// Whether to kill sudo at its first prompt, so that the command runs only if no password is needed.
  ///
  /// `sudo -n` is not an alternative: with sudo-rs 0.2.5, pam_faillock counts it as a failed login.
  package var withholdsPassword = false

  package init(method: BecomeMethod.Method, user: String, password: SecretValue? = nil) {
    self.method = method
    self.user = user
    // doas reads passwords only from a terminal.
    self.password = method == .sudo ? password : nil
  }

  /// Whether sudo may prompt for a password instead of failing immediately.
  package var mayPrompt: Bool { password != nil || withholdsPassword }

  /// The number of password prompts to answer.
  package var promptsToAnswer: Int { password == nil || withholdsPassword ? 0 : 1 }

  /// Returns the sudo or doas arguments that precede the command.
  package func commandPrefix(prompt: String) -> [String] {
    switch (method, mayPrompt) {
    case (.sudo, false): ["sudo", "-n", "-u", user, "--"]
    case (.sudo, true): ["sudo", "-S", "-p", "\(prompt)\n", "-u", user, "--"]
    case (.doas, _): ["doas", "-n", "-u", user]
    }
  }

  /// Returns a script that runs its arguments as a command and exits with the same status.
  ///
  /// The arguments must start with `commandPrefix`.
  ///
  /// The command must print `marker` on standard error first, and then run `restoreLanguage`.
  package func launcher(prompt: String, marker: String) -> String {
    let run =
      !mayPrompt
      ? Self.plainLauncher
      : renderScript(.sudoGuard(prompt: prompt, answers: promptsToAnswer, marker: marker))
    // Prefix LANGUAGE with C to disable gettext translations. Unlike LC_ALL=C, this can be undone exactly.
    return """
      command -v "$1" >/dev/null || { echo "$1: command not found" >&2; exit 127; }
      export LANGUAGE="C${LANGUAGE+:$LANGUAGE}"
      \(run)
      """
  }

  /// Shell code that undoes the launcher's change to `LANGUAGE`, if sudo preserved the variable.
  package static let restoreLanguage =
    "case ${LANGUAGE-} in C) unset LANGUAGE ;; C:*) LANGUAGE=${LANGUAGE#C:} ;; esac"

  /// A script that runs its arguments and silently converts a fatal signal to an exit status.
  ///
  /// The conversion is needed because an SSH ControlMaster does not report signals.
  package static let plainLauncher = #"exec 3>&2 2>/dev/null; (exec "$@" 2>&3 3>&-); exit"#
}
