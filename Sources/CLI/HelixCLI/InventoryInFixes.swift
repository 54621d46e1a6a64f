import ArgumentParser
import HelixModel

/// Adds the `--inventory` of this process to the commands in `fix:` lines, which would otherwise act on another cluster.
struct InventoryInFixes: Sendable {
  let path: String
  private let isFailover: Bool

  /// Returns nil if the arguments, without the program's name, select no inventory.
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

  /// Inserts the option after the subcommand's name; `text` is what follows "helix-infra ".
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
    // Failover commands need the primary site, and hosts-SITE.yaml selects another one.
    let selectsSite =
      names.first == "failover" && !isFailover
      && path.split(separator: "/").last?.hasPrefix("hosts-") == true
    guard command.configuration.subcommands.isEmpty, !hasOwn, !selectsSite,
      command.helpMessage(columns: 1000).contains("--inventory <")
    else { return String(text) }
    return "\(name) --inventory \(shellQuoted(path))\(rest)"
  }
}
