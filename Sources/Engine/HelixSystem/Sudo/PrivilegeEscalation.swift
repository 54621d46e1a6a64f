package import HelixModel

/// Privilege escalation for one command, on this machine or on a host.
package struct PrivilegeEscalation: Hashable, Sendable {
  package var method: BecomeMethod.Method
  package var user: String
  /// The password for sudo; nil if none is configured.
  package var password: SecretValue?
  /// Whether sudo is killed at its first prompt, so that the command runs only if it needs no password.
  ///
  /// `sudo -n` cannot replace this: with sudo-rs 0.2.5, pam_faillock counts it as a failure.
  package var withholdsPassword = false

  package init(method: BecomeMethod.Method, user: String, password: SecretValue? = nil) {
    self.method = method
    self.user = user
    // doas reads passwords only from a terminal.
    self.password = method == .sudo ? password : nil
  }

  /// Whether sudo may prompt; otherwise it fails if it needs a password.
  package var mayPrompt: Bool { password != nil || withholdsPassword }

  /// The number of password prompts that get an answer.
  package var answers: Int { password == nil || withholdsPassword ? 0 : 1 }

  /// Returns the sudo or doas arguments that precede the command.
  package func commandPrefix(prompt: String) -> [String] {
    switch (method, mayPrompt) {
    case (.sudo, false): ["sudo", "-n", "-u", user, "--"]
    case (.sudo, true): ["sudo", "-S", "-p", "\(prompt)\n", "-u", user, "--"]
    case (.doas, _): ["doas", "-n", "-u", user]
    }
  }

  /// A script that runs its arguments, which start with `commandPrefix`, and exits with their status.
  ///
  /// The command must print `marker` on standard error first, and then run `restoreLanguage`.
  package func launcher(prompt: String, marker: String) -> String {
    let run =
      !mayPrompt
      ? Self.plainLauncher
      : renderScript(
        PackageResources.sudo_guard_sh,
        ["helix_prompt": prompt, "helix_answers": answers, "helix_marker": marker])
    // gettext does not translate if LANGUAGE starts with C. Unlike LC_ALL=C, this can be undone exactly.
    return """
      command -v "$1" >/dev/null || { echo "$1: command not found" >&2; exit 127; }
      export LANGUAGE="C${LANGUAGE+:$LANGUAGE}"
      \(run)
      """
  }

  /// Undoes the launcher's change to `LANGUAGE`, if sudo has passed the variable on.
  package static let restoreLanguage =
    "case ${LANGUAGE-} in C) unset LANGUAGE ;; C:*) LANGUAGE=${LANGUAGE#C:} ;; esac"

  /// A script that runs its arguments, and reports a fatal signal as an exit status without a message.
  ///
  /// A ControlMaster does not report signals.
  package static let plainLauncher = #"exec 3>&2 2>/dev/null; (exec "$@" 2>&3 3>&-); exit"#
}
