import HelixModel

/// An `ssh` command-line option and its value, if any.
struct SSHArgument {
  /// The options that take a value, either attached or in the next argument.
  private static let optionsWithValue: Set<Unicode.Scalar> = Set("BFIJbcilmop".unicodeScalars)

  let letter: Unicode.Scalar
  /// The value, or nil for a flag.
  let value: String?
  /// The original command-line words.
  let words: [String]

  /// Parses the options before `--` in a command line.
  static func list(of call: [String]) -> [SSHArgument] {
    var rest = (call.lastIndex(of: "--").map { call[..<$0] } ?? [])[...]
    var list: [SSHArgument] = []
    while let word = rest.popFirst() {
      let letter = word.dropFirst().first ?? "-"
      guard optionsWithValue.contains(letter) else {
        // Options can be combined: -4lops is -4 -lops.
        let others = word.dropFirst(2)
        if !others.isEmpty { rest = ["-\(others)"] + rest }
        list.append(SSHArgument(letter: letter, value: nil, words: ["-\(letter)"]))
        continue
      }
      let attached = word.dropFirst(2)
      let next = attached.isEmpty ? rest.popFirst() : nil
      list.append(
        SSHArgument(
          letter: letter, value: next ?? String(attached), words: [word] + (next.map { [$0] } ?? [])
        ))
    }
    return list
  }
}
