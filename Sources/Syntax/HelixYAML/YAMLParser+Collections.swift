/// The parser states for lists and maps.
extension YAMLParser {
  /// Parses a node, then resumes in `state`.
  mutating func parseNode(
    then state: State, isBlock: Bool, allowsIndentlessList: Bool = false
  ) throws(ParseError) {
    states.append(state)
    try parseNode(isBlock: isBlock, allowsIndentlessList: allowsIndentlessList)
  }

  /// Consumes an indicator and parses the following node, which is empty if the next token is in `ends`.
  private mutating func parseNode(
    after mark: YAMLToken, orEmptyBefore ends: [YAMLToken.Kind], then state: State, isBlock: Bool,
    allowsIndentlessList: Bool = false
  ) throws(ParseError) {
    scanner.skip()
    let next = try scanner.peek().kind
    guard ends.contains(next) else {
      return try parseNode(
        then: state, isBlock: isBlock, allowsIndentlessList: allowsIndentlessList)
    }
    self.state = state
    addEmptyScalar(at: mark.end)
  }

  /// Returns the next token of a flow collection, consuming the comma required between entries.
  private mutating func advanceToFlowEntry(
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

  mutating func parseBlockListItem() throws(ParseError) {
    let token = try scanner.peek()
    guard token.kind == .blockEntry else {
      guard token.kind == .blockEnd else {
        throw ParseError(.missingItem, at: token.start, in: container)
      }
      closeBlock()
      popState()
      return scanner.skip()
    }
    try parseNode(
      after: token, orEmptyBefore: [.blockEntry, .blockEnd], then: .blockList, isBlock: true)
  }

  mutating func parseIndentlessListItem() throws(ParseError) {
    let token = try scanner.peek()
    guard token.kind == .blockEntry else {
      closeBlock()
      return popState()
    }
    try parseNode(
      after: token, orEmptyBefore: [.blockEntry, .key, .value, .blockEnd], then: .indentlessList,
      isBlock: true)
  }

  mutating func parseBlockMapKey() throws(ParseError) {
    let token = try scanner.peek()
    switch token.kind {
    case .key:
      try parseNode(
        after: token, orEmptyBefore: [.key, .value, .blockEnd], then: .blockMapValue,
        isBlock: true, allowsIndentlessList: true)
    case .blockEnd:
      closeBlock()
      popState()
      scanner.skip()
    default: throw ParseError(.missingKey, at: token.start, in: container)
    }
  }

  mutating func parseBlockMapValue() throws(ParseError) {
    let token = try scanner.peek()
    guard token.kind == .value else {
      state = .blockMapKey
      return addEmptyScalar(at: lastValueEnd)
    }
    try parseNode(
      after: token, orEmptyBefore: [.key, .value, .blockEnd], then: .blockMapKey, isBlock: true,
      allowsIndentlessList: true)
  }

  mutating func parseFlowListItem(isFirst: Bool) throws(ParseError) {
    let token = try advanceToFlowEntry(
      isFirst: isFirst, end: .flowListEnd, missingComma: .missingCommaInList)
    switch token.kind {
    case .flowListEnd:
      closeCollection(at: token.end)
      popState()
      scanner.skip()
    case .key:
      state = .pairKey
      try openNode(.map, .flow, token, Properties(start: token.start))
      scanner.skip()
    default: try parseNode(then: .flowList, isBlock: false)
    }
  }

  mutating func parseFlowPairKey() throws(ParseError) {
    let token = try scanner.peek()
    switch token.kind {
    case .value, .flowEntry, .flowListEnd:
      state = .pairValue
      addEmptyScalar(at: token.start)
    default: try parseNode(then: .pairValue, isBlock: false)
    }
  }

  mutating func parseFlowPairValue() throws(ParseError) {
    let token = try scanner.peek()
    guard token.kind == .value else {
      state = .pairEnd
      return addEmptyScalar(at: lastValueEnd)
    }
    try parseNode(
      after: token, orEmptyBefore: [.flowEntry, .flowListEnd], then: .pairEnd, isBlock: false)
  }

  mutating func parseFlowMapKey(isFirst: Bool) throws(ParseError) {
    let token = try advanceToFlowEntry(
      isFirst: isFirst, end: .flowMapEnd, missingComma: .missingComma)
    switch token.kind {
    case .flowMapEnd:
      closeCollection(at: token.end)
      popState()
      scanner.skip()
    case .key:
      try parseNode(
        after: token, orEmptyBefore: [.value, .flowEntry, .flowMapEnd], then: .flowMapValue,
        isBlock: false)
    default: try parseNode(then: .flowMapEmptyValue, isBlock: false)
    }
  }

  mutating func parseFlowMapValue(isEmpty: Bool) throws(ParseError) {
    let token = try scanner.peek()
    guard !isEmpty, token.kind == .value else {
      state = .flowMapKey
      return addEmptyScalar(at: lastValueEnd)
    }
    try parseNode(
      after: token, orEmptyBefore: [.flowEntry, .flowMapEnd], then: .flowMapKey, isBlock: false)
  }
}
