/// Parses JSON (RFC 8259) into tokens with their byte ranges, without recursion.
///
/// `JSONReader` builds values from the tokens, and HelixYAML builds a `TextTree` for editing in place.
package struct JSONParser {
  /// A scalar, a key or a bracket.
  package struct Token {
    package enum Kind {
      case mapStart, listStart, end, string, number, `true`, `false`, null
    }

    package let kind: Kind
    /// The token's byte range, including the quotes of a string.
    package let range: Range<Int>
  }

  /// The number syntax that the parser accepts.
  package enum NumberSyntax {
    case strict
    /// Any sequence of digits, signs, points and exponent letters; the caller validates it.
    case lenient
  }

  /// A syntax error; it never quotes the input, which may be secret.
  package struct Failure: Error {
    package let problem: Problem
    package let offset: Int
  }

  package enum Problem: String {
    case controlCharacter = "unescaped control character in a string"
    case invalidEscape = "invalid escape sequence"
    case invalidNumber = "invalid number"
    case missingColon = "expected \":\""
    case missingComma = "expected \",\" or the end of the map or list"
    case missingKey = "expected a key in double quotes"
    case missingValue = "expected a value"
    case unterminatedString = "unterminated string"
  }

  /// The input, followed by zeros so that looking ahead needs no bounds checks.
  package let text: [UInt8]
  package private(set) var position = 0
  private let inputLength: Int
  private let numberSyntax: NumberSyntax
  /// The closing brackets of the open maps and lists.
  private var expectedClosingBrackets: [UInt8] = []
  private var isFirstMember = false
  private var isAfterKey = false

  package init(_ bytes: [UInt8], numbers: NumberSyntax = .strict) {
    inputLength = bytes.count
    text = bytes + [0, 0, 0, 0]
    self.numberSyntax = numbers
  }

  /// Returns the next token, continuing into the next document if the current document is complete.
  package mutating func next() throws(Failure) -> Token {
    skipWhitespace()
    guard let closing = expectedClosingBrackets.last else { return try parseValue() }
    if isAfterKey {
      isAfterKey = false
      try skip(UInt8(ascii: ":"), or: .missingColon)
      return try parseValue()
    }
    let needsComma = !isFirstMember
    isFirstMember = false
    if text[position] == closing {
      expectedClosingBrackets.removeLast()
      return token(.end, endingAt: position + 1)
    }
    if needsComma { try skip(UInt8(ascii: ","), or: .missingComma) }
    guard closing == UInt8(ascii: "}") else { return try parseValue() }
    guard text[position] == UInt8(ascii: "\"") else { throw failure(.missingKey) }
    isAfterKey = true
    return try parseString()
  }

  /// Skips whitespace, and returns whether any input remains.
  package mutating func hasMoreInput() -> Bool {
    skipWhitespace()
    return position < inputLength
  }
}

extension JSONParser {
  private static let keywords: [(bytes: [UInt8], kind: Token.Kind)] = [
    (Array("true".utf8), .true), (Array("false".utf8), .false), (Array("null".utf8), .null),
  ]

  private mutating func parseValue() throws(Failure) -> Token {
    switch text[position] {
    case UInt8(ascii: "{"): return openContainer(.mapStart, closedBy: UInt8(ascii: "}"))
    case UInt8(ascii: "["): return openContainer(.listStart, closedBy: UInt8(ascii: "]"))
    case UInt8(ascii: "\""): return try parseString()
    case let byte where numberSyntax == .lenient && Self.isNumberCharacter(byte):
      return token(
        .number, endingAt: text[position...].prefix(while: Self.isNumberCharacter).endIndex)
    case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"): return try parseNumber()
    default:
      for word in Self.keywords where text[position...].starts(with: word.bytes) {
        return token(word.kind, endingAt: position + word.bytes.count)
      }
      throw failure(.missingValue)
    }
  }

  private mutating func openContainer(_ kind: Token.Kind, closedBy closing: UInt8) -> Token {
    expectedClosingBrackets.append(closing)
    isFirstMember = true
    return token(kind, endingAt: position + 1)
  }

  private mutating func parseString() throws(Failure) -> Token {
    var index = position + 1
    while text[index] != UInt8(ascii: "\"") {
      if text[index] == UInt8(ascii: "\\") {
        guard let length = JSONString.escapeLength(text, at: index) else {
          throw Failure(problem: .invalidEscape, offset: index)
        }
        index += length
      } else {
        guard index < inputLength else { throw failure(.unterminatedString) }
        guard text[index] >= 0x20 else { throw Failure(problem: .controlCharacter, offset: index) }
        index += 1
      }
    }
    return token(.string, endingAt: index + 1)
  }

  private mutating func parseNumber() throws(Failure) -> Token {
    var index = position
    func skipDigits() throws(Failure) {
      let start = index
      while Self.isDigit(text[index]) { index += 1 }
      guard index > start else { throw failure(.invalidNumber) }
    }
    if text[index] == UInt8(ascii: "-") { index += 1 }
    if text[index] == UInt8(ascii: "0"), Self.isDigit(text[index + 1]) {
      throw failure(.invalidNumber)
    }
    try skipDigits()
    if text[index] == UInt8(ascii: ".") {
      index += 1
      try skipDigits()
    }
    if text[index] | 0x20 == UInt8(ascii: "e") {
      index += 1
      if text[index] == UInt8(ascii: "-") || text[index] == UInt8(ascii: "+") { index += 1 }
      try skipDigits()
    }
    return token(.number, endingAt: index)
  }

  private static func isDigit(_ byte: UInt8) -> Bool { byte >= 0x30 && byte <= 0x39 }

  private static func isNumberCharacter(_ byte: UInt8) -> Bool {
    isDigit(byte) || "+-.eE".utf8.contains(byte)
  }

  private mutating func token(_ kind: Token.Kind, endingAt end: Int) -> Token {
    defer { position = end }
    return Token(kind: kind, range: position..<end)
  }

  private func failure(_ problem: Problem) -> Failure {
    Failure(problem: problem, offset: position)
  }

  private mutating func skip(_ separator: UInt8, or problem: Problem) throws(Failure) {
    guard text[position] == separator else { throw failure(problem) }
    position += 1
    skipWhitespace()
  }

  private mutating func skipWhitespace() {
    while text[position] == 0x20 || text[position] == 0x0A || text[position] == 0x0D
      || text[position] == 0x09
    { position += 1 }
  }
}
