/// Serializes values as JSON exactly as `ansible-inventory` does, with sorted keys and four-space indentation.
package enum JSONText {
  package static func write(_ value: Value) -> String {
    write(YAMLNode(value, at: SourceLocation(file: "")))
  }

  package static func write(_ node: YAMLNode) -> String {
    var text = ""
    write(node, indent: 0, to: &text)
    return text
  }

  private static func write(_ node: YAMLNode, indent: Int, to text: inout String) {
    switch node.value {
    case .null: text += "null"
    case .bool(let flag): text += flag ? "true" : "false"
    case .integer(let number): text += String(number)
    case .number(let number): text += self.formattedNumber(number)
    // Separate a timestamp's date and time with "T", as Python does. An unquoted YAML timestamp has `sourceText` set.
    case .text(let string) where node.sourceText != nil:
      text += JSONString.quoted(string.replacing(" ", with: "T", maxReplacements: 1), .json)
    case .text(let string): text += JSONString.quoted(string, .json)
    case .sensitive(let hidden): text += JSONString.quoted(hidden.displayText, .json)
    case .list(let elements):
      writeAll(elements, brackets: ("[", "]"), indent: indent, to: &text) { element, text in
        write(element, indent: indent + 1, to: &text)
      }
    case .mapping(let mapping):
      // Sort by code point, as Python does; Swift's string comparison normalizes first.
      let sorted = mapping.entries.sorted {
        $0.key.unicodeScalars.lexicographicallyPrecedes($1.key.unicodeScalars)
      }
      writeAll(sorted, brackets: ("{", "}"), indent: indent, to: &text) { entry, text in
        text += JSONString.quoted(entry.key, .json)
        text += ": "
        write(entry.value, indent: indent + 1, to: &text)
      }
    }
  }

  private static func writeAll<Element>(
    _ elements: [Element], brackets: (String, String), indent: Int, to text: inout String,
    each: (Element, inout String) -> Void
  ) {
    text += brackets.0
    for (position, element) in elements.enumerated() {
      text += position == 0 ? "\n" : ",\n"
      text += String(repeating: " ", count: 4 * (indent + 1))
      each(element, &text)
    }
    if !elements.isEmpty { text += "\n" + String(repeating: " ", count: 4 * indent) }
    text += brackets.1
  }

  private static func formattedNumber(_ number: Double) -> String {
    if number.isNaN { return "NaN" }
    if number.isInfinite { return number < 0 ? "-Infinity" : "Infinity" }
    return "\(number)"
  }
}
