import ArgumentParser
import HelixModel

/// Explains the mistakes in a command line for which ArgumentParser has no useful message.
struct UsageHints {
  /// The arguments without the program's name.
  let arguments: [String]

  /// The equivalents of commands that similar tools have.
  private static let equivalents: [[String]: String] = [
    ["destroy"]: "To uninstall k3s and delete the cluster's data, see 'helix-infra reset --help'.",
    ["version"]: "Did you mean '--version'?",
    ["node", "add"]: "To add a node, add its host to the inventory and run 'helix-infra apply'.",
  ]

  /// The message for an unknown subcommand that has an equivalent or a similar name.
  var unknownCommand: String? {
    var command: any ParsableCommand.Type = HelixInfra.self
    for (index, word) in arguments.prefix(while: { !$0.hasPrefix("-") }).enumerated() {
      let subcommands = command.configuration.subcommands
      guard let next = subcommands.first(where: { $0._commandName == word }) else {
        let nearest = nearestName(to: word, among: subcommands.map { $0._commandName }, edits: 2)
        let hint =
          Self.equivalents[Array(arguments[...index])] ?? nearest.map { "Did you mean '\($0)'?" }
        return hint.map { "Unknown command '\(printable(word))'. \($0)" }
      }
      command = next
    }
    return nil
  }

  /// The message for `init --version TAG`, which would print the program's version and exit with 0.
  var misusedVersion: String? {
    let hasValue =
      zip(arguments, arguments.dropFirst()).contains { $0 == "--version" && !$1.hasPrefix("-") }
      || arguments.contains { $0.hasPrefix("--version=") }
    guard arguments.first == "init", hasValue else { return nil }
    return "'--version' takes no value. Did you mean '--k3s-version'?"
  }
}
