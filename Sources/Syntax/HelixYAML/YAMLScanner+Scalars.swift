/// Finds the boundaries of scalars, anchors and tags; `YAMLScalar` decodes the scalars.
extension YAMLScanner {
  // MARK: Characters

  @inline(__always)
  func isBlank(_ index: Int) -> Bool {
    text[index] == UInt8(ascii: " ") || text[index] == UInt8(ascii: "\t")
  }

  @inline(__always)
  func isBreak(_ index: Int) -> Bool { LineBreak.length(text, at: index) > 0 }

  @inline(__always)
  func isBreakOrEnd(_ index: Int) -> Bool { text[index] == 0 || isBreak(index) }

  @inline(__always)
  func isBlankOrEnd(_ index: Int) -> Bool { isBlank(index) || isBreakOrEnd(index) }

  /// Returns whether the byte is a `#` preceded by whitespace.
  func isComment(_ index: Int) -> Bool {
    text[index] == UInt8(ascii: "#") && isBlank(index - 1)
  }

  /// Consumes the line break at the current position.
  @inline(__always)
  mutating func skipBreak() {
    position += LineBreak.length(text, at: position)
    line += 1
    lineStart = position
    lineHasContent = false
  }

  /// Whether the current line starts with `---` or `...`.
  ///
  /// The scanner must be at the start of the line.
  var isAtDocumentMarker: Bool {
    let byte = text[position]
    return (byte == UInt8(ascii: "-") || byte == UInt8(ascii: "."))
      && text[position + 1] == byte && text[position + 2] == byte && isBlankOrEnd(position + 3)
  }

  private static func isWordByte(_ byte: UInt8) -> Bool {
    switch byte {
    case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
      UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "_"), UInt8(ascii: "-"):
      true
    default: false
    }
  }

  /// Returns whether a byte is valid in a tag; the rarely used percent escapes are not supported.
  private static func isTagByte(_ byte: UInt8) -> Bool {
    isWordByte(byte) || ";/?:@&=+$.!~*'()".utf8.contains(byte)
  }

  private static func isFlowIndicator(_ byte: UInt8) -> Bool {
    switch byte {
    case UInt8(ascii: ","), UInt8(ascii: "["), UInt8(ascii: "]"), UInt8(ascii: "{"),
      UInt8(ascii: "}"):
      true
    default: false
    }
  }

  // MARK: Anchors and tags

  mutating func scanAnchor(_ kind: YAMLToken.Kind) throws(ParseError) -> YAMLToken {
    let start = position
    let startColumn = column
    position += 1
    while Self.isWordByte(text[position]) { position += 1 }
    let ends: Bool =
      switch text[position] {
      case UInt8(ascii: "?"), UInt8(ascii: ":"), UInt8(ascii: ","), UInt8(ascii: "]"),
        UInt8(ascii: "}"), UInt8(ascii: "%"), UInt8(ascii: "@"), UInt8(ascii: "`"):
        true
      default: isBlankOrEnd(position)
      }
    guard position > start + 1, ends else {
      throw ParseError(.badAnchor, at: start)
    }
    return YAMLToken(kind, start: start, end: position, column: startColumn)
  }

  mutating func scanTag() throws(ParseError) -> YAMLToken {
    let start = position
    let startColumn = column
    position += 1
    if text[position] == UInt8(ascii: "<") {
      while text[position] != UInt8(ascii: ">"), !isBlankOrEnd(position) { position += 1 }
      guard text[position] == UInt8(ascii: ">") else {
        throw ParseError("a tag has no closing \">\"", at: start)
      }
      position += 1
    } else {
      while Self.isTagByte(text[position]) { position += 1 }
    }
    guard isBlankOrEnd(position) || flowLevel > 0 && text[position] == UInt8(ascii: ",") else {
      throw ParseError("a tag must be followed by a space", at: start)
    }
    return YAMLToken(.tag, start: start, end: position, column: startColumn)
  }

  // MARK: Quoted scalars

  mutating func scanQuoted(_ style: TextNode.Style) throws(ParseError) -> YAMLToken {
    let start = position
    var token = YAMLToken(.scalar, start: start, end: start, column: column)
    token.style = style
    let quote = text[start]
    position += 1
    while true {
      let byte = text[position]
      if byte == quote {
        if style == .single, text[position + 1] == quote {
          position += 2
          continue
        }
        position += 1
        token.end = position
        return token
      }
      if byte == UInt8(ascii: "\\"), style == .double {
        try skipEscape()
      } else if byte == 0 {
        throw ParseError(.unclosedQuote, at: start)
      } else if isBreak(position) {
        try skipBreakInQuotes(start)
      } else {
        position += 1
      }
    }
  }

  private mutating func skipBreakInQuotes(_ start: Int) throws(ParseError) {
    skipBreak()
    if isAtDocumentMarker {
      throw ParseError(
        "this quotation mark is not closed before the end of the document", at: start)
    }
  }

  /// Validates and consumes an escape sequence, so that decoding cannot fail later.
  private mutating func skipEscape() throws(ParseError) {
    if isBreak(position + 1) {
      position += 1
      return try skipBreakInQuotes(position - 1)
    }
    guard let escape = YAMLEscape(text, at: position) else {
      throw ParseError(.invalidEscape, at: position)
    }
    position += escape.length
  }

  // MARK: Plain scalars

  /// Scans a plain scalar, and returns its token and whether scanning stopped on a new line.
  mutating func scanPlain() throws(ParseError) -> (YAMLToken, Bool) {
    var token = YAMLToken(.scalar, start: position, end: position, column: column)
    let least = indent + 1
    var isOnNewLine = false
    while true {
      if column == 0 && isAtDocumentMarker { break }
      if text[position] == UInt8(ascii: "#") { break }
      let runStart = position
      while try continuesPlainScalar() { position += 1 }
      if position > runStart {
        token.end = position
        isOnNewLine = false
      }
      guard isBlank(position) || isBreak(position) else { break }
      while true {
        if isBlank(position) {
          if isOnNewLine, column < least, text[position] == UInt8(ascii: "\t") {
            throw ParseError("a tab is used for indentation", at: position)
          }
          position += 1
        } else if isBreak(position) {
          skipBreak()
          isOnNewLine = true
        } else {
          break
        }
      }
      if flowLevel == 0 && column < least { break }
    }
    return (token, isOnNewLine)
  }

  /// Returns whether the current byte continues a plain scalar.
  @inline(__always)
  private func continuesPlainScalar() throws(ParseError) -> Bool {
    let byte = text[position]
    if byte <= 0x20 { return false }
    if byte == UInt8(ascii: ":") {
      if isBlankOrEnd(position + 1) { return false }
      // YAML parsers disagree about a colon followed by a flow indicator, so reject it.
      let next = text[position + 1]
      if flowLevel > 0, Self.isFlowIndicator(next) || next == UInt8(ascii: "?") {
        throw ParseError("\":\" must be followed by a space", at: position)
      }
      return true
    }
    if byte >= 0xC2 { return !isBreak(position) }
    return !(flowLevel > 0 && Self.isFlowIndicator(byte))
  }

  // MARK: Block scalars

  mutating func scanBlockScalar(_ style: TextNode.Style) throws(ParseError) -> YAMLToken {
    var token = YAMLToken(.scalar, start: position, end: position, column: column)
    token.style = style
    token.parentIndent = indent
    position += 1
    let increment = try scanBlockHeader()
    token.end = position
    while isBlank(position) { position += 1 }
    lineHasContent = true
    if text[position] == UInt8(ascii: "#") { try scanComment() }
    guard isBreakOrEnd(position) else {
      throw ParseError("only a comment may follow \"|\" and \">\"", at: position)
    }
    if isBreak(position) { skipBreak() }
    token.contentStart = position
    let given = increment.map { max(indent, 0) + $0 }
    var contentIndent = given ?? 0
    try skipBlockBreaks(&contentIndent)
    token.contentIndent = contentIndent
    while column == contentIndent, text[position] != 0 {
      while !isBreakOrEnd(position) { position += 1 }
      token.end = position
      if isBreak(position) { skipBreak() }
      try skipBlockBreaks(&contentIndent)
    }
    return token
  }

  /// Consumes a block scalar header and returns its indentation indicator, if any.
  private mutating func scanBlockHeader() throws(ParseError) -> Int? {
    var increment: Int?
    var hasChomping = false
    while true {
      switch text[position] {
      case UInt8(ascii: "+"), UInt8(ascii: "-"):
        guard !hasChomping else { return increment }
        hasChomping = true
      case UInt8(ascii: "1")...UInt8(ascii: "9"):
        guard increment == nil else { return increment }
        increment = Int(text[position] - UInt8(ascii: "0"))
      case UInt8(ascii: "0"):
        throw ParseError("the indentation indicator of a block scalar must be 1 to 9", at: position)
      default: return increment
      }
      position += 1
    }
  }

  /// Skips empty lines, and detects the content indentation if it is not yet known.
  private mutating func skipBlockBreaks(_ contentIndent: inout Int) throws(ParseError) {
    var deepest = 0
    while true {
      while contentIndent == 0 || column < contentIndent, text[position] == UInt8(ascii: " ") {
        position += 1
      }
      deepest = max(deepest, column)
      if contentIndent == 0 || column < contentIndent, text[position] == UInt8(ascii: "\t") {
        throw ParseError("a tab is used for indentation", at: position)
      }
      guard isBreak(position) else { break }
      skipBreak()
    }
    if contentIndent == 0 { contentIndent = max(deepest, indent + 1, 1) }
  }
}
