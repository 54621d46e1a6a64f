/// The parser states for lists and maps.
extension YAMLParser {
  /// Parses a node, then resumes in `state`.
  mutating func node(
    then state: State, isBlock: Bool, allowsIndentlessList: Bool = false
  ) throws(ParseError) {
    states.append(state)
    try node(isBlock: isBlock, allowsIndentlessList: allowsIndentlessList)
  }

  /// Consumes an indicator and parses the following node, which is empty if the next token is in `ends`.
  private mutating func node(
    after mark: YAMLToken, orEmptyBefore ends: [YAMLToken.Kind], then state: State, isBlock: Bool,
    allowsIndentlessList: Bool = false
  ) throws(ParseError) {
    scanner.skip()
    let next = try scanner.peek().kind
    guard ends.contains(next) else {
      return try node(then: state, isBlock: isBlock, allowsIndentlessList: allowsIndentlessList)
    }
    self.state = state
    addEmpty(at: mark.end)
  }

  /// Returns the next token of a flow collection, consuming the comma required between entries.
  private mutating func entry(
    isFirst: Bool, end: YAMLToken.Kind, missingComma problem: YAMLProblem
  ) throws(ParseError) -> YAMLToken {
    let token = try scanner.peek()
    guard !isFirst, token.kind != end else { return token }
    guard token.kind == .flowEntry else {
      throw ParseError(problem, at: token.start, in: container)
    }
    scanner.skip()
    return try scanner.peek()
  }

  mutating func blockListItem() throws(ParseError) {
    let token = try scanner.peek()
    guard token.kind == .blockEntry else {
      guard token.kind == .blockEnd else {
        throw ParseError(.missingItem, at: token.start, in: container)
      }
      closeBlock()
      pop()
      return scanner.skip()
    }
    try node(
      after: token, orEmptyBefore: [.blockEntry, .blockEnd], then: .blockList, isBlock: true)
  }

  mutating func indentlessListItem() throws(ParseError) {
    let token = try scanner.peek()
    guard token.kind == .blockEntry else {
      closeBlock()
      return pop()
    }
    try node(
      after: token, orEmptyBefore: [.blockEntry, .key, .value, .blockEnd], then: .indentlessList,
      isBlock: true)
  }

  mutating func blockMapKey() throws(ParseError) {
    let token = try scanner.peek()
    switch token.kind {
    case .key:
      try node(
        after: token, orEmptyBefore: [.key, .value, .blockEnd], then: .blockMapValue,
        isBlock: true, allowsIndentlessList: true)
    case .blockEnd:
      closeBlock()
      pop()
      scanner.skip()
    default: throw ParseError(.missingKey, at: token.start, in: container)
    }
  }

  mutating func blockMapValue() throws(ParseError) {
    let token = try scanner.peek()
    guard token.kind == .value else {
      state = .blockMapKey
      return addEmpty(at: lastEnd)
    }
    try node(
      after: token, orEmptyBefore: [.key, .value, .blockEnd], then: .blockMapKey, isBlock: true,
      allowsIndentlessList: true)
  }

  mutating func flowListItem(isFirst: Bool) throws(ParseError) {
    let token = try entry(isFirst: isFirst, end: .flowListEnd, missingComma: .missingCommaInList)
    switch token.kind {
    case .flowListEnd:
      close(at: token.end)
      pop()
      scanner.skip()
    case .key:
      state = .pairKey
      try openNode(.map, .flow, token, Properties(start: token.start))
      scanner.skip()
    default: try node(then: .flowList, isBlock: false)
    }
  }

  mutating func pairKey() throws(ParseError) {
    let token = try scanner.peek()
    switch token.kind {
    case .value, .flowEntry, .flowListEnd:
      state = .pairValue
      addEmpty(at: token.start)
    default: try node(then: .pairValue, isBlock: false)
    }
  }

  mutating func pairValue() throws(ParseError) {
    let token = try scanner.peek()
    guard token.kind == .value else {
      state = .pairEnd
      return addEmpty(at: lastEnd)
    }
    try node(
      after: token, orEmptyBefore: [.flowEntry, .flowListEnd], then: .pairEnd, isBlock: false)
  }

  mutating func flowMapKey(isFirst: Bool) throws(ParseError) {
    let token = try entry(isFirst: isFirst, end: .flowMapEnd, missingComma: .missingComma)
    switch token.kind {
    case .flowMapEnd:
      close(at: token.end)
      pop()
      scanner.skip()
    case .key:
      try node(
        after: token, orEmptyBefore: [.value, .flowEntry, .flowMapEnd], then: .flowMapValue,
        isBlock: false)
    default: try node(then: .flowMapEmptyValue, isBlock: false)
    }
  }

  mutating func flowMapValue(isEmpty: Bool) throws(ParseError) {
    let token = try scanner.peek()
    guard !isEmpty, token.kind == .value else {
      state = .flowMapKey
      return addEmpty(at: lastEnd)
    }
    try node(
      after: token, orEmptyBefore: [.flowEntry, .flowMapEnd], then: .flowMapKey, isBlock: false)
  }
}
