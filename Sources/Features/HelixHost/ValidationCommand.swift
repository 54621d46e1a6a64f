import HelixModel
import HelixTemplates

/// The `validate` argument of `copy` and `template`.
///
/// helix-infra runs the command with `sh`, but Ansible uses no shell. Ansible formats the command with `%`, splits it
/// with `shlex`, and expands `~` and `$NAME` in each word (`run_command` in basic.py).
enum ValidationCommand {
  /// Returns the command, or nil if the task sets none.
  ///
  /// - Throws: a diagnostic that delegates the play to Ansible if `sh` would interpret the command differently.
  static func parse(_ arguments: Arguments, for path: String) throws(Diagnostics) -> String? {
    guard let command = arguments.text("validate"), !command.isEmpty else { return nil }
    // The path is substituted verbatim, whether or not the task quotes the placeholder.
    let parts = command.split(separator: "%s", omittingEmptySubsequences: false)
    guard parts.count == 2, isPlain(path, and: "/._-+@:") else {
      throw arguments.error(
        in: "validate", "invalid validate command",
        reason:
          "the command must contain %s exactly once, and \(path) must not contain spaces or"
          + " shell metacharacters",
        remedy: "use a command such as validate: visudo -cf %s",
        delegation: parts.count > 1 ? .always : .never)
    }
    guard hasOnlyLiteralWords(parts.joined(separator: "_").trimmingWhitespace) else {
      throw arguments.error(
        in: "validate", "the validate command contains shell syntax",
        reason: "Ansible runs the command without a shell",
        remedy: "move the command into a script, and pass %s as its argument", delegation: .always)
    }
    return command
  }

  private static func hasOnlyLiteralWords(_ command: String) -> Bool {
    var quote: Unicode.Scalar?
    for scalar in command.unicodeScalars {
      if "$%~".unicodeScalars.contains(scalar) { return false }
      if let open = quote {
        if open == "\"", "\\`".unicodeScalars.contains(scalar) { return false }
        if scalar == open { quote = nil }
      } else if scalar == "'" || scalar == "\"" {
        quote = scalar
      } else if !isPlain(String(scalar), and: " \t/._-+@:,=") {
        return false
      }
    }
    // Reject a first word of the form `NAME=value`, because a shell treats it as an assignment.
    return quote == nil && words(of: command).first?.contains("=") != true
  }
}
