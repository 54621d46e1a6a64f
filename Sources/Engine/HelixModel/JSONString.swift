/// Encodes and decodes JSON string literals.
package enum JSONString {
  /// Returns the length in bytes of the escape sequence at an index, or nil if it is invalid.
  static func escapeLength(_ text: [UInt8], at index: Int) -> Int? {
    switch text[index + 1] {
    case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"), UInt8(ascii: "b"),
      UInt8(ascii: "f"), UInt8(ascii: "n"), UInt8(ascii: "r"), UInt8(ascii: "t"):
      2
    case UInt8(ascii: "u"): codeUnit(text, at: index) == nil ? nil : 6
    default: nil
    }
  }

  /// Returns the UTF-16 code unit of the `\u` escape at an index.
  private static func codeUnit(_ text: [UInt8], at index: Int) -> UInt16? {
    guard index + 6 <= text.count, text[index] == UInt8(ascii: "\\"),
      text[index + 1] == UInt8(ascii: "u")
    else { return nil }
    var value: UInt16 = 0
    for digit in text[(index + 2)..<(index + 6)] {
      guard let number = Character(Unicode.Scalar(digit)).hexDigitValue else { return nil }
      value = value << 4 | UInt16(number)
    }
    return value
  }

  /// Decodes the bytes between the quotes of a string.
  ///
  /// An unpaired surrogate becomes U+FFFD, in which case `isLossless` is false.
  package static func decode(_ text: [UInt8], _ range: Range<Int>) -> (
    value: [UInt8], isLossless: Bool
  ) {
    guard text[range].contains(UInt8(ascii: "\\")) else { return (Array(text[range]), true) }
    var result: [UInt8] = []
    result.reserveCapacity(range.count)
    var isLossless = true
    var index = range.lowerBound
    while index < range.upperBound {
      guard text[index] == UInt8(ascii: "\\") else {
        result.append(text[index])
        index += 1
        continue
      }
      if let byte = unescaped(text[index + 1]) {
        result.append(byte)
        index += 2
        continue
      }
      let first = codeUnit(text, at: index) ?? 0xFFFD
      let second = codeUnit(text, at: index + 6)
      index += 6
      if UTF16.isLeadSurrogate(first), let second, UTF16.isTrailSurrogate(second) {
        append(0x10000 + (UInt32(first) - 0xD800) << 10 + (UInt32(second) - 0xDC00), &result)
        index += 6
      } else {
        isLossless = isLossless && !(0xD800...0xDFFF).contains(first)
        append(UInt32(first), &result)
      }
    }
    return (result, isLossless)
  }

  private static func append(_ value: UInt32, _ result: inout [UInt8]) {
    let scalar = Unicode.Scalar(value) ?? "\u{FFFD}"
    result += UTF8.encode(scalar) ?? UTF8.EncodedScalar()
  }

  private static func unescaped(_ letter: UInt8) -> UInt8? {
    switch letter {
    case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): letter
    case UInt8(ascii: "b"): 0x08
    case UInt8(ascii: "f"): 0x0C
    case UInt8(ascii: "n"): 0x0A
    case UInt8(ascii: "r"): 0x0D
    case UInt8(ascii: "t"): 0x09
    default: nil
    }
  }

  /// The readers of a double-quoted string, which determine the characters to escape.
  package enum Style {
    /// Python's `json.dumps` without `ensure_ascii`.
    case json
    /// Python's `json.dumps`.
    case asciiJSON
    case jsonAndYAML
    /// Keeps an emoji, because YAML rejects a surrogate pair.
    case asciiYAML
  }

  package static func quoted(_ text: String, _ style: Style) -> String {
    let isPython: Bool = style == .json || style == .asciiJSON
    var result: String = "\""
    for scalar in text.unicodeScalars {
      switch scalar {
      case "\"", "\\": result += "\\\(scalar)"
      case " "..."~": result.unicodeScalars.append(scalar)
      case "\n": result += "\\n"
      case "\r": result += "\\r"
      case "\t": result += "\\t"
      case "\u{8}" where isPython: result += "\\b"
      case "\u{C}" where isPython: result += "\\f"
      case "\u{7F}"... where style == .json, "\u{10000}"... where style == .asciiYAML:
        result.unicodeScalars.append(scalar)
      case _ where style == .jsonAndYAML && isPrintable(String(scalar)):
        result.unicodeScalars.append(scalar)
      default:
        for unit in scalar.utf16 { result += "\\u" + String(unit, radix: 16).zeroPadded(to: 4) }
      }
    }
    return result + "\""
  }

  /// Returns a double-quoted string that has the same value in JSON and YAML.
  package static func quoted(_ text: [UInt8]) -> [UInt8] {
    Array(quoted(String(decoding: text, as: UTF8.self), .jsonAndYAML).utf8)
  }
}
