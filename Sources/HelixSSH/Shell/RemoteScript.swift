import HelixModel
import HelixSystem

/// A command as it travels: wrapped so that it announces itself, and as the user it should run as.
struct RemoteScript: Sendable {
  /// The limit for the command line, which leaves 30 KiB for the command next to the launcher.
  ///
  /// A request is one packet, and servers need only accept 32768 bytes (RFC 4253, section 6.1).
  static let lengthLimit = 32_000

  let escalation: PrivilegeEscalation?
  /// Comes before the command's own output, on both streams.
  let marker: String
  /// What sudo asks for its password with; nothing else on the host can know it.
  let prompt: String
  /// Comes last on the errors with the command's status, when it has come to its end.
  let ending: String
  /// The command line for the login shell.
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
    let restore = escalation == nil ? "" : "; \(PrivilegeEscalation.restoreLanguage)"
    let announced = """
      echo \(marker) $$; echo \(marker) >&2\(restore)
      (
      \(command)
      )
      helix_status=$?; printf '\\n%s\\n' "\(ending) $helix_status" >&2; exit $helix_status
      """
    let prefix = escalation?.commandPrefix(prompt: prompt) ?? []
    let shell = ["sh", "-c", announced] + (arguments.isEmpty ? [] : ["helix"] + arguments)
    let launcher = escalation?.launcher(prompt: prompt, marker: marker)
    line = loginShellLine(
      running: launcher ?? PrivilegeEscalation.plainLauncher, arguments: prefix + shell)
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
