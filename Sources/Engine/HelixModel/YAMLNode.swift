/// A YAML, JSON or Jinja2 value with its source location.
package struct YAMLNode: Hashable, Sendable {
  package var value: Value
  package var location: SourceLocation
  /// The original source text; nil if `value` is sufficient.
  ///
  /// It is set for:
  /// - an unquoted scalar that is parsed as a number, Boolean, timestamp or null (`0644`, `1.29`, `yes`);
  /// - an ansible-vault value, where it is the ciphertext;
  /// - text that contains template delimiters but is not a template.
  package var sourceText: String?

  package init(_ value: Value, at location: SourceLocation, written: String? = nil) {
    self.value = value
    self.location = location
    self.sourceText = written
  }
}

/// The content of a `YAMLNode`.
package indirect enum Value: Hashable, Sendable {
  case null
  case bool(Bool)
  case integer(Int)
  case number(Double)
  case text(String)
  /// Text with placeholders for secrets.
  case sensitive(TemplateText)
  case list([YAMLNode])
  case mapping(Mapping)
}

extension Value {
  package static func == (left: Value, right: Value) -> Bool {
    switch (left, right) {
    case (.null, .null): true
    case (.bool(let first), .bool(let second)): first == second
    case (.integer(let first), .integer(let second)): first == second
    case (.number(let first), .number(let second)): first == second
    case (.text(let first), .text(let second)): ExactText(first) == ExactText(second)
    case (.sensitive(let first), .sensitive(let second)): first == second
    case (.list(let first), .list(let second)): first == second
    case (.mapping(let first), .mapping(let second)): first == second
    default: false
    }
  }

  /// The name of the value's type in error messages.
  package var typeName: String {
    switch self {
    case .null: "an empty value"
    case .bool: "a boolean"
    case .integer: "an integer"
    case .number: "a number"
    case .text: "a string"
    case .sensitive: "a secret"
    case .list: "a list"
    case .mapping: "a mapping"
    }
  }
}

extension Value {
  /// The secrets in the value at any depth, without duplicates.
  package var secrets: [SecretName] { allSecrets.uniqued() }

  /// Whether the value contains a secret at any depth.
  package var containsSecret: Bool {
    switch self {
    case .null, .bool, .integer, .number, .text: false
    case .sensitive(let text): text.containsSecret
    case .list(let nodes): nodes.contains { $0.value.containsSecret }
    case .mapping(let mapping): mapping.entries.contains { $0.value.value.containsSecret }
    }
  }

  private var allSecrets: [SecretName] {
    switch self {
    case .null, .bool, .integer, .number, .text: []
    case .sensitive(let text): text.secrets
    case .list(let nodes): nodes.flatMap(\.value.allSecrets)
    case .mapping(let mapping): mapping.entries.flatMap(\.value.value.allSecrets)
    }
  }
}

extension YAMLNode {
  /// The string value; nil for other types and for text with secrets.
  package var text: String? {
    if case .text(let text) = value { text } else { nil }
  }

  /// The text of a scalar as its author wrote it: `0644` rather than 420, `1.30` rather than 1.3.
  package var scalarText: String? {
    if case .sensitive = value { nil } else { sourceText ?? text }
  }

  /// The entries of a mapping value.
  package var mapping: Mapping? {
    if case .mapping(let mapping) = value { mapping } else { nil }
  }

  /// The elements of a list value.
  package var list: [YAMLNode]? {
    if case .list(let list) = value { list } else { nil }
  }
}

/// An ordered mapping that records the source location of each key.
package struct Mapping: Sendable {
  /// A key with its source location and value.
  package struct Entry: Hashable, Sendable {
    package var key: String
    package var keyLocation: SourceLocation
    package var value: YAMLNode
    /// The typed value of an unquoted key, if Python parses the key as a number, Boolean or other non-string.
    package var nonStringKey: Value?

    package init(key: String, keyLocation: SourceLocation, value: YAMLNode) {
      self.key = key
      self.keyLocation = keyLocation
      self.value = value
    }
  }

  package private(set) var entries: [Entry] = []
  /// The path of an ansible-vault variables file that was not decrypted.
  ///
  /// A key missing from this mapping may be defined in that file.
  package var undecryptedFile: String?
  private var positions: [ExactText: Int] = [:]

  package init() {}

  package init(_ entries: [Entry]) {
    for entry in entries { set(entry) }
  }

  package subscript(key: String) -> YAMLNode? {
    positions[ExactText(key)].map { entries[$0].value }
  }

  package func entry(_ key: String) -> Entry? {
    positions[ExactText(key)].map { entries[$0] }
  }

  package var keys: [String] { entries.map(\.key) }
  package var isEmpty: Bool { entries.isEmpty }

  /// Appends an entry, or replaces the entry with the same key in place.
  package mutating func set(_ entry: Entry) {
    if let position = positions[ExactText(entry.key)] {
      entries[position] = entry
    } else {
      positions[ExactText(entry.key)] = entries.count
      entries.append(entry)
    }
  }

  /// Returns a mapping with the same keys and transformed values.
  package func mapValues(_ transform: (Entry) -> YAMLNode) -> Mapping {
    var mapping = self
    for position in entries.indices {
      mapping.entries[position].value = transform(entries[position])
    }
    return mapping
  }

  /// Returns a shallow merge in which `other` takes precedence, as Ansible merges variables.
  package func merging(_ other: Mapping) -> Mapping {
    var merged = self
    for entry in other.entries { merged.set(entry) }
    merged.undecryptedFile = other.undecryptedFile ?? undecryptedFile
    return merged
  }
}

extension YAMLNode {
  /// Returns a deep merge in which `other` takes precedence; values other than mappings are replaced.
  package func overlaid(by other: YAMLNode) -> YAMLNode {
    guard var joined = mapping, let others = other.mapping else { return other }
    for entry in others.entries {
      var entry = entry
      if let own = joined[entry.key] { entry.value = own.overlaid(by: entry.value) }
      joined.set(entry)
    }
    var node = self
    node.value = .mapping(joined)
    return node
  }
}

extension Mapping: Hashable {
  package static func == (left: Mapping, right: Mapping) -> Bool { left.entries == right.entries }
  package func hash(into hasher: inout Hasher) { hasher.combine(entries) }
}
