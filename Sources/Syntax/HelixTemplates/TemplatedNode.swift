package import HelixModel

/// A YAML node with the templates in its strings parsed.
package struct TemplatedNode: Sendable {
  indirect enum Form: Sendable {
    case constant
    case template(Template)
    case list([TemplatedNode])
    case mapping([(Mapping.Entry, TemplatedNode)])
  }

  /// The unrendered node.
  package let node: YAMLNode
  let form: Form

  /// Whether the node contains no templates.
  package var isConstant: Bool { if case .constant = form { true } else { false } }

  /// Parses the templates in a node's values; mapping keys are never templates.
  ///
  /// With `sources`, diagnostics point inside scalars; see `TextOrigin`.
  ///
  /// - Throws: all syntax errors in the templates.
  package init(_ node: YAMLNode, sources: SourceTexts?) throws(Diagnostics) {
    var problems: [Diagnostic] = []
    let template = Self.template(node, sources, &problems)
    guard problems.isEmpty else { throw Diagnostics(problems) }
    self = template
  }

  private init(_ node: YAMLNode, _ form: Form) {
    self.node = node
    self.form = form
  }

  private static func template(
    _ node: YAMLNode, _ sources: SourceTexts?, _ problems: inout [Diagnostic]
  ) -> TemplatedNode {
    switch node.value {
    case .text(let text) where mayBeTemplate(text):
      do {
        let template = try Template(text, origin: .scalar(node.location, sources))
        return TemplatedNode(node, .template(template))
      } catch {
        problems += error.all
      }
    case .list(let nodes):
      let elements = nodes.map { template($0, sources, &problems) }
      if !elements.allSatisfy(\.isConstant) { return TemplatedNode(node, .list(elements)) }
    case .mapping(let mapping):
      let entries = mapping.entries.map { ($0, template($0.value, sources, &problems)) }
      if !entries.allSatisfy(\.1.isConstant) { return TemplatedNode(node, .mapping(entries)) }
    default: break
    }
    return TemplatedNode(node, .constant)
  }

  /// Returns whether a text contains `{{`, `{%` or `{#`.
  package static func mayBeTemplate(_ text: String) -> Bool {
    var previous: UInt8 = 0
    for byte in text.utf8 {
      if previous == UInt8(ascii: "{"),
        byte == UInt8(ascii: "{") || byte == UInt8(ascii: "%") || byte == UInt8(ascii: "#")
      {
        return true
      }
      previous = byte
    }
    return false
  }
}
