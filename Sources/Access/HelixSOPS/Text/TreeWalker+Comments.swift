import HelixModel
import HelixYAML

/// Assigns comments to containers as go-yaml does, and tracks the values that each comment applies to.
///
/// Other YAML parsers may choose a different parent, so each comment lists all possible parents, most likely first.
extension TreeWalker {
  /// Adds the pending comments that start before `offset`.
  ///
  /// `next` is the index of the frame containing the node at `offset`.
  mutating func flushComments(before offset: Int, next: Int?) {
    guard nextComment < tree.comments.count, tree.comments[nextComment].start < offset,
      frames.last?.alias == nil
    else { return }
    var end = nextComment
    while end < tree.comments.count, tree.comments[end].start < offset { end += 1 }
    let found = (nextComment..<end).filter { $0 != visitedTrailingComment }
    nextComment = end
    let isFullLine = found.map { !tree.comments[$0].isInline && flowFrame(around: $0) == nil }
    let fullLineComments = zip(found, isFullLine).filter(\.1).map(\.0)
    var remainingParents = parentFrames(of: fullLineComments, next: next)[...]
    for (index, isFullLine) in zip(found, isFullLine) {
      let parentFrame =
        isFullLine
        ? remainingParents.removeFirst() : flowFrame(around: index) ?? frames.indices.last
      add(comment: index, to: parentFrame)
    }
  }

  /// Returns the inline comment after the closing bracket of a flow collection.
  ///
  /// go-yaml attaches the comment to the whole collection. If the collection is in a map, SOPS makes the comment the
  /// first item of the collection. If the collection is in a list, SOPS moves the comment before the collection.
  mutating func takeCommentAfterFlowCollection(_ node: Int) -> Int? {
    let place = tree.nodes[node]
    guard place.style == .flow, !place.isInFlow else { return nil }
    var low = nextComment
    var high = tree.comments.count
    while low < high {
      let middle = (low + high) / 2
      if tree.comments[middle].start < place.end { low = middle + 1 } else { high = middle }
    }
    guard low < tree.comments.count, tree.comments[low].isInline,
      !containsLineBreak(place.end..<tree.comments[low].start)
    else { return nil }
    visitedTrailingComment = low
    return low
  }

  /// Adds the inline comment after a key or value, if any.
  mutating func addInlineComment(of node: Int, before following: Int) {
    guard nextComment < tree.comments.count else { return }
    let comment = tree.comments[nextComment]
    let end = tree.nodes[node].end
    guard nextComment != visitedTrailingComment, comment.isInline, comment.start < following,
      comment.start >= tree.nodes[node].start
    else { return }
    guard comment.start < end || !containsLineBreak(end..<comment.start) else { return }
    add(comment: nextComment, to: frames.count - 1)
    nextComment += 1
  }

  /// Adds a comment to a frame, or to the document root if there are no frames.
  mutating func add(comment index: Int, to parentFrame: Int?) {
    let comment = tree.comments[index]
    var candidateParents: [PathChain?] = []
    for frame in [parentFrame].compactMap({ $0 }) + frames.indices.reversed() {
      let path = frames[frame].path
      if !candidateParents.contains(where: { $0 === path }) { candidateParents.append(path) }
    }
    if candidateParents.isEmpty { candidateParents = [nil] }
    let bytes = Array(text[(comment.start + 1)..<comment.end])
    let active = parentFrame.map { frames[$0].activeCommentIndex } ?? -1
    items.append(
      SOPSItem(
        document: document, candidateParents: candidateParents, comment: bytes,
        activeCommentIndex: active,
        location: location(comment.start)))
    itemPositions.append(.comment(index))
    previousCommentIndices.append(active)
    commentTexts.append(bytes)
    if let parentFrame { frames[parentFrame].activeCommentIndex = commentTexts.count - 1 }
  }

  /// Returns the frame of the flow collection that contains a comment.
  private func flowFrame(around index: Int) -> Int? {
    let comment = tree.comments[index]
    return frames.lastIndex {
      let node = tree.nodes[$0.node]
      return node.style == .flow && node.start < comment.start && comment.start < node.end
    }
  }

  /// Returns the parent frame for each of several consecutive full-line comments.
  private func parentFrames(of comments: [Int], next: Int?) -> [Int?] {
    guard let first = comments.first, let last = frames.last else {
      return comments.map { _ in nil }
    }
    // In a plaintext file, treat the root map as still open, because encryption will append the `sops` block to it.
    let continuingFrame = next ?? (metadataKeys[document] == nil ? 0 : -1)
    let ending = frames.indices.reversed().filter {
      $0 > continuingFrame && tree.nodes[frames[$0].node].style == .block
    }
    guard last.cursor > last.node + 1, !ending.isEmpty else {
      return comments.map { _ in max(continuingFrame, 0) }
    }
    let before = tree.nodes[last.cursor - 1]
    let blocks = ending.map { index in
      let node = tree.nodes[frames[index].node]
      return CommentGroups.Block(
        column: node.column > node.parentIndent ? node.column : nil, isMap: frames[index].isMap)
    }
    let groups = CommentGroups(
      closingBlocks: blocks,
      indent: blocks.lazy.compactMap(\.column).first ?? tree.nodes[frames[ending[0]].node].column,
      nextColumn: continuingFrame < 0 ? -1 : tree.nodes[frames[continuingFrame].node].column,
      followsEmptyLine: !followsNonBlankLine(first),
      followsOmittedValue: before.kind == .scalar && before.start == before.end && !before.isInFlow)
    let places = comments.map { index in
      CommentGroups.Comment(
        column: tree.comments[index].column, isBeforeEmptyLine: isBeforeEmptyLine(index))
    }
    return groups.parentBlocks(of: places).map { $0.map { ending[$0] } ?? max(continuingFrame, 0) }
  }

  // MARK: Adjacent lines

  private func containsLineBreak(_ range: Range<Int>) -> Bool {
    range.contains { LineBreak.length(text, at: $0) > 0 }
  }

  /// Whether the line above a comment is non-blank.
  private func followsNonBlankLine(_ index: Int) -> Bool {
    let comment = tree.comments[index]
    guard !comment.isInline else { return false }
    var end = comment.start
    while end > 0, text[end - 1] == UInt8(ascii: " ") || text[end - 1] == 0x09 { end -= 1 }
    guard end > 0 else { return false }
    end -= 1
    if end > 0, text[end] == 0x0A, text[end - 1] == 0x0D { end -= 1 }
    while end > 0, text[end - 1] == UInt8(ascii: " ") || text[end - 1] == 0x09 { end -= 1 }
    return end > 0 && LineBreak.length(text, at: end - 1) == 0
  }

  /// Whether an empty line follows a comment; go-yaml counts CRLF as two line breaks here.
  private func isBeforeEmptyLine(_ index: Int) -> Bool {
    let end = tree.comments[index].end
    var next = end + LineBreak.length(text, at: end)
    guard next == end + 1 else { return next > end }
    while text[next] == UInt8(ascii: " ") || text[next] == 0x09 { next += 1 }
    return LineBreak.length(text, at: next) > 0
  }
}
