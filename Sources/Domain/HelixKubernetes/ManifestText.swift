package import HelixModel

/// Renders a Kubernetes object as block-style YAML.
package enum ManifestText {
  package static func write(_ mapping: Mapping) -> String {
    lines(mapping).joined(separator: "\n") + "\n"
  }

  private static func lines(_ mapping: Mapping) -> [String] {
    mapping.entries.flatMap { entry in
      let key = "\(yamlText(entry.key)):"
      switch entry.value.value {
      case .mapping(let inner) where !inner.isEmpty: return [key] + lines(inner).map(indented)
      case .list(let elements) where !elements.isEmpty: return [key] + lines(elements).map(indented)
      default:
        let value = scalarLines(entry.value)
        return ["\(key) \(value[0])"] + value.dropFirst().map(indented)
      }
    }
  }

  private static func lines(_ elements: [YAMLNode]) -> [String] {
    elements.flatMap { element in
      let inner =
        switch element.value {
        case .mapping(let mapping) where !mapping.isEmpty: lines(mapping)
        case .list(let elements) where !elements.isEmpty: lines(elements)
        default: scalarLines(element)
        }
      return ["- \(inner[0])"] + inner.dropFirst().map(indented)
    }
  }

  /// Renders a scalar as one or more lines.
  ///
  /// The caller puts the first line on the same line as the key.
  private static func scalarLines(_ node: YAMLNode) -> [String] {
    switch node.value {
    case .text(let text): blockScalarLines(text) ?? [yamlText(text)]
    case .sensitive(let text): [text.displayText]
    case .null, .bool, .integer, .number, .list, .mapping: [JSONText.write(node)]
    }
  }

  /// Returns multi-line text as a literal block, or nil if it needs quoting.
  private static func blockScalarLines(_ text: String) -> [String]? {
    var lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
    guard lines.count > 1, let first = lines[0].first, first != " ", lines.allSatisfy(isPrintable)
    else { return nil }
    let hasFinalNewline = lines.last == ""
    if hasFinalNewline { lines.removeLast() }
    guard lines.last != "" else { return nil }
    return [hasFinalNewline ? "|" : "|-"] + lines
  }

  private static func indented(_ line: String) -> String { line.isEmpty ? "" : "  \(line)" }
}
