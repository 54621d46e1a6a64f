import HelixModel
import HelixSystem

/// The arguments and stdin of a local process.
struct LocalInvocation {
  var arguments: [String]
  /// The file to use as stdin; nil to use `input`.
  var stdinPath: String?
  var input: [UInt8] = []

  init(_ arguments: [String], input: [UInt8]) { (self.arguments, self.input) = (arguments, input) }

  init(_ command: Command) {
    arguments = ["/bin/sh", "-c", command.line]
    switch command.input {
    case .nothing: stdinPath = "/dev/null"
    case .file(let path): stdinPath = path
    case .text(let text): input = Array(text.utf8)
    case .secret(let value): input = value.reveal()
    }
  }
}

/// Runs a local command as another user.
struct LocalBecome {
  let escalation: PrivilegeEscalation
  private let prompt: String
  /// A unique delimiter line.
  ///
  /// On stderr, it marks the start of the command's output. On stdin, it separates the password from the command's
  /// input.
  private let successMarker: String

  init(_ escalation: PrivilegeEscalation, nonce: String = randomNonce()) {
    self.escalation = escalation
    prompt = "password-\(nonce):"
    successMarker = "helix-\(nonce)"
  }

  private static let newline = UInt8(ascii: "\n")

  /// A call that only verifies the password.
  ///
  /// It sends no other input, because sudo would treat that input as further password attempts.
  ///
  /// The stdin pipe is reopened for reading and writing, so that sudo never sees end-of-file.
  var passwordCheck: LocalInvocation {
    let password = escalation.withholdsPassword ? nil : escalation.password
    return LocalInvocation(
      ["/bin/sh", "-c", "cat | {\n\(launcherScript(escalation))\n} <>/dev/stdin", "sh"]
        + escalationArguments(escalation, running: ":"),
      input: password.map { $0.reveal() + [Self.newline] } ?? [])
  }

  /// Wraps the command to run as the target user.
  ///
  /// If sudo may prompt, `passwordCheck` must succeed first.
  ///
  /// The password is sent on stdin, but sudo leaves it unread if no password is required. The wrapper therefore
  /// discards stdin up to the marker.
  func escalatedInvocation(_ command: Command) -> LocalInvocation {
    var call = LocalInvocation(command)
    var escalation = escalation
    if escalation.withholdsPassword { escalation.password = nil }
    escalation.withholdsPassword = false
    var script = #"exec /bin/sh -c "$1""#
    let arguments = ["sh", command.line, call.stdinPath ?? ""]
    if let password = escalation.password {
      script = """
        while IFS= read -r line && [ "$line" != \(successMarker) ]; do :; done; unset line
        if [ -n "$2" ]; then \(script) <"$2"; else \(script); fi
        """
      call.stdinPath = nil
      call.input = password.reveal() + Array("\n\(successMarker)\n".utf8) + call.input
    }
    call.arguments =
      ["/bin/sh", "-c", launcherScript(escalation), "sh"]
      + escalationArguments(escalation, running: script) + arguments
    return call
  }

  /// Returns the wrapped command's output, or the reason that privilege escalation failed.
  func unwrapOutput(_ output: CommandOutput) -> Result<CommandOutput, BecomeProblem> {
    if let start = output.errors.firstRange(of: "\(successMarker)\n") {
      var own = output
      own.errors = String(output.errors[start.upperBound...])
      return .success(own)
    }
    // Cut the message at the marker, because a denial from sudo quotes the whole wrapped command.
    let end = output.errors.firstRange(of: successMarker)?.lowerBound ?? output.errors.endIndex
    let lines = plainLines(String(output.errors[..<end]))
    return .failure(
      BecomeProblem(
        lines: lines, status: output.status, prompt: prompt,
        prompts: lines.count { $0.contains(prompt) }, escalation))
  }

  private func launcherScript(_ escalation: PrivilegeEscalation) -> String {
    escalation.launcher(prompt: prompt, marker: successMarker)
  }

  private func escalationArguments(_ escalation: PrivilegeEscalation, running script: String)
    -> [String]
  {
    escalation.commandPrefix(prompt: prompt)
      + [
        "/bin/sh", "-c",
        "echo \(successMarker) >&2\n\(PrivilegeEscalation.restoreLanguage)\n\(script)",
      ]
  }
}
