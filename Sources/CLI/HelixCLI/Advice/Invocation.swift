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

  private var inventories: [String] {
    options.filter { $0.name == "--inventory" }.compactMap(\.value)
  }

  var inventory: String? { inventories.last }

  /// A warning if `--inventory` has several values, of which only the last is read.
  ///
  /// Ansible merges them, but here that could mix the hosts of two clusters.
  var repeatedInventoryWarning: Diagnostic? {
    let all = inventories.uniqued()
    guard all.count > 1, let inventory else { return nil }
    return Diagnostic(
      "--inventory is repeated, and only \(inventory) is read",
      reason: "unlike Ansible, helix-infra uses the last value",
      remedy: "to merge the sources of one cluster, separate them with commas:"
        + " -i \(shellQuoted(all.joined(separator: ",")))", severity: .warning)
  }
}
