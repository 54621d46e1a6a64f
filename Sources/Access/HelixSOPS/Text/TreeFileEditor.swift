import HelixModel
import HelixYAML

/// Edits YAML and JSON values in place.
struct TreeFileEditor {
  let source: SOPSText
  let body: TreeFileLayout
  let layout: TextLayout
  var splices = Splices()
  /// The replacements by item index, including the replacements that expand aliases.
  private var edits: [Int: Replacement] = [:]
  /// The parent of each node; -1 for a root.
  private(set) lazy var parents: [Int] = TreeFileEditor.findParents(in: body.tree)
  private lazy var commentNodes: Set<Int> = nodesReplacedByComments()
  private(set) lazy var indentation = YAMLIndentation.find(
    in: body.tree, metadataKeys: body.metadataKeys)

  init(_ source: SOPSText, _ body: TreeFileLayout) {
    self.source = source
    self.body = body
    layout = TextLayout(source.bytes)
  }

  var tree: TextTree { body.tree }

  /// Returns the text with the edits applied and the `sops` blocks set to `metadata`.
  static func replacing(
    _ source: SOPSText, _ body: TreeFileLayout, _ edits: [Int: Replacement],
    metadata: MetadataValue?
  ) throws(Diagnostic) -> [UInt8] {
    var edit = TreeFileEditor(source, body)
    try edit.collectEdits(edits)
    for (index, replacement) in edit.edits.sorted(by: { $0.key < $1.key }) {
      try edit.replace(index, replacement)
    }
    if metadata != source.metadata || body.metadataKeys.contains(where: { $0 == nil }) {
      try edit.setMetadata(metadata)
    }
    return edit.splices.applied(to: source.bytes)
  }

  // MARK: Collecting edits

  private mutating func collectEdits(_ wanted: [Int: Replacement]) throws(Diagnostic) {
    edits = wanted.filter { index, replacement in
      guard source.items.indices.contains(index) else { return false }
      switch (replacement, source.items[index].value) {
      case (.value(let value), let current): return value != current
      case (.ciphertext(let text), .text(let current)),
        (.unquotedCiphertext(let text), .text(let current)),
        (.ciphertext(let text), .comment(let current)):
        return Array(text.utf8) != current
      default: return true
      }
    }
    try expandAliases()
  }

  /// Replaces aliases with their current values when the anchored value is about to change.
  ///
  /// A ciphertext is bound to its path, so an alias cannot share its anchor's ciphertext. SOPS expands every alias.
  /// Scalar aliases are expanded in place here. Changes to an aliased map or list are rejected, because expanding it
  /// would require moving and reindenting text.
  private mutating func expandAliases() throws(Diagnostic) {
    let anchored = tree.extras.compactMap { $1.target }
    guard !anchored.isEmpty else { return }
    let changed = edits.keys.compactMap { index -> Int? in
      if case .node(let node) = body.itemPositions[index] { node } else { nil }
    }
    let isChanged = Set(changed)
    for (index, itemPosition) in body.itemPositions.enumerated() {
      guard edits[index] == nil, case .node(let node) = itemPosition,
        let target = tree.extras[node]?.target, isChanged.contains(target)
      else { continue }
      edits[index] = .value(source.items[index].value)
    }
    for target in Set(anchored) where tree.nodes[target].kind != .scalar {
      guard let inside = (target + 1..<tree.nodes[target].next).first(where: isChanged.contains)
      else { continue }
      let item = body.itemPositions.firstIndex(of: .node(inside)) ?? 0
      throw source.makeError(
        "cannot change this value",
        because: "it is part of a mapping or list that an alias refers to",
        at: item)
    }
  }

  private mutating func replace(_ index: Int, _ replacement: Replacement) throws(Diagnostic) {
    switch body.itemPositions[index] {
    case .comment(let comment): replaceComment(comment, replacement)
    case .alias:
      throw source.makeError(
        "cannot change a value through an alias",
        because:
          "the value is defined at the anchor; replace the alias with a copy of the mapping or list",
        at: index)
    case .node(let node):
      let value = replacement.newValue
      if source.format != .yaml { return try replaceJSON(node, value, item: index) }
      if case .comment(let text) = value {
        return try replaceListItemWithComment(node, text, item: index)
      }
      let style = self.style(of: node, for: replacement, item: index)
      try replace(node: node, with: value, style: style)
    }
  }

  /// Returns the quoting style for a replacement, or nil to keep the current style.
  ///
  /// In a flow collection, a ciphertext must be quoted. If the plaintext was unquoted, the ciphertext gets single
  /// quotes, so that decryption can remove the quotes again.
  private func style(
    of node: Int, for replacement: Replacement, item: Int
  ) -> TextNode.Style? {
    let place = tree.nodes[node]
    let isEncrypted =
      source.items[item].value.textBytes.map(CipherText.hasCiphertextPrefix) ?? false
    switch (replacement, place.style) {
    case (.unquotedCiphertext, _): return .plain
    case (.ciphertext, .plain) where place.isInFlow && !isEncrypted: return .single
    case (.ciphertext, .single) where place.isInFlow && !isEncrypted: return .double
    case (.value, .single) where place.isInFlow && isEncrypted: return .plain
    default: return nil
    }
  }

  private mutating func replaceComment(_ index: Int, _ replacement: Replacement) {
    let comment = tree.comments[index]
    let text = StringValueEncoder.text(of: replacement.newValue)
    splices.replace(
      comment.start..<comment.end, with: commentLines(text, column: comment.column))
  }

  /// Formats text as comment lines.
  ///
  /// The result has several lines only if the text was encrypted as a multi-line comment.
  private func commentLines(_ text: [UInt8], column: Int) -> [UInt8] {
    let indent = Array(repeating: UInt8(ascii: " "), count: column)
    let lines = String(decoding: text, as: UTF8.self).replacing("\r\n", with: "\n")
      .split(omittingEmptySubsequences: false) { $0.isNewline }
    let written = lines.map { Array("#".utf8) + Array($0.utf8) }
    return Array(written.joined(separator: layout.lineBreak + indent))
  }

  private mutating func replaceJSON(
    _ node: Int, _ value: SOPSValue, item: Int
  ) throws(Diagnostic) {
    guard let text = JSONScalarEncoder.encode(value) else {
      throw source.makeError(
        "cannot store the value in a JSON file",
        because: "JSON cannot represent this number, string or comment",
        at: item)
    }
    splices.replace(tree.nodes[node].start..<tree.nodes[node].end, with: text)
  }

  // MARK: YAML values

  /// Replaces a scalar or scalar alias, keeping its quotes unless `style` is given.
  mutating func replace(
    node index: Int, with value: SOPSValue, style: TextNode.Style? = nil
  ) throws(Diagnostic) {
    let node = tree.nodes[index]
    var place = position(of: index)
    place.style = style ?? place.style
    let encoded = YAMLScalarEncoder.encode(value, at: place)
    let start = dropTag(index, for: value)
    let isBlock = node.style == .literal || node.style == .folded
    switch encoded {
    case .inline(let text): replace(node: index, from: start, inline: text)
    case .block(let header, let lines):
      let head = isBlock ? blockScalarHeaderEnd(node.start) : node.end
      splices.replace(start..<head, with: leadingSpace(start, node) + header)
      let indent = Array(
        repeating: UInt8(ascii: " "), count: position(of: index).contentIndent ?? 0)
      let content = lines.flatMap { layout.lineBreak + ($0.isEmpty ? [] : indent + $0) }
      let lineEnd = layout.lineEnd(head)
      splices.replace(lineEnd..<max(lineEnd, isBlock ? node.end : 0), with: content)
    }
  }

  /// Replaces a scalar with single-line text.
  ///
  /// If the old value is a block scalar, its content lines are removed.
  mutating func replace(node index: Int, from start: Int, inline text: [UInt8]) {
    let node = tree.nodes[index]
    let isBlock = node.style == .literal || node.style == .folded
    let head = isBlock ? blockScalarHeaderEnd(node.start) : node.end
    splices.replace(start..<head, with: leadingSpace(start, node) + text)
    if isBlock, let extras = tree.extras[index], node.end > extras.contentStart {
      splices.replace(layout.offsetBeforeLineBreak(extras.contentStart)..<node.end, with: [])
    }
  }

  /// Returns the style and indentation constraints for a value that replaces the node.
  private mutating func position(of index: Int) -> YAMLScalarEncoder.Position {
    let node = tree.nodes[index]
    var position = YAMLScalarEncoder.Position(
      style: node.kind == .alias ? .plain : node.style, isInFlow: node.isInFlow,
      contentIndent: nil, parentIndent: node.parentIndent)
    // Disallow block scalars if the file has no trailing line break, because the value could lose its final newline.
    guard !layout.lacksTrailingNewline else { return position }
    let wanted = max(node.parentIndent, 0) + indentation
    let isBlock = node.style == .literal || node.style == .folded
    let present = tree.extras[index]?.contentIndent ?? 0
    position.contentIndent = isBlock && present > max(node.parentIndent, 0) ? present : wanted
    return position
  }

  /// Returns the end of a block scalar header, including its chomping and indentation indicators.
  func blockScalarHeaderEnd(_ start: Int) -> Int {
    var end = start + 1
    while end < layout.bytes.count, Array("+-0123456789".utf8).contains(layout.bytes[end]) {
      end += 1
    }
    return end
  }

  /// Returns a space if the old value is empty and directly follows a colon or dash.
  ///
  /// Returns no bytes otherwise.
  private func leadingSpace(_ start: Int, _ node: TextNode) -> [UInt8] {
    guard start == node.end, start > 0 else { return [] }
    let before = layout.bytes[start - 1]
    return before == UInt8(ascii: " ") || before == 0x09 ? [] : [UInt8(ascii: " ")]
  }

  /// Removes the old value's tag and returns the offset at which the replacement starts.
  ///
  /// A `!!str` tag is kept if the new value is a string or a ciphertext.
  private mutating func dropTag(_ index: Int, for value: SOPSValue) -> Int {
    let node = tree.nodes[index]
    guard let tag = tree.extras[index]?.tag else { return node.start }
    if case .text(let text) = value, UTF8.isValid(text),
      tree.extras[index]?.expandedTag == "tag:yaml.org,2002:str"
    {
      return node.start
    }
    guard tree.extras[index]?.anchor != nil else { return tag.lowerBound }
    var end = tag.upperBound
    while end < node.start, layout.bytes[end] == UInt8(ascii: " ") { end += 1 }
    splices.replace(tag.lowerBound..<end, with: [])
    return node.start
  }

  /// Whether an edit replaces the node's value.
  func isEdited(_ node: Int) -> Bool {
    edits.keys.contains { body.itemPositions[$0] == .node(node) }
  }

  // MARK: Comments stored as list items

  private mutating func replaceListItemWithComment(
    _ node: Int, _ text: [UInt8], item: Int
  ) throws(Diagnostic) {
    let list = parents[node]
    let place = tree.nodes[node]
    let lineStart = layout.lineStart(place.start)
    let dash = layout.bytes[lineStart..<place.start].lastIndex(of: UInt8(ascii: "-"))
    guard list >= 0, tree.nodes[list].kind == .list, tree.nodes[list].style == .block,
      let dash, layout.bytes[lineStart..<dash].allSatisfy({ $0 == UInt8(ascii: " ") }),
      layout.bytes[(dash + 1)..<place.start].allSatisfy({ $0 == UInt8(ascii: " ") })
    else {
      throw source.makeError(
        "cannot write a comment here", because: "it must be on its own line", at: item)
    }
    var written = commentLines(text, column: dash - lineStart)
    if node == lastItem(of: list), isListEmptyAfterEdits(list) {
      let indent = max(dash - lineStart, tree.nodes[list].parentIndent + 1)
      // Add `[]`, because a block list without items would parse as null.
      written +=
        layout.lineBreak + Array(repeating: UInt8(ascii: " "), count: indent)
        + Array("[]".utf8)
    }
    splices.replace(dash..<place.end, with: written)
  }

  private func lastItem(of list: Int) -> Int {
    var index = list + 1
    while tree.nodes[index].next < tree.nodes[list].next { index = tree.nodes[index].next }
    return index
  }

  /// Whether every item of a list is an encrypted comment that is being restored, which leaves the list empty.
  private mutating func isListEmptyAfterEdits(_ list: Int) -> Bool {
    let comments = commentNodes
    return tree.children(of: list).allSatisfy(comments.contains)
  }

  private func nodesReplacedByComments() -> Set<Int> {
    Set(
      edits.compactMap { index, replacement in
        guard case .node(let node) = body.itemPositions[index], case .value(.comment) = replacement
        else {
          return nil
        }
        return node
      })
  }

  private static func findParents(in tree: TextTree) -> [Int] {
    var result = Array(repeating: -1, count: tree.nodes.count)
    var open: [Int] = []
    for index in tree.nodes.indices {
      while let last = open.last, tree.nodes[last].next <= index { open.removeLast() }
      result[index] = open.last ?? -1
      if tree.nodes[index].kind == .map || tree.nodes[index].kind == .list { open.append(index) }
    }
    return result
  }
}

/// Detects the indentation width of a YAML file.
enum YAMLIndentation {
  /// Returns the indentation of the first nested map or list, or the SOPS default of 4.
  ///
  /// The `sops` blocks are ignored because their indentation may differ from the rest of the file.
  static func find(in tree: TextTree, metadataKeys: [Int?]) -> Int {
    let blocks = metadataKeys.compactMap { $0.map { $0..<tree.nodes[$0 + 1].next } }
    var result: Int?
    for (index, node) in tree.nodes.enumerated() where node.style == .block {
      guard node.parentIndent >= 0, node.column > node.parentIndent else { continue }
      let isMetadata = blocks.contains { $0.contains(index) }
      if node.kind == .map, !isMetadata { return min(node.column - node.parentIndent, 8) }
      if !isMetadata { result = result ?? min(node.column - node.parentIndent, 8) }
    }
    return result ?? 4
  }
}

/// A set of byte range replacements for a text.
struct Splices {
  private var replacements: [(range: Range<Int>, text: [UInt8])] = []

  mutating func replace(_ range: Range<Int>, with text: [UInt8]) {
    replacements.append((range, text))
  }

  mutating func replace(_ range: Range<Int>, with text: String) {
    replace(range, with: Array(text.utf8))
  }

  mutating func insert(_ text: [UInt8], at offset: Int) {
    replace(offset..<offset, with: text)
  }

  /// Applies all replacements; if two overlap, the first wins.
  func applied(to bytes: [UInt8]) -> [UInt8] {
    guard !replacements.isEmpty else { return bytes }
    let ordered = replacements.enumerated().sorted { left, right in
      (left.element.range.lowerBound, left.offset) < (right.element.range.lowerBound, right.offset)
    }
    var result: [UInt8] = []
    result.reserveCapacity(bytes.count + ordered.reduce(0) { $0 + $1.element.text.count })
    var position = 0
    for (_, change) in ordered where change.range.lowerBound >= position {
      result += bytes[position..<change.range.lowerBound]
      result += change.text
      position = change.range.upperBound
    }
    return result + bytes[position...]
  }
}
