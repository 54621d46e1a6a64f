import ArgumentParser
import HelixModel

/// Hints for command-line mistakes that ArgumentParser does not explain well.
struct UsageHints {
  /// The arguments without the program's name.
  let arguments: [String]

  /// Hints for subcommands that exist in similar tools but not in helix-infra.
  private static let equivalentCommandHints: [[String]: String] = [
    ["destroy"]: "To uninstall k3s and delete the cluster's data, see 'helix-infra reset --help'.",
    ["version"]: "Did you mean '--version'?",
    ["node", "add"]: "To add a node, add its host to the inventory and run 'helix-infra apply'.",
  ]

  /// The hint for an unknown subcommand, or nil if there is no equivalent or similarly named command.
  var unknownCommandHint: String? {
    var command: any ParsableCommand.Type = HelixInfra.self
    for (index, word) in arguments.prefix(while: { !$0.hasPrefix("-") }).enumerated() {
      let subcommands = command.configuration.subcommands
      guard let next = subcommands.first(where: { $0._commandName == word }) else {
        let nearest = nearestName(to: word, among: subcommands.map { $0._commandName }, edits: 2)
        let hint =
          Self.equivalentCommandHints[Array(arguments[...index])]
          ?? nearest.map { "Did you mean '\($0)'?" }
        return hint.map { "Unknown command '\(printable(word))'. \($0)" }
      }
      command = next
    }
    return nil
  }

  /// The error message for `init --version TAG`.
  ///
  /// Without this check, the command would print the helix-infra version and exit with 0.
  var versionOptionError: String? {
    let hasValue =
      zip(arguments, arguments.dropFirst()).contains { $0 == "--version" && !$1.hasPrefix("-") }
      || arguments.contains { $0.hasPrefix("--version=") }
    guard arguments.first == "init", hasValue else { return nil }
    return "'--version' takes no value. Did you mean '--k3s-version'?"
  }
}
