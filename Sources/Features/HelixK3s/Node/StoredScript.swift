import HelixModel

/// Renders a script for installation on hosts, removing only its lint directives.
///
/// Each `@name@` placeholder is replaced with its input, unquoted. If the input is empty, the following space or line
/// break is removed too.
///
/// Plans compare installed scripts by digest, so even a comment change rewrites the script on every node.
func renderStoredScript(_ file: ScriptSource) -> String {
  let text = file.text
    .split(separator: "\n", omittingEmptySubsequences: false)
    .filter { !$0.drop { $0 == " " }.hasPrefix("# shellcheck ") }.joined(separator: "\n")
  var parts = text.split(separator: "@", omittingEmptySubsequences: false).map(String.init)[...]
  var script = parts.removeFirst()
  while let name = parts.popFirst() {
    // Leave `$@` unchanged. It is the shell's argument list, not a placeholder.
    guard !script.hasSuffix("$"), let following = parts.popFirst() else {
      script += "@" + name
      continue
    }
    let value = file.inputs[name] ?? ""
    script += value.isEmpty ? String(following.dropFirst()) : value + following
  }
  return script
}
