import HelixModel

/// Decodes the quotes, escapes and line folding of YAML scalars.
package struct YAMLScalar {
  /// The input bytes, including any padding.
  package let text: [UInt8]
  /// Whether to decode quoted strings by the rules of JSON.
  package let isJSON: Bool

  package init(text: [UInt8], isJSON: Bool = false) {
    self.text = text
    self.isJSON = isJSON
  }

  /// Returns the decoded bytes of a scalar node.
  package func value(of node: TextNode, extras: TextNodeExtras?) -> [UInt8] {
    switch node.style {
    case .plain: plainValue(node.start..<node.end)
    case .double where isJSON:
      JSONString.decode(text, (node.start + 1)..<(node.end - 1)).value
    case .single, .double: quotedValue((node.start + 1)..<(node.end - 1), style: node.style)
    case .literal, .folded: blockValue(node, extras)
    case .block, .flow: []
    }
  }

  // MARK: Plain and quoted

  private func plainValue(_ range: Range<Int>) -> [UInt8] {
    guard text[range].contains(where: { $0 < 0x20 || $0 >= 0xC2 }) else {
      return Array(text[range])
    }
    return quotedValue(range, style: .plain)
  }

  /// Decodes line folding, doubled quotes and escapes.
  private func quotedValue(_ range: Range<Int>, style: TextNode.Style) -> [UInt8] {
    var result: [UInt8] = []
    result.reserveCapacity(range.count)
    var index = range.lowerBound
    // Whitespace before a line break is trimmed unless it was escaped.
    var kept = 0
    while index < range.upperBound {
      let byte = text[index]
      if byte == UInt8(ascii: "\\"), style == .double {
        if breakLength(index + 1) > 0 {
          // After an escaped line break, drop leading whitespace but keep empty lines.
          index = skipBreaks(index + 1 + breakLength(index + 1), &result, range)
          kept = result.count
          continue
        }
        if let escape = YAMLEscape(text, at: index) {
          result.append(contentsOf: UTF8.encode(escape.scalar) ?? UTF8.EncodedScalar())
          kept = result.count
          index += escape.length
          continue
        }
      }
      if byte == UInt8(ascii: "'"), style == .single {
        result.append(byte)
        index += 2
        continue
      }
      if breakLength(index) > 0 {
        while result.count > kept, result.last == UInt8(ascii: " ") || result.last == 0x09 {
          result.removeLast()
        }
        index = foldLineBreaks(index, &result, range)
        kept = result.count
        continue
      }
      result.append(byte)
      index += 1
    }
    return result
  }

  /// Folds a line break and any following empty lines, and returns the index of the next content.
  private func foldLineBreaks(_ start: Int, _ result: inout [UInt8], _ range: Range<Int>) -> Int {
    var breaks: [UInt8] = []
    let first = breakText(start)
    let index = skipBreaks(start + breakLength(start), &breaks, range)
    if first != [0x0A] {
      result.append(contentsOf: first)
    } else if breaks.isEmpty {
      result.append(UInt8(ascii: " "))
    }
    result.append(contentsOf: breaks)
    return index
  }

  private func skipBreaks(_ start: Int, _ breaks: inout [UInt8], _ range: Range<Int>) -> Int {
    var index = start
    while index < range.upperBound {
      if text[index] == UInt8(ascii: " ") || text[index] == 0x09 {
        index += 1
      } else if breakLength(index) > 0 {
        breaks.append(contentsOf: breakText(index))
        index += breakLength(index)
      } else {
        break
      }
    }
    return index
  }

  // MARK: Block scalars

  private func blockValue(_ node: TextNode, _ extras: TextNodeExtras?) -> [UInt8] {
    guard let extras else { return [] }
    let isLiteral = node.style == .literal
    var result: [UInt8] = []
    var index = extras.contentStart
    var pending: [UInt8] = []
    var empty: [UInt8] = []
    var wasBlank = false
    index = skipEmptyLines(index, extras.contentIndent, &empty)
    while index < node.end {
      let isBlank = text[index] == UInt8(ascii: " ") || text[index] == 0x09
      if !isLiteral, pending == [0x0A], !wasBlank, !isBlank {
        if empty.isEmpty { result.append(UInt8(ascii: " ")) }
      } else {
        result.append(contentsOf: pending)
      }
      result.append(contentsOf: empty)
      empty = []
      wasBlank = isBlank
      let start = index
      while index < text.count, text[index] != 0, breakLength(index) == 0 { index += 1 }
      result.append(contentsOf: text[start..<index])
      pending = breakLength(index) > 0 ? breakText(index) : []
      index = skipEmptyLines(index + breakLength(index), extras.contentIndent, &empty)
    }
    switch chomping(node.start) {
    case UInt8(ascii: "-"): break
    case UInt8(ascii: "+"): result.append(contentsOf: pending + empty)
    default: result.append(contentsOf: pending)
    }
    return result
  }

  /// Skips indentation and empty lines, appending their line breaks to `breaks`.
  private func skipEmptyLines(_ start: Int, _ indent: Int, _ breaks: inout [UInt8]) -> Int {
    var index = start
    while true {
      var column = 0
      while column < indent, index < text.count, text[index] == UInt8(ascii: " ") {
        index += 1
        column += 1
      }
      guard breakLength(index) > 0 else { return index }
      breaks.append(contentsOf: breakText(index))
      index += breakLength(index)
    }
  }

  /// Returns a block scalar's chomping indicator (`+` or `-`), or zero if it has none.
  package func chomping(_ start: Int) -> UInt8 {
    for index in (start + 1)..<min(start + 3, text.count) {
      let byte = text[index]
      if byte == UInt8(ascii: "+") || byte == UInt8(ascii: "-") { return byte }
      guard byte >= UInt8(ascii: "1"), byte <= UInt8(ascii: "9") else { return 0 }
    }
    return 0
  }

  // MARK: Line breaks

  private func breakLength(_ index: Int) -> Int {
    guard index < text.count else { return 0 }
    return LineBreak.length(text, at: index)
  }

  /// Normalizes a line break to LF, except for U+2028 and U+2029.
  private func breakText(_ index: Int) -> [UInt8] {
    text[index] == 0xE2 ? Array(text[index..<(index + 3)]) : [0x0A]
  }
}

/// The five line breaks of YAML 1.1, which go-yaml recognizes.
package enum LineBreak {
  /// Returns the length in bytes of the line break at an index, or zero if there is none.
  @inline(__always)
  package static func length(_ text: [UInt8], at index: Int) -> Int {
    let byte = text[index]
    if byte > 0x0D && byte < 0xC2 { return 0 }
    if byte == 0x0A { return 1 }
    if byte == 0x0D { return index + 1 < text.count && text[index + 1] == 0x0A ? 2 : 1 }
    if byte == 0xC2 { return index + 1 < text.count && text[index + 1] == 0x85 ? 2 : 0 }
    guard byte == 0xE2, index + 2 < text.count else { return 0 }
    return text[index + 1] == 0x80 && text[index + 2] & 0xFE == 0xA8 ? 3 : 0
  }
}

/// An escape sequence in a double-quoted scalar.
struct YAMLEscape {
  /// The decoded character.
  var scalar: Unicode.Scalar
  /// The length in bytes, including the backslash.
  var length: Int

  /// Parses the escape sequence that starts at an index; returns nil if it is invalid.
  init?(_ text: [UInt8], at index: Int) {
    guard index + 1 < text.count else { return nil }
    let letter = text[index + 1]
    if let value = Self.singleLetterEscape(letter) {
      scalar = value
      length = 2
      return
    }
    let digits: Int
    switch letter {
    case UInt8(ascii: "x"): digits = 2
    case UInt8(ascii: "u"): digits = 4
    case UInt8(ascii: "U"): digits = 8
    default: return nil
    }
    guard index + 2 + digits <= text.count else { return nil }
    var value: UInt32 = 0
    for offset in 0..<digits {
      guard let digit = Character(Unicode.Scalar(text[index + 2 + offset])).hexDigitValue else {
        return nil
      }
      value = value << 4 | UInt32(digit)
    }
    guard let named = Unicode.Scalar(value) else { return nil }
    scalar = named
    length = 2 + digits
  }

  private static func singleLetterEscape(_ letter: UInt8) -> Unicode.Scalar? {
    switch letter {
    case UInt8(ascii: "0"): "\0"
    case UInt8(ascii: "a"): "\u{7}"
    case UInt8(ascii: "b"): "\u{8}"
    case UInt8(ascii: "t"), UInt8(ascii: "\t"): "\t"
    case UInt8(ascii: "n"): "\n"
    case UInt8(ascii: "v"): "\u{B}"
    case UInt8(ascii: "f"): "\u{C}"
    case UInt8(ascii: "r"): "\r"
    case UInt8(ascii: "e"): "\u{1B}"
    case UInt8(ascii: " "): " "
    case UInt8(ascii: "\""): "\""
    case UInt8(ascii: "'"): "'"
    case UInt8(ascii: "/"): "/"
    case UInt8(ascii: "\\"): "\\"
    case UInt8(ascii: "N"): "\u{85}"
    case UInt8(ascii: "_"): "\u{A0}"
    case UInt8(ascii: "L"): "\u{2028}"
    case UInt8(ascii: "P"): "\u{2029}"
    default: nil
    }
  }
}
