import HelixModel
import HelixYAML

/// Encodes YAML scalars so that they parse back with the same value and type.
enum YAMLScalarEncoder {
  enum Encoded: Equatable {
    case inline([UInt8])
    /// A block scalar's header and unindented lines.
    case block(header: [UInt8], lines: [ArraySlice<UInt8>])
  }

  /// The syntactic context in which a value is written.
  struct Position {
    var style: TextNode.Style
    var isInFlow: Bool
    /// The indentation of a block scalar's lines; nil if block scalars are not allowed.
    var contentIndent: Int?
    var parentIndent = 0
  }

  static func encode(_ value: SOPSValue, at position: Position) -> Encoded {
    switch value {
    case .text(let text): return encode(text, at: position)
    case .integer(let number): return .inline(Array(String(number).utf8))
    case .number(let number): return .inline(Array(Self.formatFloat(number).utf8))
    case .boolean(let flag): return .inline(Array((flag ? "true" : "false").utf8))
    case .null: return .inline(Array("null".utf8))
    case .time(let time):
      let bytes = Array(time.utf8)
      return GoTime.parse(bytes) == time ? .inline(bytes) : encode(bytes, at: position)
    case .comment(let text): return .inline(Array("#".utf8) + text)
    }
  }

  /// Formats a float.
  ///
  /// Whole numbers get no decimal point, because `sops set` stores even integers as floats.
  static func formatFloat(_ number: Double) -> String {
    if number.isNaN { return ".nan" }
    if number.isInfinite { return number < 0 ? "-.inf" : ".inf" }
    return Int64(exactly: number).map { number.sign == .minus && $0 == 0 ? "-0.0" : String($0) }
      ?? number.description
  }

  private static func encode(_ text: [UInt8], at position: Position) -> Encoded {
    guard UTF8.isValid(text) else {
      return .inline(Array("!!binary \"\(Base64.encode(text))\"".utf8))
    }
    switch position.style {
    case .double: return .inline(JSONString.quoted(text))
    case .single where isPrintable(text): return .inline(singleQuoted(text))
    case .single: return .inline(JSONString.quoted(text))
    default: break
    }
    if isPlain(text, isInFlow: position.isInFlow) { return .inline(text) }
    if text.contains(0x0A), let block = blockScalar(text, at: position) { return block }
    let prefersSingle =
      (text.contains(UInt8(ascii: "\"")) || text.contains(UInt8(ascii: "\\")))
      && !text.contains(UInt8(ascii: "'")) && isPrintable(text)
    return .inline(prefersSingle ? singleQuoted(text) : JSONString.quoted(text))
  }

  private static func singleQuoted(_ text: [UInt8]) -> [UInt8] {
    let quote = UInt8(ascii: "'")
    return [quote] + text.flatMap { $0 == quote ? [quote, quote] : [$0] } + [quote]
  }

  // MARK: Quoting rules

  /// Whether the text is a single line that needs no escaping.
  private static func isPrintable(_ text: [UInt8]) -> Bool {
    String(decoding: text, as: UTF8.self).unicodeScalars.allSatisfy {
      switch $0.value {
      case 0x85, 0x2028, 0x2029, 0xFEFF, 0x0A, 0x0D, 0x09: false
      default: YAMLCharacters.isAllowed($0.value)
      }
    }
  }

  /// Whether the text can be written unquoted and still parse as a string, even in YAML 1.1.
  static func isPlain(_ text: [UInt8], isInFlow: Bool) -> Bool {
    guard let first = text.first, let last = text.last else { return false }
    guard case .text? = YAMLResolver.resolve(text), !isYAML11Literal(text), isPrintable(text) else {
      return false
    }
    let blank = UInt8(ascii: " ")
    guard first != blank, last != blank, last != UInt8(ascii: ":") else { return false }
    guard !Array(",[]{}#&*!|>'\"%@`".utf8).contains(first), text != Array("=".utf8),
      text != Array("<<".utf8)
    else { return false }
    if Array("-?:".utf8).contains(first) {
      guard !isInFlow, text.count > 1, text[1] != blank else { return false }
    }
    for (index, byte) in text.enumerated() {
      let next = index + 1 < text.count ? text[index + 1] : blank
      switch byte {
      case UInt8(ascii: ":") where next == blank || isInFlow && !startsWord(next): return false
      case UInt8(ascii: "#") where index > 0 && text[index - 1] == blank: return false
      case UInt8(ascii: ","), UInt8(ascii: "["), UInt8(ascii: "]"), UInt8(ascii: "{"),
        UInt8(ascii: "}"), UInt8(ascii: "?"):
        if isInFlow { return false }
      default: break
      }
    }
    return true
  }

  private static func startsWord(_ byte: UInt8?) -> Bool {
    guard let byte else { return false }
    return byte == UInt8(ascii: "/") || byte == UInt8(ascii: "_") || byte >= 0x80
      || Character(Unicode.Scalar(byte)).isLetter
  }

  /// Whether the text is a YAML 1.1 Boolean or base-60 number.
  ///
  /// go-yaml parses these values as strings, but quotes them in its output.
  static func isYAML11Literal(_ text: [UInt8]) -> Bool {
    guard text.count <= 40, let first = text.first else { return false }
    if text.contains(UInt8(ascii: ":")), first <= UInt8(ascii: "9") {
      // The pattern is that of go-yaml (encode.go, `base60float`).
      return String(decoding: text, as: UTF8.self).wholeMatch(
        of: #/[-+]?[0-9][0-9_]*(:[0-5]?[0-9])+(\.[0-9_]*)?/#) != nil
    }
    guard text.count <= 3 else { return false }
    return ["y", "n", "yes", "no", "on", "off"].contains(
      String(decoding: text, as: UTF8.self).lowercased())
  }

  // MARK: Block scalars

  /// Encodes multi-line text as a literal block scalar; returns nil if it would not parse back unchanged.
  private static func blockScalar(_ text: [UInt8], at position: Position) -> Encoded? {
    guard let indent = position.contentIndent, !position.isInFlow else { return nil }
    let lines = text.split(separator: 0x0A, omittingEmptySubsequences: false)
    // Reject text with several trailing newlines, because its value would depend on the blank lines after the block.
    guard text.first != 0x0A, !text.suffix(2).elementsEqual([0x0A, 0x0A]) else { return nil }
    for line in lines {
      guard line.last != UInt8(ascii: " "), line.last != 0x09,
        isPrintable(line.filter { $0 != 0x09 })
      else { return nil }
    }
    var header = Array("|".utf8)
    if let first = lines.first?.first, first == UInt8(ascii: " ") || first == 0x09 {
      let relative = indent - max(position.parentIndent, 0)
      guard (1...9).contains(relative) else { return nil }
      header += Array(String(relative).utf8)
    }
    if text.last != 0x0A { header.append(UInt8(ascii: "-")) }
    return .block(header: header, lines: text.last == 0x0A ? lines.dropLast() : lines)
  }
}
