import HelixYAML

/// Converts metadata to and from the flat key-value pairs that dotenv and INI require.
enum FlatMetadata {
  private static let mapSeparator = "__map_"
  private static let listSeparator = "__list_"

  /// The maximum nesting depth, which valid metadata never exceeds.
  private static let maxNameComponents = 16

  /// A component of a flattened name.
  private enum Token: Hashable {
    case key(String)
    case index(Int)
  }

  /// A mutable tree node, built up as names are parsed.
  private final class MutableNode {
    var text: String?
    var keys: [(name: String, value: MutableNode)] = []
    var indices: [(index: Int, value: MutableNode)] = []
    private var children: [Token: MutableNode] = [:]

    func child(_ token: Token) -> MutableNode {
      if let child = children[token] { return child }
      let child = MutableNode()
      children[token] = child
      switch token {
      case .key(let name): keys.append((name, child))
      case .index(let index): indices.append((index, child))
      }
      return child
    }

    var value: MetadataValue? {
      switch (text, keys.isEmpty, indices.isEmpty) {
      case (let text?, true, true): return .text(text)
      case (nil, false, true):
        var fields: [MetadataValue.Field] = []
        for (name, child) in keys {
          guard let value = child.value else { return nil }
          fields.append(MetadataValue.Field(name, value))
        }
        return .fields(fields)
      case (nil, true, false):
        var items: [MetadataValue] = []
        for (_, child) in indices.sorted(by: { $0.index < $1.index }) {
          guard let value = child.value else { return nil }
          items.append(value)
        }
        return .list(items)
      default: return nil
      }
    }
  }

  /// Rebuilds nested metadata from flat entries.
  ///
  /// Each entry's `offset` is used only to locate errors.
  static func unflatten(
    _ entries: [(name: String, text: String, offset: Int)]
  ) throws(ParseError) -> MetadataValue {
    guard !entries.isEmpty else { return .fields([]) }
    let root = MutableNode()
    for entry in entries {
      var node = root
      let tokens = tokens(entry.name)
      guard tokens.count <= maxNameComponents else {
        throw ParseError(TextLimit.tooDeepMessage, at: entry.offset)
      }
      for token in tokens { node = node.child(token) }
      guard node.text == nil else {
        throw ParseError("duplicate SOPS metadata field", at: entry.offset)
      }
      node.text = entry.text
    }
    guard let value = root.value else {
      throw ParseError(
        "a SOPS metadata field is defined with conflicting types", at: entries[0].offset)
    }
    return value
  }

  /// Splits a flattened name into components.
  ///
  /// Splitting stops once `maxNameComponents` is exceeded, because each step scans the rest of the name.
  private static func tokens(_ name: String) -> [Token] {
    var result: [Token] = []
    var rest = name[...]
    var separator = mapSeparator
    while result.count <= maxNameComponents {
      let next = [mapSeparator, listSeparator].compactMap { mark in
        rest.firstRange(of: mark).map { (mark, $0) }
      }
      .min { $0.1.lowerBound < $1.1.lowerBound }
      let part = next.map { rest[..<$0.1.lowerBound] } ?? rest
      if separator == listSeparator, let index = Int(part), index >= 0 {
        result.append(.index(index))
      } else {
        result.append(.key(String(part)))
      }
      guard let (mark, range) = next else { return result }
      separator = mark
      rest = rest[range.upperBound...]
    }
    return result
  }

  /// Returns flat entries sorted by name, omitting nulls and empty lists.
  static func flatten(_ value: MetadataValue) -> [(name: String, text: String)] {
    var result: [(name: String, text: String)] = []
    flatten(value, name: "", to: &result)
    return result.sorted { Array($0.name.utf8).lexicographicallyPrecedes(Array($1.name.utf8)) }
  }

  private static func flatten(
    _ value: MetadataValue, name: String, to result: inout [(name: String, text: String)]
  ) {
    switch value {
    case .null: break
    case .text(let text): result.append((name, text))
    case .integer(let number): result.append((name, String(number)))
    case .boolean(let flag): result.append((name, flag ? "true" : "false"))
    case .list(let items):
      for (index, item) in items.enumerated() {
        flatten(item, name: name + listSeparator + String(index), to: &result)
      }
    case .fields(let fields):
      for field in fields {
        flatten(
          field.value, name: name.isEmpty ? field.name : name + mapSeparator + field.name,
          to: &result)
      }
    }
  }

  /// Escapes line feeds as SOPS does.
  static func escaped(_ text: String) -> String { text.replacing("\n", with: "\\n") }
  static func unescaped(_ text: String) -> String { text.replacing("\\n", with: "\n") }
}
