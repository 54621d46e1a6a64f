/// The scanning functions for each token type.
extension YAMLScanner {
  mutating func fetchEnd() throws(ParseError) {
    popIndents(to: -1)
    try removePossibleKey()
    // Increment the line number to invalidate the possible keys in unclosed flow collections. A possible key is valid
    // only on its own line.
    line += 1
    try dropStaleKeys()
    isKeyAllowed = false
    tokens.append(YAMLToken(.streamEnd, start: size, end: size, column: column))
  }

  mutating func fetchDocumentMarker(_ kind: YAMLToken.Kind) throws(ParseError) {
    popIndents(to: -1)
    try removePossibleKey()
    isKeyAllowed = false
    appendIndicator(kind, length: 3)
  }

  mutating func fetchDirective() throws(ParseError) {
    popIndents(to: -1)
    try removePossibleKey()
    isKeyAllowed = false
    let start = position
    while !isBreakOrEnd(position), !isComment(position) { position += 1 }
    let isTag = text[start...].starts(with: "%TAG".utf8)
    let kind: YAMLToken.Kind = isTag ? .tagDirective : .versionDirective
    append(YAMLToken(kind, start: start, end: position, column: 0))
  }

  mutating func fetchFlowStart(_ kind: YAMLToken.Kind) throws(ParseError) {
    try savePossibleKey()
    guard flowLevel < TextLimit.maxDepth else {
      throw ParseError(TextLimit.tooDeepMessage, at: position)
    }
    flowLevel += 1
    possibleKeys.append(PossibleKey())
    isKeyAllowed = true
    appendIndicator(kind, length: 1)
  }

  mutating func fetchFlowEnd(_ kind: YAMLToken.Kind) throws(ParseError) {
    try removePossibleKey()
    if flowLevel > 0 {
      flowLevel -= 1
      possibleKeys.removeLast()
    }
    isKeyAllowed = false
    appendIndicator(kind, length: 1)
  }

  mutating func fetchFlowEntry() throws(ParseError) {
    try removePossibleKey()
    isKeyAllowed = true
    appendIndicator(.flowEntry, length: 1)
  }

  mutating func fetchBlockEntry() throws(ParseError) {
    if flowLevel == 0 {
      guard isKeyAllowed else {
        throw ParseError(.misplacedItem, at: position)
      }
      try pushIndent(to: column, before: nil, .blockListStart, at: position)
    }
    try removePossibleKey()
    isKeyAllowed = true
    appendIndicator(.blockEntry, length: 1)
  }

  mutating func fetchKey() throws(ParseError) {
    if flowLevel == 0 {
      guard isKeyAllowed else { throw ParseError("a key cannot start here", at: position) }
      try pushIndent(to: column, before: nil, .blockMapStart, at: position)
    }
    try removePossibleKey()
    isKeyAllowed = flowLevel == 0
    appendIndicator(.key, length: 1)
  }

  mutating func fetchValue() throws(ParseError) {
    let key = possibleKeys[possibleKeys.count - 1]
    if key.isPossible {
      let mark = YAMLToken(.key, start: key.offset, end: key.offset, column: key.column)
      tokens.insert(mark, at: nextTokenIndex + key.token - consumedTokenCount)
      try pushIndent(to: key.column, before: key.token, .blockMapStart, at: key.offset)
      possibleKeys[possibleKeys.count - 1].isPossible = false
      isKeyAllowed = false
    } else {
      if flowLevel == 0 {
        guard isKeyAllowed else { throw ParseError(.misplacedValue, at: position) }
        try pushIndent(to: column, before: nil, .blockMapStart, at: position)
      }
      isKeyAllowed = flowLevel == 0
    }
    appendIndicator(.value, length: 1)
  }

  mutating func fetchAnchor(_ kind: YAMLToken.Kind) throws(ParseError) {
    try savePossibleKey()
    isKeyAllowed = false
    append(try scanAnchor(kind))
  }

  mutating func fetchTag() throws(ParseError) {
    try savePossibleKey()
    isKeyAllowed = false
    append(try scanTag())
  }

  mutating func fetchBlockScalar(_ style: TextNode.Style) throws(ParseError) {
    try removePossibleKey()
    isKeyAllowed = true
    let token = try scanBlockScalar(style)
    tokens.append(token)
  }

  mutating func fetchFlowScalar(_ style: TextNode.Style) throws(ParseError) {
    try savePossibleKey()
    isKeyAllowed = false
    append(try scanQuoted(style))
  }

  mutating func fetchPlain() throws(ParseError) {
    try savePossibleKey()
    isKeyAllowed = false
    let (token, endedOnNewLine) = try scanPlain()
    if endedOnNewLine { isKeyAllowed = true }
    tokens.append(token)
    // If scanning stopped on a new line, that line has no content yet.
    lineHasContent = !endedOnNewLine
  }
}
