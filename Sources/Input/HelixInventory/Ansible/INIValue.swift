internal import HelixModel

/// Parses a value in an INI inventory as Ansible does, following Python's `ast.literal_eval`.
///
/// A comment after a literal is ignored. Anything that is not a literal is a string.
enum INIValue {
  static func node(_ text: String, at place: SourceLocation) -> YAMLNode {
    var literal = PythonLiteral(text, at: place)
    guard let (value, written) = literal.parse() else { return YAMLNode(.text(text), at: place) }
    if case .text = value { return YAMLNode(value, at: place) }
    return YAMLNode(value, at: place, written: written)
  }
}

/// A parser for Python literals: None, True, False, numbers, strings, tuples, lists, sets and dictionaries.
///
/// Bytes, complex numbers and `\N{…}` are not recognized, because inventories have no use for them.
private struct PythonLiteral {
  private static let maxDepth = 50

  private var remainingInput: Substring
  private let place: SourceLocation

  init(_ text: String, at place: SourceLocation) {
    remainingInput = text[...]
    self.place = place
  }

  /// Parses the entire input and returns its value and source text, or nil if it is not a literal.
  mutating func parse() -> (value: Value, written: String)? {
    let text = remainingInput
    guard let value = parseElements(closing: nil, depth: 0) else { return nil }
    return (value, text[..<remainingInput.startIndex].trimmingWhitespace)
  }

  private mutating func value(depth: Int) -> Value? {
    guard depth < Self.maxDepth, let first = remainingInput.first else { return nil }
    switch first {
    case "[":
      remainingInput.removeFirst()
      return parseElements(closing: "]", depth: depth)
    case "(":
      remainingInput.removeFirst()
      return parseElements(closing: ")", depth: depth)
    case "{":
      remainingInput.removeFirst()
      return parseDictionaryOrSet(depth: depth)
    case "0"..."9", ".", "+", "-": return parseNumber()
    default:
      if let strings = parseAdjacentStrings() { return .text(strings) }
      let word = remainingInput.prefix(while: Self.isIdentifierCharacter)
      remainingInput = remainingInput[word.endIndex...]
      switch word {
      case "None": return .null
      case "True": return .bool(true)
      case "False": return .bool(false)
      default: return nil
      }
    }
  }

  private static func isIdentifierCharacter(_ scalar: Unicode.Scalar) -> Bool {
    !scalar.isASCII || scalar.isLetter || scalar.isNumber || scalar == "_"
  }

  // MARK: - Collections

  private mutating func skipBlanks() {
    while let first = remainingInput.first, " \t\u{c}".contains(first) {
      remainingInput.removeFirst()
    }
  }

  private mutating func consume(_ mark: Unicode.Scalar) -> Bool {
    skipBlanks()
    guard remainingInput.first == mark else { return false }
    remainingInput.removeFirst()
    return true
  }

  /// Consumes the closing bracket, or checks for a comment or the end of the input if `closing` is nil.
  private mutating func consumeTerminator(_ closing: Unicode.Scalar?) -> Bool {
    if let closing { return consume(closing) }
    skipBlanks()
    return remainingInput.isEmpty || remainingInput.first == "#"
  }

  /// Parses a list or tuple.
  ///
  /// As in Python, `1` and `(1)` are single values, whereas `[1]` and `(1,)` are collections.
  private mutating func parseElements(closing: Unicode.Scalar?, depth: Int) -> Value? {
    var elements: [YAMLNode] = []
    var commas = 0
    while !consumeTerminator(closing) {
      guard elements.count == commas, let value = value(depth: depth + 1) else { return nil }
      elements.append(YAMLNode(value, at: place))
      if consume(",") { commas += 1 }
    }
    if closing != "]", commas == 0, let only = elements.first { return only.value }
    return closing == nil && elements.isEmpty ? nil : .list(elements)
  }

  /// Parses a dictionary or a set.
  ///
  /// As in Ansible, a set becomes a list. The template `{{ "x" }}` is not parsed as a nested set, because
  /// collections are not valid keys.
  private mutating func parseDictionaryOrSet(depth: Int) -> Value? {
    var entries = Mapping()
    var elements: [YAMLNode] = []
    var isNextAllowed = true
    while !consume("}") {
      guard isNextAllowed, let first = value(depth: depth + 1) else { return nil }
      let key = YAMLNode(first, at: place)
      guard key.list == nil, key.mapping == nil else { return nil }
      if consume(":") {
        skipBlanks()
        guard let value = value(depth: depth + 1) else { return nil }
        let name = key.text ?? JSONText.write(key)
        entries.set(.init(key: name, keyLocation: place, value: YAMLNode(value, at: place)))
      } else {
        elements.append(key)
      }
      isNextAllowed = consume(",")
    }
    guard !elements.isEmpty else { return .mapping(entries) }
    return entries.isEmpty ? .list(elements) : nil
  }

  // MARK: - Numbers

  private mutating func parseNumber() -> Value? {
    var sign = 1
    if remainingInput.first == "-" || remainingInput.first == "+" {
      sign = remainingInput.popFirst() == "-" ? -1 : 1
      skipBlanks()
    }
    var token = ""
    while let next = remainingInput.first,
      Self.isIdentifierCharacter(next) || next == "."
        || (next == "+" || next == "-") && token.last == "e" && !token.hasPrefix("0x")
    {
      token += next.properties.lowercaseMapping
      remainingInput.removeFirst()
    }
    switch Self.parseNumber(token) {
    case .integer(let number): return .integer(sign * number)
    case .number(let number): return .number(Double(sign) * number)
    // An integer that exceeds 64 bits is kept as a string to preserve all digits.
    case .text(let digits): return .text(sign < 0 ? "-\(digits)" : digits)
    default: return nil
    }
  }

  private static func parseNumber(_ token: String) -> Value? {
    for (prefix, radix) in [("0x", 16), ("0o", 8), ("0b", 2)] where token.hasPrefix(prefix) {
      let body = token.dropFirst(token.hasPrefix("\(prefix)_") ? 3 : 2)
      return digits(body, \.isHexDigit).flatMap { Int($0, radix: radix) }.map(Value.integer)
    }
    let halves = token.split(separator: "e", maxSplits: 1, omittingEmptySubsequences: false)
    let mantissa = halves[0].split(separator: ".", omittingEmptySubsequences: false)
    guard mantissa.count <= 2, mantissa.contains(where: { !$0.isEmpty }) else { return nil }
    var parts: [String] = []
    for part in mantissa {
      guard let digits = part.isEmpty ? "0" : digits(part) else { return nil }
      parts.append(digits)
    }
    if halves.count == 2 {
      let sign = halves[1].first == "-" ? "-" : ""
      let power =
        halves[1].first == "-" || halves[1].first == "+" ? halves[1].dropFirst() : halves[1]
      guard let digits = digits(power) else { return nil }
      return Double("\(parts.joined(separator: "."))e\(sign)\(digits)").map(Value.number)
    }
    guard mantissa.count == 1 else { return Double(parts.joined(separator: ".")).map(Value.number) }
    // Python rejects decimal numbers with leading zeros, so 0644 remains a string.
    guard parts[0].first != "0" || parts[0].allSatisfy({ $0 == "0" }) else { return nil }
    return Int(parts[0]).map(Value.integer) ?? .text(parts[0])
  }

  /// Returns the digits without `_` separators, or nil if they are malformed.
  private static func digits(
    _ text: Substring, _ isDigit: (Unicode.Scalar) -> Bool = { ("0"..."9").contains($0) }
  ) -> String? {
    let groups = text.split(separator: "_", omittingEmptySubsequences: false)
    guard groups.allSatisfy({ !$0.isEmpty && $0.allSatisfy(isDigit) }) else { return nil }
    return groups.joined()
  }

  // MARK: - Strings

  /// Parses and concatenates adjacent string literals; returns nil if there are none or any is malformed.
  private mutating func parseAdjacentStrings() -> String? {
    var text: String?
    while true {
      let prefix = remainingInput.prefix(while: Self.isIdentifierCharacter)
      guard ["", "r", "R", "u", "U"].contains(prefix),
        let quote = remainingInput[prefix.endIndex...].first, quote == "'" || quote == "\""
      else { return text }
      remainingInput = remainingInput[prefix.endIndex...]
      guard let string = parseString(quote, isRaw: prefix.lowercased() == "r") else { return nil }
      text = (text ?? "") + string
      skipBlanks()
    }
  }

  private mutating func parseString(_ quote: Unicode.Scalar, isRaw: Bool) -> String? {
    let three = String(repeating: String(quote), count: 3)
    let mark = remainingInput.hasPrefix(three) ? three : String(quote)
    remainingInput = remainingInput.dropFirst(mark.count)
    var text = ""
    while !remainingInput.hasPrefix(mark) {
      guard let scalar = remainingInput.popFirst() else { return nil }
      guard scalar == "\\" else {
        text.append(scalar)
        continue
      }
      guard let next = remainingInput.popFirst() else { return nil }
      guard let escaped = isRaw ? "\\\(next)" : parseEscape(next) else { return nil }
      text += escaped
    }
    remainingInput = remainingInput.dropFirst(mark.count)
    return text
  }

  /// Decodes a backslash escape, leaving an unknown escape unchanged.
  private mutating func parseEscape(_ scalar: Unicode.Scalar) -> String? {
    switch scalar {
    case "\\", "'", "\"": String(scalar)
    case "a": "\u{7}"
    case "b": "\u{8}"
    case "f": "\u{c}"
    case "n": "\n"
    case "r": "\r"
    case "t": "\t"
    case "v": "\u{b}"
    case "x": parseCodePoint(remainingInput.prefix(2), count: 2, radix: 16)
    case "u": parseCodePoint(remainingInput.prefix(4), count: 4, radix: 16)
    case "U": parseCodePoint(remainingInput.prefix(8), count: 8, radix: 16)
    case "N": nil
    case "0"..."7":
      parseCodePoint(
        remainingInput.prefix(2).prefix { ("0"..."7").contains($0) }, before: scalar, radix: 8)
    default: "\\\(scalar)"
    }
  }

  private mutating func parseCodePoint(
    _ digits: Substring, before: Unicode.Scalar? = nil, count: Int? = nil, radix: Int
  ) -> String? {
    guard count == nil || digits.count == count, digits.allSatisfy(\.isHexDigit) else { return nil }
    remainingInput = remainingInput[digits.endIndex...]
    let number = UInt32((before.map { String($0) } ?? "") + digits, radix: radix)
    return number.flatMap { Unicode.Scalar($0) }.map { String($0) }
  }
}
