package import HelixModel

/// Formats values as Python does, to match Jinja2's output.
enum PythonText {
  /// Python's `str()`.
  static func string(of value: Value) -> String {
    if case .text(let text) = value { return text }
    if case .sensitive(let text) = value { return text.displayText }
    return representation(of: value)
  }

  /// Python's `repr()`.
  static func representation(of value: Value) -> String {
    switch value {
    case .null: "None"
    case .bool(let flag): flag ? "True" : "False"
    case .integer(let number): String(number)
    case .number(let number): number.description
    case .text(let text): quoted(text)
    // For display only; `SecretText` rejects this case in template output.
    case .sensitive(let text): text.displayText
    case .list(let nodes):
      "[" + nodes.map { representation(of: $0.value) }.joined(separator: ", ") + "]"
    case .mapping(let mapping):
      "{"
        + mapping.entries.map {
          "\($0.nonStringKey.map(representation) ?? quoted($0.key)): \(representation(of: $0.value.value))"
        }.joined(separator: ", ") + "}"
    }
  }

  /// Wraps text in single quotes, or in double quotes if it contains `'` but not `"`.
  private static func quoted(_ text: String) -> String {
    let mark: Unicode.Scalar =
      text.unicodeScalars.contains("'") && !text.unicodeScalars.contains("\"") ? "\"" : "'"
    var quoted = String(Character(mark))
    for scalar in text.unicodeScalars {
      switch scalar {
      case "\\", mark: quoted += "\\\(scalar)"
      case "\n": quoted += "\\n"
      case "\r": quoted += "\\r"
      case "\t": quoted += "\\t"
      case _
      where scalar.value < 0x20 || (0x7F...0xA0).contains(scalar.value) || scalar == "\u{AD}":
        quoted += "\\x" + String(scalar.value, radix: 16).zeroPadded(to: 2)
      default: quoted.unicodeScalars.append(scalar)
      }
    }
    quoted.unicodeScalars.append(mark)
    return quoted
  }
}

extension Value {
  /// The value as template output for display, with secrets shown by name.
  package var templateText: String { PythonText.string(of: self) }

  /// The value as template output; nil if formatting it requires a secret's plaintext.
  package var templateOutput: TemplateText? { try? SecretText.text(of: self) }

  /// The output of the `to_json` filter; nil if it exceeds the size limit.
  package var json: Value? { try? SecretText.joined(PythonJSON.fragments(of: self)) }
}

/// Formats values like Python's `json.dumps` with Ansible's settings: ASCII only, on one line.
enum PythonJSON {
  /// Returns the JSON fragments to concatenate, keeping secrets as references.
  static func fragments(of value: Value) throws(TemplateError) -> [TemplateText] {
    switch value {
    case .null: return ["null"]
    case .bool(let flag): return [flag ? "true" : "false"]
    case .integer(let number): return ["\(number)"]
    case .number(let number): return [TemplateText(self.number(number))]
    case .text, .sensitive: return [try quoted(value)]
    case .list(let nodes):
      var texts: [TemplateText] = ["["]
      for (index, node) in nodes.enumerated() {
        if index > 0 { texts.append(", ") }
        texts += try self.fragments(of: node.value)
      }
      return texts + ["]"]
    case .mapping(let mapping):
      var texts: [TemplateText] = ["{"]
      for (index, entry) in mapping.entries.enumerated() {
        if index > 0 { texts.append(", ") }
        texts += [try quoted(.text(entry.key)), ": "]
        texts += try self.fragments(of: entry.value.value)
      }
      return texts + ["}"]
    }
  }

  private static func quoted(_ value: Value) throws(TemplateError) -> TemplateText {
    try SecretText.text(of: SecretText.coded(value, .quotedForJSON))
  }

  private static func number(_ number: Double) -> String {
    if number.isNaN { return "NaN" }
    guard number.isInfinite else { return number.description }
    return number < 0 ? "-Infinity" : "Infinity"
  }
}
