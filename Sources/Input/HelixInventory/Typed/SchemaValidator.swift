internal import HelixModel

/// Validates a document against its schema and collects all errors.
struct SchemaValidator {
  private(set) var problems: [Diagnostic] = []

  /// Validates a node; `name` identifies it in error messages.
  mutating func check(
    _ node: YAMLNode, is schema: Schema, name: String, hints: Schema.Hints = Schema.Hints()
  ) {
    switch schema {
    case .fields(let fields): checkFields(node, fields, name: name, hints: hints)
    case .mapping(of: let inner):
      guard let mapping = node.mapping else { return reportTypeMismatch(node, name, schema) }
      for entry in mapping.entries { check(entry.value, is: inner, name: entry.key) }
    case .list(let inner):
      guard let list = node.list else { return reportTypeMismatch(node, name, schema) }
      for element in list { check(element, is: inner, name: name, hints: hints) }
    case .openMapping: if node.mapping == nil { reportTypeMismatch(node, name, schema) }
    case .either(.secret, .text) where hints.isFileText && Self.isEmbeddedDocument(node):
      problems.append(
        Diagnostic(
          "\(name) must be text or a secret reference, but is \(node.displayText)",
          reason: "without \"|\", YAML parses the file's lines as part of this document",
          remedy: "write \"\(name): |\" above the file's lines, or set \(name): { secret: NAME }",
          at: node.location))
    case .either(let first, let second):
      let isSecond =
        !Self.matchesType(node, first)
        || Self.matchesType(node, second) && !Self.hasKey(node, of: first)
      check(node, is: isSecond ? second : first, name: name)
    case .secret: checkSecret(node, name: name)
    case .enumeration(let words): checkEnumeration(node, words, name: name)
    case .text, .integer, .bool, .duration, .durationOrZero, .nodeCount:
      if !Self.matchesType(node, schema) { reportTypeMismatch(node, name, schema) }
    }
  }

  /// Returns whether a node has the schema's type, without checking nested values.
  private static func matchesType(_ node: YAMLNode, _ schema: Schema) -> Bool {
    switch schema {
    case .text: node.value != .null && node.scalarText?.isEmpty == false
    case .integer(let range):
      if case .integer(let n) = node.value { range.contains(n) } else { false }
    case .bool: if case .bool = node.value { true } else { false }
    case .duration: (DurationParser.seconds(node) ?? 0) > 0
    case .durationOrZero: DurationParser.seconds(node) != nil
    case .nodeCount: NodeCountSyntax.parse(node) != nil
    case .list: node.list != nil
    case .enumeration: node.scalarText != nil
    case .secret, .fields, .mapping, .openMapping: node.mapping != nil
    case .either(let first, let second): matchesType(node, first) || matchesType(node, second)
    }
  }

  /// Returns whether a node is a list, or a mapping that is not a secret reference.
  private static func isEmbeddedDocument(_ node: YAMLNode) -> Bool {
    guard let mapping = node.mapping else { return node.list != nil }
    return mapping["secret"] == nil
  }

  /// Returns whether a node has any of the schema's keys, to choose between two mapping schemas.
  private static func hasKey(_ node: YAMLNode, of schema: Schema) -> Bool {
    guard case .fields(let fields) = schema else { return true }
    return fields.contains { node.mapping?[$0.key] != nil }
  }

  private mutating func checkFields(
    _ node: YAMLNode, _ fields: [Schema.Field], name: String, hints: Schema.Hints
  ) {
    guard let mapping = node.mapping else { return reportTypeMismatch(node, name, .fields(fields)) }
    for entry in mapping.entries {
      if let field = fields.first(where: { $0.key == entry.key }) {
        // An optional key without a value counts as absent.
        guard entry.value.value != .null || field.isRequired else { continue }
        check(entry.value, is: field.schema, name: entry.key, hints: field.hints)
      } else {
        problems.append(
          Diagnostic(
            "unknown key \"\(entry.key)\" in \(name)",
            remedy: hints.unknownKeys[entry.key] ?? suggestion(
              for: entry.key, among: fields.map(\.key))
              ?? "remove it",
            at: entry.keyLocation))
      }
    }
    for field in fields where field.isRequired && mapping[field.key] == nil {
      problems.append(
        Diagnostic(
          "\(name) is missing the required key \"\(field.key)\"",
          reason: "it specifies \(field.summaryPhrase)",
          remedy: "add \(field.key): \(field.schema.example)", at: node.location))
    }
  }

  private mutating func checkEnumeration(_ node: YAMLNode, _ words: [String], name: String) {
    guard let text = node.scalarText else {
      return reportTypeMismatch(node, name, .enumeration(words))
    }
    guard !words.contains(text) else { return }
    problems.append(
      Diagnostic(
        "invalid value \"\(text)\" for \"\(name)\"", remedy: suggestion(for: text, among: words),
        at: node.location))
  }

  private mutating func checkSecret(_ node: YAMLNode, name: String) {
    if node.mapping == nil, node.value != .null {
      // The message must not quote the value, which may be the secret itself.
      problems.append(
        Diagnostic(
          "\(name) must be a secret reference, not the secret's value",
          reason: "this file is committed to git, and its values appear in plans",
          remedy: "move the value to a file under secrets/ and refer to it as { secret: NAME }",
          at: node.location))
      return
    }
    let before = problems.count
    checkFields(
      node, [.required("secret", .text(example: "k3s-token"), "The name of the secret.")],
      name: name, hints: Schema.Hints())
    guard problems.count == before, let named = node.mapping?["secret"],
      let text = named.scalarText, !SecretNameSyntax.isName(text)
    else { return }
    problems.append(
      Diagnostic(
        "invalid secret name \"\(text)\"",
        reason: "a secret name may contain only lower-case letters, digits, dots, dashes and"
          + " underscores, and must start with a letter or digit",
        remedy: "use the name of a file under secrets/, for example k3s-token", at: named.location))
  }

  private mutating func reportTypeMismatch(_ node: YAMLNode, _ name: String, _ schema: Schema) {
    problems.append(
      Diagnostic(
        "\(name) must be \(schema.expectedValue), but is \(node.displayText)",
        remedy: schema.isMapping
          ? "add its keys on the following lines, indented, as \"key: value\""
          : "use a value such as \(schema.example)",
        at: node.location))
  }
}

extension YAMLNode {
  /// The quoted scalar or the type name, for error messages.
  fileprivate var displayText: String {
    switch value {
    case .null: "empty"
    case .list, .mapping: value.typeName
    default: scalarText.map { $0.isEmpty ? "empty" : "\"\($0)\"" } ?? value.typeName
    }
  }
}

extension Schema {
  fileprivate var isMapping: Bool {
    switch self {
    case .fields, .mapping, .openMapping: true
    default: false
    }
  }

  /// A value to show in a remedy.
  var example: String {
    switch self {
    case .text(let example): example
    case .enumeration(let words): words.first ?? "…"
    case .integer(let range): "\(range.lowerBound)"
    case .nodeCount: "10%"
    case .bool: "true"
    case .duration, .durationOrZero: "300s"
    case .secret: "{ secret: NAME }"
    case .list(let inner): "[\(inner.example)]"
    case .fields, .mapping, .openMapping: "{ … }"
    case .either(let first, _): first.example
    }
  }
}

/// The syntax of secret names, which are also used as file names.
enum SecretNameSyntax {
  static func isName(_ text: String) -> Bool {
    guard let first = text.unicodeScalars.first, isLetterOrDigit(first) else { return false }
    return text.unicodeScalars.allSatisfy {
      isLetterOrDigit($0) || "._-".unicodeScalars.contains($0)
    }
  }

  private static func isLetterOrDigit(_ scalar: Unicode.Scalar) -> Bool {
    ("a"..."z").contains(scalar) || ("0"..."9").contains(scalar)
  }
}

/// Parses durations in Go and Kubernetes syntax.
enum DurationParser {
  /// Returns the duration in whole seconds, or nil if it is invalid.
  static func seconds(_ node: YAMLNode) -> Int? {
    if case .integer(let seconds) = node.value { return seconds >= 0 ? seconds : nil }
    return node.text.flatMap(DurationSyntax.standard.seconds)
  }
}
