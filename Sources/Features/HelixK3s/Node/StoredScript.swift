import HelixModel

/// Renders a script that hosts store: with its comments and empty lines, but without lint directives.
///
/// Each `@name@` becomes its input, unquoted. An empty input also removes the space or line break that follows it. As in
/// `renderScript`, a missing or unused input is a programming error.
///
/// Plans compare these files by digest, so any edit, also of a comment, rewrites them on every node.
func renderStoredScript(_ source: [UInt8], _ inputs: [String: String]) -> String {
  let text = String(decoding: source, as: UTF8.self)
    .split(separator: "\n", omittingEmptySubsequences: false)
    .filter { !$0.drop { $0 == " " }.hasPrefix("# shellcheck ") }.joined(separator: "\n")
  var parts = text.split(separator: "@", omittingEmptySubsequences: false).map(String.init)[...]
  var script = parts.removeFirst()
  var names: Set<String> = []
  while let name = parts.popFirst() {
    // `$@` is the shell's argument list.
    guard !script.hasSuffix("$"), let following = parts.popFirst() else {
      script += "@" + name
      continue
    }
    names.insert(name)
    let value = inputs[name] ?? ""
    script += value.isEmpty ? String(following.dropFirst()) : value + following
  }
  precondition(names == Set(inputs.keys), "a stored script takes the inputs \(names.sorted())")
  return script
}
