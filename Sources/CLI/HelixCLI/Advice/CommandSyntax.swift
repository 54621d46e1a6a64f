import ArgumentParser
import FoundationEssentials
import Synchronization

/// The options and operands of a command, as the argument parser describes them.
struct CommandSyntax: Decodable {
  struct Argument: Decodable {
    struct Name: Decodable {
      let kind: String
      let name: String

      var spelling: String { (kind == "long" ? "--" : "-") + name }
    }

    let kind: String
    let names: [Name]?
    let preferredName: Name?
    let valueName: String?

    var takesValue: Bool { kind == "option" }
  }

  let arguments: [Argument]?

  /// The document of `--experimental-dump-help`; Package.swift pins the version that defines its format.
  private struct Document: Decodable {
    let command: CommandSyntax
  }

  /// The commands that were looked up, by name.
  ///
  /// Describing all of them at once takes seconds in a debug build.
  private static let cache = Mutex<[[String]: CommandSyntax]>([:])

  /// Returns the command that the first words name, and those words; nil unless it can be run.
  static func find(_ words: some Sequence<String>) -> (name: [String], syntax: CommandSyntax)? {
    var command: any ParsableCommand.Type = HelixInfra.self
    var name: [String] = []
    for word in words {
      guard let next = command.configuration.subcommands.first(where: { $0._commandName == word })
      else { break }
      command = next
      name.append(word)
    }
    guard command.configuration.subcommands.isEmpty else { return nil }
    let syntax = cache.withLock { cache in
      cache[name] = cache[name] ?? describe(command)
      return cache[name]
    }
    return syntax.map { (name, $0) }
  }

  private static func describe(_ command: any ParsableCommand.Type) -> CommandSyntax? {
    try? JSONDecoder().decode(Document.self, from: Data(command._dumpHelp().utf8)).command
  }

  /// Returns the option or flag with a spelling such as `-i` or `--inventory`.
  func option(_ spelling: String) -> Argument? {
    arguments?.first { $0.names?.contains { $0.spelling == spelling } == true }
  }

  var takesPlaybooks: Bool {
    arguments?.contains { $0.names == nil && ["playbooks", "plans"].contains($0.valueName) } == true
  }
}
