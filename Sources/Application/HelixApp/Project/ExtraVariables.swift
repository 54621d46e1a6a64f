import HelixCluster
import HelixInventory
import HelixModel
import HelixPlan
import HelixPlaybooks
import HelixYAML

/// Parses `-e` arguments as Ansible does: `key=value …`, a YAML or JSON mapping, or `@file`.
///
/// A credential on the command line is a secret like a vault-encrypted one: it is used by name, and never stored.
struct ExtraVariables: Sendable {
  /// All variables, with a secret reference for each inline credential.
  private(set) var variables = Mapping()
  /// The inline variables that contain a credential, with their values.
  private(set) var credentials = Mapping()
  /// The arguments without `credentials`.
  private(set) var publicArguments: [String] = []

  /// Merges all arguments; later ones take precedence.
  init(_ arguments: [String], reader: any SourceReader) throws(Diagnostics) {
    for argument in arguments {
      let given: Mapping = try Self.read(argument, reader: reader)
      var secret = Mapping()
      for entry in given.entries where !argument.hasPrefix("@") {
        if try Self.hasCredential(entry) { secret.set(entry) }
      }
      let others = Mapping(given.entries.filter { secret[$0.key] == nil })
      credentials = Mapping(credentials.entries.filter { given[$0.key] == nil }).merging(secret)
      variables = variables.merging(given)
      for var entry in secret.entries {
        entry.value = Self.withReferences(
          entry.value, named: entry.key, SecretName.commandLine.entry(entry.key))
        variables.set(entry)
      }
      if secret.entries.isEmpty {
        publicArguments.append(argument)
      } else if !others.entries.isEmpty {
        publicArguments.append(try Self.argument(for: others))
      }
    }
  }

  /// The arguments for Ansible, which expands the variable to the path of a file with `credentials`.
  var ansibleArguments: [String] {
    publicArguments + (credentials.entries.isEmpty ? [] : ["@/$HELIX_CREDENTIALS"])
  }

  /// Returns an inline argument that sets these variables.
  static func argument(for variables: Mapping) throws(Diagnostics) -> String {
    guard Value.mapping(variables).secrets.isEmpty else {
      throw Diagnostics(
        Diagnostic(
          "cannot combine encrypted values with a plaintext credential in \(optionName)",
          remedy: "pass the credential in an argument of its own: -e NAME=VALUE"))
    }
    return JSONText.write(.mapping(variables))
  }

  /// Returns the scalars of a value with their dotted paths.
  private static func scalars(of node: YAMLNode, named name: String) -> [(
    name: String, text: String
  )] {
    switch node.value {
    case .list(let elements): elements.flatMap { scalars(of: $0, named: name) }
    case .mapping(let mapping):
      mapping.entries.flatMap { scalars(of: $0.value, named: "\(name).\($0.key)") }
    default: node.value.secrets.isEmpty ? [(name, node.scalarText ?? "")] : []
    }
  }

  private static func hasCredential(_ entry: Mapping.Entry) throws(Diagnostics) -> Bool {
    let scalars: [(name: String, text: String)] = scalars(of: entry.value, named: entry.key)
    for (name, text) in scalars where text.contains("{{") {
      // The result of a template is no secret, so a diff would show this part of it.
      let literal: String = text.replacing(#/\{[{%].*?[%}]\}/#, with: "")
      guard literal.contains(#/\w/#), !literal.contains("://"), isSecret(literal, named: name)
      else { continue }
      throw Diagnostics(
        Diagnostic(
          "cannot keep \(name) secret, because it is partly a template",
          remedy: "pass the literal part as a credential of its own, and refer to it:"
            + " -e '\(entry.key)_secret=VALUE' -e '\(entry.key)={{ \(entry.key)_secret }}…'"))
    }
    return scalars.contains { name, text in
      isSecret(text.replacing(#/\{\{[\w.\s]*\}\}/#, with: ""), named: name)
        || URLLogins.hidden(in: text) != text
    }
  }

  /// Returns whether a scalar is a secret as a whole; a login does not make a URL one, because output hides it.
  private static func isSecret(_ text: String, named name: String) -> Bool {
    guard !text.isEmpty, !["true", "false", "yes", "no"].contains(text.lowercased()) else {
      return false
    }
    let scanned: Substring = text.contains("://") ? text.drop { $0 != "?" } : text[...]
    return CredentialPatterns.suggestsCredential(path: name, value: text)
      || !CredentialPatterns.ranges(in: Array(scanned.utf8)).isEmpty
      // A data source name has a login without a scheme.
      || scanned.contains(#/^[\w.-]+:[^\s\/]+@(?!sha256:)/#)
  }

  private static func withReferences(_ node: YAMLNode, named name: String, _ secret: SecretName)
    -> YAMLNode
  {
    switch node.value {
    case .list(let elements):
      let named = elements.enumerated().map { withReferences($1, named: name, secret.element($0)) }
      return YAMLNode(.list(named), at: node.location)
    case .mapping(var mapping):
      for var entry in mapping.entries {
        entry.value = withReferences(
          entry.value, named: "\(name).\(entry.key)", secret.entry(entry.key))
        mapping.set(entry)
      }
      return YAMLNode(.mapping(mapping), at: node.location)
    default:
      let text: String = node.scalarText ?? ""
      return node.value.secrets.isEmpty && !text.contains("{{") && isSecret(text, named: name)
        ? YAMLNode(.sensitive("\(secret: secret)"), at: node.location) : node
    }
  }

  static func read(
    _ argument: String, reader: any SourceReader
  ) throws(Diagnostics) -> Mapping {
    if argument.hasPrefix("@") {
      return try mapping(file: String(argument.dropFirst()), reader: reader)
    }
    if argument.hasPrefix("{") || argument.hasPrefix("[") {
      return try mapping(text: argument, file: optionName)
    }
    return try parsePairs(argument)
  }

  private static let optionName: String = SecretName.commandLine.rawValue

  private static func mapping(
    file: String, reader: any SourceReader
  ) throws(Diagnostics) -> Mapping {
    let text: String?
    do throws(Diagnostic) {
      text = try reader.text(of: file)
    } catch {
      throw Diagnostics(error)
    }
    guard let text else {
      throw Diagnostics(
        Diagnostic("file \"\(file)\" does not exist", reason: "it was passed to --extra-vars"))
    }
    return try VariableFile.read(text, file: file, reader: reader)
  }

  private static func mapping(text: String, file: String) throws(Diagnostics) -> Mapping {
    let documents = try YAMLReader.read(text, file: file)
    guard let mapping = documents.first?.mapping, documents.count == 1 else {
      throw Diagnostics(
        Diagnostic(
          "\(file) must contain exactly one mapping of variables",
          remedy: "write key: value lines, or {key: value}"))
    }
    return mapping
  }

  /// Parses `key=value` pairs; values are strings, as in Ansible.
  private static func parsePairs(_ argument: String) throws(Diagnostics) -> Mapping {
    let whole = YAMLNode(.text(argument), at: SourceLocation(file: optionName, line: 1, column: 1))
    let pairs = FreeForm(
      argument, in: whole, source: nil, noun: "variable", otherForm: "{name: value} or @file")
    return Mapping(try pairs.entries())
  }
}
