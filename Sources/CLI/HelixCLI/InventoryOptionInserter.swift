import ArgumentParser
import HelixModel

/// Adds the current `--inventory` option to the commands suggested in `fix:` lines.
///
/// Without the option, a pasted command would act on a different cluster.
struct InventoryOptionInserter: Sendable {
  let path: String
  private let isFailover: Bool

  /// Finds the inventory option in `arguments`, or returns nil if the option is absent.
  ///
  /// `arguments` excludes the program name.
  init?(arguments: [String]) {
    // In the secrets commands, -i can mean --in-place.
    let names = arguments.first == "secrets" ? ["--inventory"] : ["--inventory", "-i"]
    let options = arguments.prefix { $0 != "--" }
    var path: String?
    for (option, next) in zip(options, options.dropFirst().map(Optional.some) + [nil]) {
      for name in names {
        if option == name { path = next }
        if option.hasPrefix("\(name)=") { path = String(option.dropFirst(name.count + 1)) }
      }
    }
    guard let path else { return nil }
    self.path = path
    isFailover = arguments.first == "failover"
  }

  func adding(to text: String) -> String {
    guard text.contains("fix:") else { return text }
    let labels = ["fix:", Style.coloured.paint("fix:", .bold)]
    return text.split(separator: "\n", omittingEmptySubsequences: false).map { line in
      guard labels.contains(where: line.drop(while: { $0 == " " }).hasPrefix) else {
        return String(line)
      }
      let parts = line.split(separator: "helix-infra ", omittingEmptySubsequences: false)
      return ([String(parts[0])] + parts.dropFirst().map(adding(toCommand:)))
        .joined(separator: "helix-infra ")
    }.joined(separator: "\n")
  }

  /// Inserts `--inventory` after the subcommand name.
  ///
  /// `text` is the part of the command line after "helix-infra ".
  private func adding(toCommand text: Substring) -> String {
    var command: any ParsableCommand.Type = HelixInfra.self
    var names: [String] = []
    for word in text.split(separator: " ", omittingEmptySubsequences: false) {
      let name = String(word.prefix { $0.isLetter || $0 == "-" })
      guard let next = command.configuration.subcommands.first(where: { $0._commandName == name })
      else { break }
      command = next
      names.append(name)
    }
    let name = names.joined(separator: " ")
    let rest = text.dropFirst(name.count)
    let options = rest.split(separator: " ").prefix { $0 != "--" }
    let hasOwn =
      options.contains("--inventory") || options.contains("-i") && names.first != "secrets"
    // Do not pass hosts-SITE.yaml to a failover command. Failover commands need the primary site's inventory.
    let selectsSite =
      names.first == "failover" && !isFailover
      && path.split(separator: "/").last?.hasPrefix("hosts-") == true
    guard command.configuration.subcommands.isEmpty, !hasOwn, !selectsSite,
      command.helpMessage(columns: 1000).contains("--inventory <")
    else { return String(text) }
    return "\(name) --inventory \(shellQuoted(path))\(rest)"
  }
}
