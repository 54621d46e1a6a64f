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
      if word.hasPrefix("--") {
        let parts = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        add(String(parts[0]), attached: parts.dropFirst().first, &rest)
        continue
      }
      // Short options can be combined, as in -kK, and the last one can have its value attached, as in -n50 or -n=50.
      var letters: Substring = word.dropFirst()
      while let letter = letters.popFirst() {
        let attached: Substring? = letters.isEmpty ? nil : letters.trimmingPrefix("=")
        if add("-\(letter)", attached: attached, &rest) { break }
      }
    }
    operands += rest
  }

  /// Adds an option unless it is unknown, and returns whether it takes a value.
  @discardableResult
  private mutating func add(_ name: String, attached: Substring?, _ rest: inout ArraySlice<String>)
    -> Bool
  {
    guard let option = syntax.option(name) else { return false }
    let value: String? = option.takesValue ? attached.map { String($0) } ?? rest.popFirst() : nil
    options.append(Option(name: option.preferredName?.spelling ?? name, value: value))
    return option.takesValue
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
