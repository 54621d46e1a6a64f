import HelixModel

/// A command line of helix-infra, split into its subcommand, options and operands.
struct Invocation {
  struct Option: Equatable {
    /// The long spelling, such as `--inventory`.
    let name: String
    var value: String?
  }

  let command: [String]
  let syntax: CommandSyntax
  var options: [Option] = []
  var operands: [String] = []

  /// Parses the words after the program's name, and ignores unknown options; nil if they name no command.
  init?(_ words: [String]) {
    guard let found = CommandSyntax.find(words) else { return nil }
    (command, syntax) = found
    var rest = words.dropFirst(command.count)
    while let word = rest.popFirst(), word != "--" {
      guard word.hasPrefix("-") else {
        operands.append(word)
        continue
      }
      let parts = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      // Short options can be combined, as in -kK.
      let names = word.hasPrefix("--") ? [String(parts[0])] : parts[0].dropFirst().map { "-\($0)" }
      for option in names.compactMap(syntax.option) {
        let attached = parts.dropFirst().first.map { String($0) }
        let value = option.takesValue ? attached ?? rest.popFirst() : nil
        options.append(Option(name: option.preferredName?.spelling ?? word, value: value))
      }
    }
    operands += rest
  }

  var inventory: String? { options.last { $0.name == "--inventory" }?.value }
}
