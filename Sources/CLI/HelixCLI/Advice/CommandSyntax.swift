import ArgumentParser
import FoundationEssentials

/// The subcommands and options of a command, as the argument parser describes them.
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

  let commandName: String
  let subcommands: [CommandSyntax]?
  let arguments: [Argument]?

  private struct Document: Decodable {
    let command: CommandSyntax
  }

  /// The document of `--experimental-dump-help`; Package.swift pins the version that defines its format.
  private static let root: CommandSyntax? = try? JSONDecoder().decode(
    Document.self, from: Data(HelixInfra._dumpHelp().utf8)
  ).command

  /// Returns the command that the first words name, and those words; nil unless it can be run.
  static func find(_ words: some Sequence<String>) -> (name: [String], syntax: CommandSyntax)? {
    guard var syntax = root else { return nil }
    var name: [String] = []
    for word in words {
      guard let next = syntax.subcommands?.first(where: { $0.commandName == word }) else { break }
      syntax = next
      name.append(word)
    }
    return syntax.subcommands?.isEmpty == false ? nil : (name, syntax)
  }

  /// Returns the option or flag with a spelling such as `-i` or `--inventory`.
  func option(_ spelling: String) -> Argument? {
    arguments?.first { $0.names?.contains { $0.spelling == spelling } == true }
  }

  var takesPlaybooks: Bool {
    arguments?.contains { $0.names == nil && ["playbooks", "plans"].contains($0.valueName) } == true
  }
}
