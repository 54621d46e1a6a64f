import HelixModel
import HelixSystem

/// A command wrapped with start and end markers and optional privilege escalation.
struct RemoteScript: Sendable {
  /// The maximum length of the command line, enough for the launcher plus a 30 KiB command.
  ///
  /// The request must fit in one packet, and servers may reject more than 32768 bytes (RFC 4253, section 6.1).
  static let lengthLimit = 32_000

  let escalation: PrivilegeEscalation?
  /// The start marker, printed on both streams before the command's output.
  let marker: String
  /// The sudo password prompt, which is random so that no other output can match it.
  let prompt: String
  /// The end marker, printed on stderr with the exit status when the command finishes.
  let endMarker: String
  /// The command line for the login shell.
  let line: String

  /// Wraps a command, which receives `arguments` as positional parameters.
  init(
    _ command: String, arguments: [String] = [], escalation: PrivilegeEscalation?,
    nonce: String = Self.freshNonce()
  ) {
    self.escalation = escalation
    marker = "helix-\(nonce)"
    prompt = "password-\(nonce):"
    endMarker = "end-\(nonce)"
    // Print the PID so that the command can be killed later: libssh2 1.10 cannot send signals.
    let restore = escalation == nil ? "" : "; \(PrivilegeEscalation.restoreLanguage)"
    let announced = """
      echo \(marker) $$; echo \(marker) >&2\(restore)
      (
      \(command)
      )
      helix_status=$?; printf '\\n%s\\n' "\(endMarker) $helix_status" >&2; exit $helix_status
      """
    let prefix = escalation?.commandPrefix(prompt: prompt) ?? []
    let shell = ["sh", "-c", announced] + (arguments.isEmpty ? [] : ["helix"] + arguments)
    let launcher = escalation?.launcher(prompt: prompt, marker: marker)
    line = loginShellLine(
      running: launcher ?? PrivilegeEscalation.plainLauncher, arguments: prefix + shell)
  }

  static func freshNonce() -> String { String(UInt64.random(in: .min ... .max), radix: 36) }

  /// Returns a script that kills a command's process group.
  static func killScript(of process: Int, escalation: PrivilegeEscalation?) -> RemoteScript {
    RemoteScript(
      renderScript("\(ScriptLibrary.killCommand)\nhelix_kill_command \(process)"),
      escalation: escalation)
  }

  /// Wraps a command so that closing stdin kills the command.
  ///
  /// The caller writes exactly `inputSize` bytes, and then leaves standard input open.
  static func withLifeline(_ command: String, inputSize: Int) -> String {
    let lifeline = renderScript(.commandLifeline(size: inputSize))
    return "{\n\(lifeline)\n} | (\n\(command)\n)"
  }

}
