package import HelixModel

/// A component of a path in a document: a map key or a list index.
package enum PathStep: Hashable, Sendable {
  case key(String)
  case index(Int)
}

/// A value or comment in a document; items are listed in SOPS traversal order.
package struct SOPSItem: Sendable {
  /// The index of the document in a multi-document file.
  package var document: Int
  /// The stored value, either plaintext or a ciphertext string.
  package var value: SOPSValue
  package var location: SourceLocation
  /// Whether decryption would write another text than the file has, such as `5349` for `012345`.
  var isRespelled: Bool = false

  /// The path of the item's parent.
  ///
  /// Items share their paths and comments to avoid quadratic memory use in deeply nested files.
  private var parentPath: PathChain?
  private var step: PathStep?
  private var candidateParents: [PathChain?]
  /// The index in `commentTable` of the last comment that applies to the item, or -1 if there is none.
  var activeCommentIndex: Int
  private var commentTable: CommentTable

  /// The item's path, including list indices; a comment has the path of its nearest container.
  package var path: [PathStep] {
    (parentPath?.steps ?? []) + (step.map { [$0] } ?? [])
  }

  /// The path without list indices, as used by selection rules and the cipher.
  package var keys: [String] { path.keys }

  /// Whether the item is a comment, encrypted or not.
  package var isComment: Bool { value.isComment }

  /// The comments preceding the item or any of its ancestors.
  ///
  /// Comment-based selection rules are matched against these comments.
  package var comments: [[UInt8]] { commentTable.comments(from: activeCommentIndex) }

  /// The paths of a comment's possible parents, nearest first.
  ///
  /// There can be several, because parsers assign comments to different parents.
  package var candidateParentPaths: [[PathStep]] { candidateParents.map { $0?.steps ?? [] } }

  /// Creates an item for a value in a map or list.
  init(
    document: Int, parentPath: PathChain?, step: PathStep, value: SOPSValue,
    activeCommentIndex: Int,
    location: SourceLocation
  ) {
    self.document = document
    self.value = value
    self.location = location
    self.parentPath = parentPath
    self.step = step
    candidateParents = []
    self.activeCommentIndex = activeCommentIndex
    commentTable = .empty
  }

  /// Creates an item for a comment, given its possible parents.
  init(
    document: Int, candidateParents: [PathChain?], comment: [UInt8], activeCommentIndex: Int,
    location: SourceLocation
  ) {
    self.document = document
    value = .comment(comment)
    self.location = location
    parentPath = candidateParents.first ?? nil
    step = nil
    self.candidateParents = candidateParents
    self.activeCommentIndex = activeCommentIndex
    commentTable = .empty
  }

  /// Attaches the comment table, which is complete only after all items are parsed.
  static func bind(_ items: inout [SOPSItem], to table: CommentTable) {
    for index in items.indices { items[index].commentTable = table }
  }
}

/// A path stored as a linked list, so that paths share their common prefix.
final class PathChain: Sendable {
  let parent: PathChain?
  let step: PathStep

  init(_ parent: PathChain?, _ step: PathStep) {
    self.parent = parent
    self.step = step
  }

  var steps: [PathStep] {
    var result: [PathStep] = []
    var chain: PathChain? = self
    while let link = chain {
      result.append(link.step)
      chain = link.parent
    }
    return result.reversed()
  }
}

/// The comments of a file, each linked to the previous comment in scope.
final class CommentTable: Sendable {
  private let texts: [[UInt8]]
  private let previous: [Int]

  static let empty = CommentTable(texts: [], previous: [])

  init(texts: [[UInt8]], previous: [Int]) {
    self.texts = texts
    self.previous = previous
  }

  /// Returns the comment at index `last` and the earlier comments linked to it, in file order.
  ///
  /// The result is empty if `last` is -1.
  func comments(from last: Int) -> [[UInt8]] {
    var result: [[UInt8]] = []
    var index = last
    while texts.indices.contains(index) {
      result.append(texts[index])
      index = previous[index]
    }
    return result.reversed()
  }
}

/// The new content of a value or comment.
package enum Replacement: Hashable, Sendable {
  /// A ciphertext that keeps the quotes of the value it replaces.
  case ciphertext(String)
  /// A ciphertext that was unquoted and stays unquoted.
  case unquotedCiphertext(String)
  /// A plaintext value, encoded so that it parses back with the same type.
  case value(SOPSValue)
}

extension Replacement {
  /// The value to write; ciphertexts are represented as text.
  var newValue: SOPSValue {
    switch self {
    case .ciphertext(let text), .unquotedCiphertext(let text): .text(Array(text.utf8))
    case .value(let value): value
    }
  }
}

extension [PathStep] {
  /// The path's keys, without list indices.
  var keys: [String] { compactMap { if case .key(let key) = $0 { key } else { nil } } }

  /// The path in SOPS command-line syntax: `["a"][0]`.
  package var sopsPath: String {
    map { step in
      switch step {
      case .key(let key): "[\"\(key)\"]"
      case .index(let index): "[\(index)]"
      }
    }.joined()
  }

  /// Parses a path such as `["a"]['b'][0]`; returns nil for invalid syntax.
  package init?(sopsPath text: String) {
    self = []
    var rest = text[...]
    while let open = rest.first {
      guard open == "[", let first = rest.dropFirst().first else { return nil }
      rest = rest.dropFirst()
      if first == "\"" || first == "'" {
        rest = rest.dropFirst()
        var key = ""
        while let letter = rest.first, letter != first {
          rest = rest.dropFirst()
          // Accept escaped backslashes and quotes, as in secret names. SOPS itself does not support escapes.
          if letter == "\\", let next = rest.first, next == "\\" || next == "\"" {
            key.append(next)
            rest = rest.dropFirst()
          } else {
            key.append(letter)
          }
        }
        guard rest.first == first else { return nil }
        append(.key(key))
        rest = rest.dropFirst()
      } else {
        let digits = rest.prefix { $0 != "]" }
        guard digits.allSatisfy({ ("0"..."9").contains($0) }), let index = Int(digits) else {
          return nil
        }
        append(.index(index))
        rest = rest.dropFirst(digits.count)
      }
      guard rest.first == "]" else { return nil }
      rest = rest.dropFirst()
    }
    guard !isEmpty else { return nil }
  }
}
