import HelixModel
import HelixYAML

/// Writes values as JSON, which is also valid YAML flow style.
struct JSONWriter {
  /// The indentation per level; nil for single-line output.
  var indentUnit: [UInt8]?
  var lineBreak: [UInt8]

  /// Serializes a value at the given nesting level.
  func text(_ value: SOPSTree, level: Int) -> [UInt8] {
    switch value {
    case .leaf(let leaf): JSONScalarEncoder.encode(leaf) ?? Array("null".utf8)
    case .list(let items): joinInBrackets("[", "]", items.map { text($0, level: level + 1) }, level)
    case .map(let fields):
      joinInBrackets("{", "}", fields.map { member($0, level: level + 1) }, level)
    }
  }

  /// Serializes a key and its value.
  ///
  /// A space always follows the colon, because YAML requires it.
  func member(_ field: SOPSTree.Field, level: Int) -> [UInt8] {
    JSONString.quoted(Array(field.name.utf8)) + Array(": ".utf8) + text(field.value, level: level)
  }

  /// Returns a line break and the indentation for a nesting level.
  func lineBreakAndIndent(_ level: Int) -> [UInt8] {
    guard let indentUnit else { return [] }
    return lineBreak + Array(repeating: indentUnit, count: level).flatMap { $0 }
  }

  private func joinInBrackets(
    _ first: String, _ last: String, _ parts: [[UInt8]], _ level: Int
  ) -> [UInt8] {
    guard !parts.isEmpty else { return Array((first + last).utf8) }
    var result = Array(first.utf8)
    for (index, part) in parts.enumerated() {
      if index > 0 { result += Array((indentUnit == nil ? ", " : ",").utf8) }
      result += lineBreakAndIndent(level + 1) + part
    }
    return result + lineBreakAndIndent(level) + Array(last.utf8)
  }
}

/// Encodes scalar values as JSON.
enum JSONScalarEncoder {
  /// Returns nil if JSON cannot represent the value.
  static func encode(_ value: SOPSValue) -> [UInt8]? {
    switch value {
    case .text(let text): UTF8.isValid(text) ? JSONString.quoted(text) : nil
    case .integer(let number): Array(String(number).utf8)
    case .number(let number): number.isFinite ? Array(number.plainDecimal.utf8) : nil
    case .boolean(let flag): Array((flag ? "true" : "false").utf8)
    case .time(let time): JSONString.quoted(Array(time.utf8))
    case .null: Array("null".utf8)
    case .comment: nil
    }
  }
}
