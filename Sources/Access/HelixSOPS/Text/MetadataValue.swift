import HelixYAML

/// The contents of a file's `sops` block, including unknown fields.
package indirect enum MetadataValue: Hashable, Sendable {
  case null
  case text(String)
  case integer(Int)
  case boolean(Bool)
  case list([MetadataValue])
  case fields([Field])

  package struct Field: Hashable, Sendable {
    package var name: String
    package var value: MetadataValue

    package init(_ name: String, _ value: MetadataValue) {
      self.name = name
      self.value = value
    }
  }
}

extension MetadataValue {
  /// The value with all fields in alphabetical order, as SOPS writes them since 3.13.
  var sorted: MetadataValue {
    switch self {
    case .list(let items): .list(items.map(\.sorted))
    case .fields(let fields):
      .fields(
        fields.map { Field($0.name, $0.value.sorted) }
          .sorted { Array($0.name.utf8).lexicographicallyPrecedes(Array($1.name.utf8)) })
    default: self
    }
  }

  var tree: SOPSTree {
    switch self {
    case .list(let items): .list(items.map(\.tree))
    case .fields(let fields): .map(fields.map { SOPSTree.Field($0.name, $0.value.tree) })
    default: .leaf(leaf)
    }
  }

  /// The equivalent scalar; null for lists and maps.
  var leaf: SOPSValue {
    switch self {
    case .text(let text): .text(Array(text.utf8))
    case .integer(let number): .integer(Int64(number))
    case .boolean(let flag): .boolean(flag)
    case .null, .list, .fields: .null
    }
  }
}

extension ScalarResolver {
  /// Converts a node of the `sops` block to a `MetadataValue`.
  ///
  /// The recursion is bounded because the parser limits the nesting depth.
  func metadata(_ node: Int) throws(ParseError) -> MetadataValue {
    switch tree.nodes[node].kind {
    case .scalar:
      switch value(of: node) {
      case .integer(let number): return .integer(Int(number))
      case .boolean(let flag): return .boolean(flag)
      case .null: return .null
      // Keep any other scalar as text, because the `sops` block uses no other types.
      default: return .text(name(of: node))
      }
    case .alias:
      throw ParseError("aliases are not supported in the sops block", at: tree.nodes[node].start)
    case .list:
      return .list(
        try tree.children(of: node).map { item throws(ParseError) in try metadata(item) })
    case .map:
      return .fields(
        try tree.entries(of: node).map { entry throws(ParseError) in
          MetadataValue.Field(name(of: entry.key), try metadata(entry.value))
        })
    }
  }

  /// Returns the text of a scalar, such as a key, without resolving its type.
  func name(of node: Int) -> String {
    String(
      decoding: scalar.value(of: tree.nodes[node], extras: tree.extras[node]), as: UTF8.self)
  }
}
