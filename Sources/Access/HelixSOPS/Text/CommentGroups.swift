/// Reproduces how go-yaml chooses the parent map or list for comments at the end of a block.
///
/// SOPS binds a comment's ciphertext to the key path of the parent that go-yaml chooses (v3:
/// `yaml_parser_scan_comments`, `yaml_parser_unroll_indent` and `parser.mapping`).
///
/// go-yaml first splits the comments into groups. It attaches each group either to the previous node, as a foot
/// comment, or to the next node, as a head comment. A foot comment belongs to the first map that ends after it.
struct CommentGroups {
  struct Comment {
    var column: Int
    /// Whether an empty line follows.
    ///
    /// go-yaml treats every CRLF line ending as if an empty line followed.
    var isBeforeEmptyLine: Bool
  }

  /// A map or list that ends directly before the comments.
  struct Block {
    /// The column of the keys or dashes; nil for a list that is not indented relative to its key.
    var column: Int?
    var isMap: Bool
  }

  private struct Group {
    /// The index of the group's first comment.
    var start: Int
    var isFootComment: Bool
    /// The earliest position, as a comment index, of a YAML token to which go-yaml can attach the group.
    ///
    /// A value of -1 means that the group can be attached to the value before the comments.
    var attachmentIndex: Int
  }

  /// The blocks that end directly before the comments, innermost first.
  var closingBlocks: [Block]
  /// The indentation of the innermost block before the comments.
  var indent: Int
  /// The column of the first key or list item after the comments.
  var nextColumn: Int
  var followsEmptyLine: Bool
  /// Whether the value before the comments is omitted, as in `key:`.
  var followsOmittedValue: Bool

  /// Returns the index of each comment's parent block.
  ///
  /// Nil means that the parent is the outer block, which continues after the comments.
  func parentBlocks(of comments: [Comment]) -> [Int?] {
    let groups = groups(of: comments)
    let owners = owningBlocks(of: groups, comments)
    return comments.indices.map { index in
      groups.lastIndex { $0.start <= index }.flatMap { owners[$0] }
    }
  }

  private func groups(of comments: [Comment]) -> [Group] {
    var groups: [Group] = []
    var start: Int?
    var mark = -1
    var seesFirstEmptyLine = !followsEmptyLine
    /// Whether `column` is left of the block's indentation and is not aligned with `comments[first]`.
    func isDedented(_ column: Int, from first: Int) -> Bool {
      column < indent && column != comments[first].column
    }
    for (index, comment) in comments.enumerated() {
      if let first = start, isDedented(comment.column, from: first) {
        groups.append(Group(start: first, isFootComment: true, attachmentIndex: mark))
        (start, mark) = (nil, index)
      }
      let first = start ?? index
      start = first
      guard comment.isBeforeEmptyLine else { continue }
      let isLeft = comments[first].column < indent
      if seesFirstEmptyLine, isLeft || first <= 1 && !followsOmittedValue {
        groups.append(
          Group(start: first, isFootComment: true, attachmentIndex: isLeft ? first : mark))
        (start, mark) = (nil, index + 1)
      }
      seesFirstEmptyLine = false
    }
    if let first = start {
      let isFoot = isDedented(nextColumn, from: first)
      groups.append(
        Group(start: first, isFootComment: isFoot, attachmentIndex: isFoot ? mark : first))
    }
    return groups
  }

  /// Returns the index of the block that owns each group.
  private func owningBlocks(of groups: [Group], _ comments: [Comment]) -> [Int?] {
    var owners: [Int?] = groups.map { _ in nil }
    // Find where each block ends. If a comment group is aligned with the block, the block ends before the first such
    // group. Otherwise, the block ends at the same position as its nested block.
    var ends: [Int?] = []
    var end = -1
    for block in closingBlocks {
      let group = groups.first { comments[$0.start].column == block.column }
      if let group { end = group.start }
      ends.append(block.column == nil ? nil : end)
    }
    var (next, waiting) = (0, [Int]())
    if !followsOmittedValue, let first = groups.first, first.isFootComment,
      first.attachmentIndex < 0
    {
      (owners[0], next) = (0, 1)
    }
    for (index, block) in closingBlocks.enumerated() {
      let end = ends[index...].lazy.compactMap { $0 }.first
      while next < groups.count, groups[next].attachmentIndex <= end ?? .max,
        groups[next].isFootComment || end == nil
      {
        waiting.append(next)
        next += 1
      }
      guard block.isMap else { continue }
      for group in waiting { owners[group] = index }
      waiting = []
    }
    return owners
  }
}
