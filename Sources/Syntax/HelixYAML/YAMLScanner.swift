/// Tokenizes YAML by the rules of libyaml.
///
/// This scanner must identify the same keys as go-yaml, the libyaml port used by SOPS. Unlike a libyaml binding, it
/// records the exact byte range of every token and comment.
struct YAMLScanner {
  /// The input, padded with NUL bytes so that lookahead needs no bounds checks; valid input contains no NUL.
  let text: [UInt8]
  let size: Int
  var position = 0
  var lineStart = 0
  var line = 0
  /// Whether a token has been scanned on the current line.
  var lineHasContent = false

  var tokens: [YAMLToken] = []
  var nextTokenIndex = 0
  var consumedTokenCount = 0
  var comments: [YAMLComment] = []

  var indent = -1
  private var indents: [Int] = []
  var flowLevel = 0
  var isKeyAllowed = true
  var possibleKeys: [PossibleKey] = [PossibleKey()]

  /// A token that becomes a mapping key if a colon follows it; libyaml calls this a simple key.
  struct PossibleKey {
    var isPossible = false
    var isRequired = false
    var token = 0
    var offset = 0
    var line = 0
    var column = 0
  }

  private let memoryLimit: Int

  init(_ bytes: [UInt8], memory: Int) throws(ParseError) {
    self.memoryLimit = memory
    try YAMLCharacters.check(bytes)
    size = bytes.count
    var padded = bytes
    padded.append(contentsOf: [0, 0, 0, 0])
    text = padded
    position = bytes.byteOrderMarkLength
    lineStart = position
  }

  var column: Int { position - lineStart }

  // MARK: Tokens

  /// Returns the next token without consuming it.
  mutating func peek() throws(ParseError) -> YAMLToken {
    if nextTokenIndex == tokens.count || mayBecomeKey { try fetchMore() }
    return tokens[nextTokenIndex]
  }

  /// Consumes the token that `peek` returned.
  mutating func skip() {
    nextTokenIndex += 1
    consumedTokenCount += 1
    if nextTokenIndex == tokens.count {
      tokens.removeAll(keepingCapacity: true)
      nextTokenIndex = 0
    } else if nextTokenIndex > 512 {
      tokens.removeFirst(nextTokenIndex)
      nextTokenIndex = 0
    }
  }

  /// Whether a key token may still be inserted before the next token.
  private var mayBecomeKey: Bool {
    possibleKeys.contains { $0.isPossible && $0.token == consumedTokenCount }
  }

  private mutating func fetchMore() throws(ParseError) {
    while true {
      if nextTokenIndex < tokens.count {
        try dropStaleKeys()
        guard mayBecomeKey else { return }
      }
      try fetchNext()
    }
  }

  mutating func append(_ token: YAMLToken) {
    tokens.append(token)
    lineHasContent = true
  }

  mutating func appendIndicator(_ kind: YAMLToken.Kind, length: Int) {
    append(YAMLToken(kind, start: position, end: position + length, column: column))
    position += length
  }

  private mutating func fetchNext() throws(ParseError) {
    try skipToNextToken()
    try dropStaleKeys()
    popIndents(to: column)
    let byte = text[position]
    if position >= size { return try fetchEnd() }
    if column == 0 {
      if byte == UInt8(ascii: "%") { return try fetchDirective() }
      if isAtDocumentMarker {
        return try fetchDocumentMarker(byte == UInt8(ascii: "-") ? .documentStart : .documentEnd)
      }
    }
    switch byte {
    case UInt8(ascii: "["): return try fetchFlowStart(.flowListStart)
    case UInt8(ascii: "{"): return try fetchFlowStart(.flowMapStart)
    case UInt8(ascii: "]"): return try fetchFlowEnd(.flowListEnd)
    case UInt8(ascii: "}"): return try fetchFlowEnd(.flowMapEnd)
    case UInt8(ascii: ","): return try fetchFlowEntry()
    case UInt8(ascii: "-") where isBlankOrEnd(position + 1): return try fetchBlockEntry()
    case UInt8(ascii: "?") where flowLevel > 0 || isBlankOrEnd(position + 1):
      return try fetchKey()
    case UInt8(ascii: ":") where flowLevel > 0 || isBlankOrEnd(position + 1):
      return try fetchValue()
    case UInt8(ascii: "*"): return try fetchAnchor(.alias)
    case UInt8(ascii: "&"): return try fetchAnchor(.anchor)
    case UInt8(ascii: "!"): return try fetchTag()
    case UInt8(ascii: "|") where flowLevel == 0: return try fetchBlockScalar(.literal)
    case UInt8(ascii: ">") where flowLevel == 0: return try fetchBlockScalar(.folded)
    case UInt8(ascii: "'"): return try fetchFlowScalar(.single)
    case UInt8(ascii: "\""): return try fetchFlowScalar(.double)
    case UInt8(ascii: "\t"):
      throw ParseError(.tab, at: position)
    case UInt8(ascii: "#"), UInt8(ascii: "%"), UInt8(ascii: "@"), UInt8(ascii: "`"),
      UInt8(ascii: "|"), UInt8(ascii: ">"):
      throw ParseError(.invalidTokenStart, at: position)
    default: return try fetchPlain()
    }
  }

  // MARK: Whitespace and comments

  /// Skips whitespace and line breaks, and records comments.
  private mutating func skipToNextToken() throws(ParseError) {
    while true {
      while text[position] == UInt8(ascii: " ")
        || (text[position] == UInt8(ascii: "\t") && (flowLevel > 0 || !isKeyAllowed))
      {
        position += 1
      }
      if text[position] == UInt8(ascii: "#") { try scanComment() }
      guard isBreak(position) else { return }
      skipBreak()
      if flowLevel == 0 { isKeyAllowed = true }
    }
  }

  /// Records the comment at the current position and advances to the end of the line.
  mutating func scanComment() throws(ParseError) {
    guard comments.count * TextLimit.bytesPerComment <= memoryLimit else {
      throw ParseError(TextLimit.tooManyValuesMessage, at: position)
    }
    let start = position
    let startColumn = column
    while !isBreakOrEnd(position) { position += 1 }
    comments.append(
      YAMLComment(start: start, end: position, column: startColumn, isInline: lineHasContent))
  }

  // MARK: Possible keys

  mutating func dropStaleKeys() throws(ParseError) {
    for index in possibleKeys.indices where possibleKeys[index].isPossible {
      let key = possibleKeys[index]
      guard key.line < line || exceedsKeyLength(key.offset) else { continue }
      if key.isRequired { throw ParseError(.keyWithoutColon, at: key.offset) }
      possibleKeys[index].isPossible = false
    }
  }

  /// Returns whether the text from `offset` exceeds the limit of 1,024 characters for a key.
  private func exceedsKeyLength(_ offset: Int) -> Bool {
    guard position - offset > 1024 else { return false }
    guard position - offset <= 4096 else { return true }
    return text[offset..<position].count { $0 & 0xC0 != 0x80 } > 1024
  }

  mutating func savePossibleKey() throws(ParseError) {
    guard isKeyAllowed else { return }
    try removePossibleKey()
    possibleKeys[possibleKeys.count - 1] = PossibleKey(
      isPossible: true, isRequired: flowLevel == 0 && indent == column,
      token: consumedTokenCount + tokens.count - nextTokenIndex, offset: position, line: line,
      column: column)
  }

  mutating func removePossibleKey() throws(ParseError) {
    let key = possibleKeys[possibleKeys.count - 1]
    if key.isPossible && key.isRequired {
      throw ParseError(.keyWithoutColon, at: key.offset)
    }
    possibleKeys[possibleKeys.count - 1].isPossible = false
  }

  // MARK: Indentation

  /// Opens a block if the indentation increased, inserting its start token before `token`.
  mutating func pushIndent(
    to column: Int, before token: Int?, _ kind: YAMLToken.Kind, at offset: Int
  ) throws(ParseError) {
    guard flowLevel == 0, indent < column else { return }
    guard indents.count < TextLimit.maxDepth else {
      throw ParseError(TextLimit.tooDeepMessage, at: offset)
    }
    indents.append(indent)
    indent = column
    let mark = YAMLToken(kind, start: offset, end: offset, column: column)
    if let token {
      tokens.insert(mark, at: nextTokenIndex + token - consumedTokenCount)
    } else {
      tokens.append(mark)
    }
  }

  mutating func popIndents(to column: Int) {
    guard flowLevel == 0 else { return }
    while indent > column {
      tokens.append(YAMLToken(.blockEnd, start: position, end: position, column: self.column))
      indent = indents.removeLast()
    }
  }
}

/// A YAML token and its byte range.
struct YAMLToken {
  enum Kind: UInt8 {
    case streamEnd, documentStart, documentEnd, versionDirective, tagDirective
    case blockListStart, blockMapStart, blockEnd
    case flowListStart, flowListEnd, flowMapStart, flowMapEnd
    case blockEntry, flowEntry, key, value
    case alias, anchor, tag, scalar
  }

  var kind: Kind
  /// The style of a scalar token.
  var style = TextNode.Style.plain
  var start: Int
  var end: Int
  /// The zero-based column of the first byte.
  var column: Int
  /// The offset and indentation of a block scalar's first content line.
  var contentStart = 0
  var contentIndent = 0
  /// The indentation of the block that encloses a block scalar.
  var parentIndent = 0

  init(_ kind: Kind, start: Int, end: Int, column: Int) {
    self.kind = kind
    self.start = start
    self.end = end
    self.column = column
  }
}

/// The byte range of a comment, from `#` to the end of the line.
package struct YAMLComment {
  package var start: Int
  package var end: Int
  /// The zero-based column.
  package var column: Int
  /// Whether the comment follows other content on the same line.
  package var isInline: Bool
}
