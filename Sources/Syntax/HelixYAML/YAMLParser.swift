/// Parses YAML tokens into nodes with libyaml's grammar, without recursion.
package struct YAMLParser {
  var scanner: YAMLScanner
  var tree = TextTree()
  var states: [State] = []
  var state: State? = .implicitDocument
  private var openCollections: [Int] = []
  /// The end offset of the last completed value.
  var lastValueEnd = 0
  private var anchors: [String: Int] = [:]
  private var tagHandles: [String: String] = [:]
  private let memoryLimit: Int

  enum State {
    case implicitDocument, document, documentContent, documentEnd
    case blockNode
    case blockListFirst, blockList, indentlessList
    case blockMapFirst, blockMapKey, blockMapValue
    case flowListFirst, flowList, pairKey, pairValue, pairEnd
    case flowMapFirst, flowMapKey, flowMapValue, flowMapEmptyValue
  }

  /// A tag and an anchor read before their node.
  struct Properties {
    var start: Int
    var extras = TextNodeExtras()
    var isEmpty: Bool { extras.tag == nil && extras.anchor == nil }
  }

  private init(_ bytes: [UInt8], memory: Int) throws(ParseError) {
    scanner = try YAMLScanner(bytes, memory: memory)
    memoryLimit = memory
  }

  /// Returns the syntax tree and the zero-padded input; `memory` is the memory budget in bytes.
  package static func parse(
    _ bytes: [UInt8], memory: Int? = nil, onlyFirst: Bool = false
  ) throws(ParseError) -> (tree: TextTree, padded: [UInt8]) {
    var parser = try YAMLParser(bytes, memory: memory ?? TextLimit.memory(for: bytes.count))
    while let state = parser.state, !(onlyFirst && state == .document) {
      try parser.parseNext(state)
    }
    parser.tree.comments = parser.scanner.comments
    return (parser.tree, parser.scanner.text)
  }

  private mutating func parseNext(_ state: State) throws(ParseError) {
    guard tree.memory + scanner.comments.count * TextLimit.bytesPerComment <= memoryLimit else {
      throw ParseError(TextLimit.tooManyValuesMessage, at: scanner.position)
    }
    switch state {
    case .implicitDocument: try startDocument(isImplicit: true)
    case .document: try startDocument(isImplicit: false)
    case .documentContent: try parseDocumentContent()
    case .documentEnd: try endDocument()
    case .blockNode: try parseNode(isBlock: true)
    case .blockListFirst:
      scanner.skip()
      try parseBlockListItem()
    case .blockList: try parseBlockListItem()
    case .indentlessList: try parseIndentlessListItem()
    case .blockMapFirst:
      scanner.skip()
      try parseBlockMapKey()
    case .blockMapKey: try parseBlockMapKey()
    case .blockMapValue: try parseBlockMapValue()
    case .flowListFirst:
      scanner.skip()
      try parseFlowListItem(isFirst: true)
    case .flowList: try parseFlowListItem(isFirst: false)
    case .pairKey: try parseFlowPairKey()
    case .pairValue: try parseFlowPairValue()
    case .pairEnd:
      self.state = .flowList
      closeCollection(at: lastValueEnd)
    case .flowMapFirst:
      scanner.skip()
      try parseFlowMapKey(isFirst: true)
    case .flowMapKey: try parseFlowMapKey(isFirst: false)
    case .flowMapValue: try parseFlowMapValue(isEmpty: false)
    case .flowMapEmptyValue: try parseFlowMapValue(isEmpty: true)
    }
  }

  // MARK: Building

  private mutating func addNode(
    _ kind: TextNode.Kind, _ style: TextNode.Style, _ range: Range<Int>, column: Int,
    _ properties: Properties
  ) {
    let index = tree.nodes.count
    tree.nodes.append(
      TextNode(
        kind: kind, style: style, isInFlow: isInFlow,
        start: range.lowerBound, end: range.upperBound, next: index + 1, column: column,
        parentIndent: blockIndent))
    if !properties.isEmpty { tree.extras[index] = properties.extras }
    if let anchor = properties.extras.anchor { anchors[anchor] = index }
    lastValueEnd = range.upperBound
  }

  /// The indentation of the innermost block collection.
  private var blockIndent: Int {
    openCollections.last { tree.nodes[$0].style == .block }.map { tree.nodes[$0].column } ?? -1
  }

  /// The map or list that is being read.
  var container: TextNode? { openCollections.last.map { tree.nodes[$0] } }

  /// Whether the parser is inside a flow collection.
  private var isInFlow: Bool { openCollections.last.map { tree.nodes[$0].style == .flow } ?? false }

  mutating func openNode(
    _ kind: TextNode.Kind, _ style: TextNode.Style, _ token: YAMLToken, _ properties: Properties
  ) throws(ParseError) {
    guard openCollections.count < TextLimit.maxDepth else {
      throw ParseError(TextLimit.tooDeepMessage, at: token.start)
    }
    addNode(kind, style, token.start..<token.end, column: token.column, properties)
    openCollections.append(tree.nodes.count - 1)
  }

  mutating func closeCollection(at end: Int) {
    guard let index = openCollections.popLast() else { return }
    tree.nodes[index].next = tree.nodes.count
    tree.nodes[index].end = end
    lastValueEnd = end
  }

  /// Closes a block collection at the end of its last value.
  mutating func closeBlock() {
    guard let index = openCollections.last else { return }
    closeCollection(at: max(lastValueEnd, tree.nodes[index].start))
  }

  /// Adds a zero-length scalar for an omitted key or value.
  mutating func addEmptyScalar(at offset: Int) {
    addNode(.scalar, .plain, offset..<offset, column: 0, Properties(start: offset))
  }

  mutating func popState() { state = states.popLast() }

  // MARK: Documents

  private mutating func startDocument(isImplicit: Bool) throws(ParseError) {
    var token = try scanner.peek()
    while !isImplicit, token.kind == .documentEnd {
      scanner.skip()
      token = try scanner.peek()
    }
    anchors = [:]
    tagHandles = [:]
    switch token.kind {
    case .streamEnd:
      state = nil
      return
    case .versionDirective, .tagDirective, .documentStart: break
    default:
      guard isImplicit else { throw ParseError(.missingDocumentStart, at: token.start) }
      beginDocument(at: scanner.text.byteOrderMarkLength)
      states.append(.documentEnd)
      state = .blockNode
      return
    }
    while token.kind == .versionDirective || token.kind == .tagDirective {
      try readDirective(token)
      scanner.skip()
      token = try scanner.peek()
    }
    guard token.kind == .documentStart else {
      throw ParseError(.missingDocumentStart, at: token.start)
    }
    beginDocument(at: token.end)
    states.append(.documentEnd)
    state = .documentContent
    scanner.skip()
  }

  private mutating func beginDocument(at start: Int) {
    tree.documents.append(
      TextTree.Document(root: tree.nodes.count, start: start, end: scanner.size))
  }

  private mutating func readDirective(_ token: YAMLToken) throws(ParseError) {
    let words = scanner.text[token.start..<token.end].split { $0 == 0x20 || $0 == 0x09 }
      .map { String(decoding: $0, as: UTF8.self) }
    switch words.first {
    case "%TAG" where words.count == 3: tagHandles[words[1]] = words[2]
    case "%YAML" where words.count == 2 && words[1] == "1.1": break
    case "%YAML" where words.count == 2 && words[1] == "1.2":
      tree.yaml12DirectiveOffset = tree.yaml12DirectiveOffset ?? token.start
    case "%TAG", "%YAML": throw ParseError("this directive is not supported", at: token.start)
    default: throw ParseError("unknown directive", at: token.start)
    }
  }

  private mutating func parseDocumentContent() throws(ParseError) {
    let token = try scanner.peek()
    switch token.kind {
    case .versionDirective, .tagDirective, .documentStart, .documentEnd, .streamEnd:
      popState()
      addEmptyScalar(at: tree.documents[tree.documents.count - 1].start)
    default: try parseNode(isBlock: true)
    }
  }

  private mutating func endDocument() throws(ParseError) {
    let token = try scanner.peek()
    if token.kind != .streamEnd { tree.documents[tree.documents.count - 1].end = token.start }
    if token.kind == .documentEnd { scanner.skip() }
    state = .document
  }

  // MARK: Nodes

  mutating func parseNode(isBlock: Bool, allowsIndentlessList: Bool = false) throws(ParseError) {
    var token = try scanner.peek()
    if token.kind == .alias { return try addAlias(token) }
    var properties = Properties(start: token.start)
    while token.kind == .anchor || token.kind == .tag {
      try read(token, into: &properties)
      scanner.skip()
      token = try scanner.peek()
    }
    if allowsIndentlessList, token.kind == .blockEntry {
      state = .indentlessList
      return try openNode(.list, .block, token, properties)
    }
    switch token.kind {
    case .scalar: try addScalar(token, properties)
    case .flowListStart:
      state = .flowListFirst
      try openNode(.list, .flow, token, properties)
    case .flowMapStart:
      state = .flowMapFirst
      try openNode(.map, .flow, token, properties)
    case .blockListStart where isBlock:
      state = .blockListFirst
      try openNode(.list, .block, token, properties)
    case .blockMapStart where isBlock:
      state = .blockMapFirst
      try openNode(.map, .block, token, properties)
    default:
      guard !properties.isEmpty else { throw ParseError("a value is missing", at: token.start) }
      let extras = properties.extras
      let end = max(extras.tag?.upperBound ?? 0, extras.anchorRange?.upperBound ?? 0)
      popState()
      addNode(.scalar, .plain, end..<end, column: 0, properties)
    }
  }

  private mutating func addScalar(_ token: YAMLToken, _ properties: Properties) throws(ParseError) {
    popState()
    var properties = properties
    let isBlock = token.style == .literal || token.style == .folded
    if isBlock {
      properties.extras.contentStart = token.contentStart
      properties.extras.contentIndent = token.contentIndent
    }
    addNode(.scalar, token.style, token.start..<token.end, column: token.column, properties)
    if isBlock {
      tree.extras[tree.nodes.count - 1] = properties.extras
      tree.nodes[tree.nodes.count - 1].parentIndent = token.parentIndent
    }
    scanner.skip()
  }

  private mutating func addAlias(_ token: YAMLToken) throws(ParseError) {
    let name = String(decoding: scanner.text[(token.start + 1)..<token.end], as: UTF8.self)
    guard let target = anchors[name] else {
      throw ParseError(.undefinedAnchor, at: token.start)
    }
    // Reject recursive aliases, as go-yaml does.
    guard !openCollections.contains(target) else {
      throw ParseError("an alias is inside the value it refers to", at: token.start)
    }
    popState()
    addNode(.alias, .plain, token.start..<token.end, column: token.column, Properties(start: 0))
    tree.extras[tree.nodes.count - 1] = TextNodeExtras(target: target)
    scanner.skip()
  }

  private mutating func read(
    _ token: YAMLToken, into properties: inout Properties
  ) throws(ParseError) {
    let bytes = scanner.text[token.start..<token.end]
    if token.kind == .anchor {
      guard properties.extras.anchor == nil else {
        throw ParseError("a value can have only one anchor", at: token.start)
      }
      properties.extras.anchor = String(decoding: bytes.dropFirst(), as: UTF8.self)
      properties.extras.anchorRange = token.start..<token.end
    } else {
      guard properties.extras.tag == nil else {
        throw ParseError("a value can have only one tag", at: token.start)
      }
      properties.extras.tag = token.start..<token.end
      properties.extras.expandedTag = expandedName(ofTag: String(decoding: bytes, as: UTF8.self))
    }
  }

  /// Expands a tag's handle to its full prefix.
  private func expandedName(ofTag tag: String) -> String {
    if tag.hasPrefix("!<") { return String(tag.dropFirst(2).dropLast()) }
    if let second = tag.dropFirst().firstIndex(of: "!") {
      let handle = String(tag[...second])
      let prefix = tagHandles[handle] ?? (handle == "!!" ? "tag:yaml.org,2002:" : handle)
      return prefix + tag[tag.index(after: second)...]
    }
    guard tag.count > 1, let prefix = tagHandles["!"] else { return tag }
    return prefix + tag.dropFirst()
  }
}
