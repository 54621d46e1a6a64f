import HelixModel
import HelixYAML

/// Traverses a node tree in SOPS order, collecting items, metadata and any content that prevents encryption.
struct TreeWalker {
  /// The position of an item in the parse tree.
  enum ItemPosition: Hashable, Sendable {
    case node(Int)
    case comment(Int)
    /// An item inside an aliased map or list.
    ///
    /// The item's source text is located at the anchor.
    case alias(Int)
  }

  /// A map or list that is being walked.
  struct Frame {
    var node: Int
    var cursor: Int
    var end: Int
    var path: PathChain?
    var isMap: Bool
    var count = 0
    /// The index of the last comment in scope for the next child.
    ///
    /// The index is reset to `outerCommentIndex` after each child.
    var activeCommentIndex: Int
    var outerCommentIndex: Int
    /// The alias through which the container was reached.
    var alias: Int?
  }

  let tree: TextTree
  let text: [UInt8]
  let format: SOPSFormat
  let file: String
  let values: ScalarResolver

  var items: [SOPSItem] = []
  var itemPositions: [ItemPosition] = []
  var unsupportedContent: [Diagnostic] = []
  /// The node index of the `sops` key in each document, or nil if the document has no such key.
  var metadataKeys: [Int?] = []
  var frames: [Frame] = []
  /// The map keys seen so far, for each frame.
  ///
  /// The keys are not stored in `Frame`, because frames are copied at each step.
  private var seenKeysByFrame: [Set<ExactText>] = []
  var document = 0
  var nextComment = 0
  /// The index of a flow collection's trailing comment that has already been visited.
  ///
  /// Such a comment is visited before the contents of the collection.
  var visitedTrailingComment = -1
  var commentTexts: [[UInt8]] = []
  var previousCommentIndices: [Int] = []
  private var cursor: LocationCursor
  private var stepCount = 0
  private let memoryLimit: Int

  init(_ tree: TextTree, text: [UInt8], bytes: [UInt8], format: SOPSFormat, file: String) {
    self.tree = tree
    self.text = text
    self.format = format
    self.file = file
    values = ScalarResolver(tree: tree, scalar: YAMLScalar(text: text, isJSON: format != .yaml))
    cursor = LocationCursor(file: file, bytes: bytes)
    memoryLimit = TextLimit.memory(for: bytes.count) - tree.memory
    items.reserveCapacity(tree.nodes.count / 2)
    itemPositions.reserveCapacity(tree.nodes.count / 2)
  }

  mutating func walk() throws(ParseError) {
    if let place = tree.yaml12DirectiveOffset {
      reportUnsupported(
        "the file declares YAML 1.2", from: place, because: "SOPS supports only YAML 1.1")
    }
    for (number, place) in tree.documents.enumerated() {
      document = number
      metadataKeys.append(nil)
      let root = tree.nodes[place.root]
      if root.kind == .map {
        checkSupported(tagOf: place.root)
        openFrame(place.root, path: nil, alias: nil)
        while !frames.isEmpty { try visitNextChild() }
      } else {
        guard format == .yaml, root.kind == .scalar, root.style == .plain,
          values.value(of: place.root) == .null
        else {
          throw ParseError(
            "SOPS supports only documents with a mapping at the top level", at: root.start,
            kind: SOPSText.NonMappingRoot())
        }
        flushComments(before: place.end, next: nil)
      }
    }
    SOPSItem.bind(
      &items, to: CommentTable(texts: commentTexts, previous: previousCommentIndices))
  }

  mutating func location(_ offset: Int) -> SourceLocation { cursor.location(of: offset) }

  // MARK: Frames

  mutating func openFrame(_ node: Int, path: PathChain?, alias: Int?) {
    let active = frames.last?.activeCommentIndex ?? -1
    seenKeysByFrame.append([])
    frames.append(
      Frame(
        node: node, cursor: node + 1, end: tree.nodes[node].next, path: path,
        isMap: tree.nodes[node].kind == .map, activeCommentIndex: active, outerCommentIndex: active,
        alias: alias))
  }

  private mutating func visitNextChild() throws(ParseError) {
    stepCount += 1
    guard
      stepCount <= tree.nodes.count
        || (items.count + stepCount) * TextLimit.bytesPerItem <= memoryLimit * 2,
      items.count * TextLimit.bytesPerItem <= memoryLimit
    else {
      throw ParseError(TextLimit.tooManyValuesMessage, at: tree.nodes[frames[0].node].start)
    }
    let frame = frames[frames.count - 1]
    guard frame.cursor < frame.end else { return closeFrame() }
    if frame.isMap {
      try visitEntry(frame)
    } else {
      flushComments(before: tree.nodes[frame.cursor].start, next: frames.count - 1)
      let child = frame.cursor
      frames[frames.count - 1].cursor = tree.nodes[child].next
      if !values.isEncryptedComment(child) { frames[frames.count - 1].count += 1 }
      try visit(child, .index(frame.count))
    }
  }

  private mutating func closeFrame() {
    let frame = frames[frames.count - 1]
    if frame.alias == nil {
      let place = tree.documents[document]
      let following = frame.end
      // All documents share one node array, so the next node may belong to the next document.
      let isInside =
        following < tree.nodes.count && tree.nodes[following].start < place.end
        && frames[0].end > following
      flushComments(
        before: isInside ? tree.nodes[following].start : place.end,
        next: frames.lastIndex { $0.cursor < $0.end })
    }
    frames.removeLast()
    seenKeysByFrame.removeLast()
    finishChild()
  }

  /// Ends the scope of the comments that preceded the child.
  private mutating func finishChild() {
    guard let last = frames.indices.last else { return }
    frames[last].activeCommentIndex = frames[last].outerCommentIndex
  }

  private mutating func visitEntry(_ frame: Frame) throws(ParseError) {
    let key = frame.cursor
    let child = tree.nodes[key].next
    flushComments(before: tree.nodes[key].start, next: frames.count - 1)
    frames[frames.count - 1].cursor = tree.nodes[child].next
    let name = try self.name(of: key)
    if frames.count == 1, name == "sops", metadataKeys[document] == nil {
      metadataKeys[document] = key
      // Skip the `sops` block and its comments, which are not document content.
      let end = tree.nodes[child].end
      while nextComment < tree.comments.count, tree.comments[nextComment].start < end {
        nextComment += 1
      }
      return
    }
    if frame.alias == nil {
      addInlineComment(of: key, before: tree.nodes[child].start)
      if !seenKeysByFrame[seenKeysByFrame.count - 1].insert(ExactText(name)).inserted {
        reportUnsupported(
          "duplicate key in a mapping", at: key,
          because: format == .json
            ? "JSON parsers keep only one of the two values"
            : "SOPS rejects files with duplicate keys")
      }
    }
    try visit(child, .key(name))
  }

  private mutating func visit(_ node: Int, _ step: PathStep) throws(ParseError) {
    let frame = frames[frames.count - 1]
    switch tree.nodes[node].kind {
    case .map, .list:
      guard frames.count < TextLimit.maxDepth else {
        throw ParseError(TextLimit.tooDeepMessage, at: tree.nodes[node].start)
      }
      if frame.alias == nil { checkSupported(tagOf: node) }
      let trailingComment = frame.alias == nil ? takeCommentAfterFlowCollection(node) : nil
      if let trailingComment, !frame.isMap { add(comment: trailingComment, to: frames.count - 1) }
      openFrame(node, path: PathChain(frame.path, step), alias: frame.alias)
      if let trailingComment, frame.isMap { add(comment: trailingComment, to: frames.count - 1) }
    case .scalar:
      visitScalar(node, node, step)
      finishChild()
    case .alias:
      guard let target = tree.extras[node]?.target else { return }
      guard tree.nodes[target].kind != .scalar else {
        visitScalar(node, target, step)
        return finishChild()
      }
      guard frames.count < TextLimit.maxDepth else {
        throw ParseError(TextLimit.tooDeepMessage, at: tree.nodes[node].start)
      }
      openFrame(target, path: PathChain(frame.path, step), alias: frame.alias ?? node)
    }
  }

  /// Adds an item for the scalar at `node`, reading the value from `source`.
  ///
  /// If `node` is an alias, `source` is the anchored node. Otherwise, the two are equal.
  private mutating func visitScalar(_ node: Int, _ source: Int, _ step: PathStep) {
    let frame = frames[frames.count - 1]
    if let alias = frame.alias {
      return appendItem(
        source, step, at: .alias(alias), location: location(tree.nodes[alias].start))
    }
    flushComments(before: tree.nodes[node].start, next: frames.count - 1)
    let place = location(tree.nodes[node].start)
    addInlineComment(of: node, before: nextNodeOffset(of: node))
    checkSupported(tagOf: node)
    appendItem(source, step, at: .node(node), location: place)
  }

  private func nextNodeOffset(of node: Int) -> Int {
    let following = tree.nodes[node].next
    guard following < tree.nodes.count else { return .max }
    // An empty value may have the same offset as the next node.
    return max(tree.nodes[following].start, tree.nodes[node].end)
  }

  private mutating func appendItem(
    _ source: Int, _ step: PathStep, at itemPosition: ItemPosition, location: SourceLocation
  ) {
    let frame = frames[frames.count - 1]
    items.append(
      SOPSItem(
        document: document, parentPath: frame.path, step: step, value: values.value(of: source),
        activeCommentIndex: frame.activeCommentIndex, location: location))
    items[items.count - 1].isRespelled = values.isRespelled(
      source, as: items[items.count - 1].value)
    itemPositions.append(itemPosition)
  }

  /// Records content that prevents encryption.
  mutating func reportUnsupported(_ summary: String, at node: Int, because reason: String) {
    reportUnsupported(summary, from: tree.nodes[node].start, because: reason)
  }

  private mutating func reportUnsupported(
    _ summary: String, from offset: Int, because reason: String
  ) {
    guard unsupportedContent.count < TextLimit.maxReportedProblems else { return }
    unsupportedContent.append(Diagnostic(summary, reason: reason, at: location(offset)))
  }
}
