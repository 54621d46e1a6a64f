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
    ["node", "list"]: "To list the nodes, run 'helix-infra status'.",
    ["uninstall"]:
      "See 'helix-infra node remove --help', or 'helix-infra reset --help' for all nodes.",
    ["diff"]: "Did you mean 'plan'?",
    ["backup"]: "Did you mean 'etcd save'?",
    ["etcd", "snapshot"]: "Did you mean 'etcd save' or 'etcd list'?",
    ["restore"]: "Did you mean 'etcd restore'?",
    ["completion"]: "Did you mean '--generate-completion-script SHELL'?",
  ]

  /// The hint for an option of a similar tool, or nil if the command has no equivalent.
  var unknownOptionHint: String? {
    guard let (name, syntax) = CommandSyntax.find(arguments) else { return nil }
    for word in arguments.prefix(while: { $0 != "--" }) where syntax.option(word) == nil {
      let hint: String? =
        switch word {
        case "--dry-run" where name == ["apply"], "--check" where name == ["apply"]:
          "To preview the changes, run 'helix-infra plan'."
        case "-y", "--yes":
          syntax.option("--auto-approve").map { _ in "Did you mean '--auto-approve'?" }
        case "-o", "--output":
          syntax.option("--json").map { _ in
            "For JSON, use '--json'"
              + (syntax.option("--out") == nil ? "." : "; for a file, '--out'.")
          }
        default: nil
        }
      if let hint { return "Unknown option '\(word)'. \(hint)" }
    }
    return nil
  }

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
