/// A value, key, map or list of a text with values in one another.
///
/// All nodes of a text stand in one array, each before what it holds; a map holds keys and values
/// in turn. Walking is counting up, and `next` leaps over what a node holds.
package struct TextNode: Sendable {
  package enum Kind: UInt8 {
    case scalar, map, list, alias
  }

  package enum Style: UInt8 {
    case plain, single, double, literal, folded
    /// Maps and lists by indentation, and in brackets.
    case block, flow
  }

  package var kind: Kind
  package var style: Style
  /// Whether it stands between brackets, where the rules for plain text are tighter.
  package var isInFlow: Bool
  /// The first byte of the value itself; what a tag or anchor takes stands before it.
  package var start: Int
  /// Behind the last byte; for maps and lists by indentation the end of the last value.
  package var end: Int
  /// The index behind everything that it holds.
  package var next: Int
  /// The column of the keys or dashes of a map or list by indentation.
  package var column: Int
  /// The indentation of the block that it stands in; minus one at a document's root.
  package var parentIndent: Int
}

/// What few nodes have.
package struct TextNodeExtras: Sendable {
  /// The tag's bytes, and what it means in full; nil when there is none.
  package var tag: Range<Int>?
  package var meaning: String?
  package var anchor: String?
  /// The bytes of the anchor with its mark.
  package var anchorRange: Range<Int>?
  /// Of a block scalar: where the first line of content begins, and its indentation.
  package var contentStart = 0
  package var contentIndent = 0
  /// Of an alias: the node that it stands for.
  package var target: Int?
}

/// The nodes of a text whose values stand in one another, YAML or JSON.
package struct TextTree: Sendable {
  package var nodes: [TextNode] = []
  /// What few nodes have, by their index.
  package var extras: [Int: TextNodeExtras] = [:]
  package var comments: [YAMLComment] = []
  package var documents: [Document] = []
  /// Where the text says that it is YAML 1.2.
  package var newerVersion: Int?

  /// One document of a text.
  package struct Document: Sendable {
    /// The index of its root.
    package var root: Int
    /// Where its content begins, behind its mark.
    package var start: Int
    /// Where its text ends: before the next document's mark, or at the end of the text.
    package var end: Int
  }
}

/// What a text may ask of memory and stack before it is refused.
///
/// A text made of nothing but the smallest of values would take many times its size; what people
/// keep secrets in takes a few times its size, and is never refused.
package enum TextLimit {
  /// Levels of maps and lists; far more than any file that people keep secrets in.
  package static let depth = 300

  /// How many bytes reading a text of some size may take.
  package static func memory(for size: Int) -> Int { 64 << 20 + 9 * size }

  /// About what one of each takes, with what an array that grows holds in reserve; as measured.
  package static let node = 100
  package static let extras = 480
  package static let comment = 130
  package static let item = 300
  package static let line = 480
  package static let section = 1000

  /// How many obstacles are told of; nobody reads more.
  package static let obstacles = 100

  package static let tooDeep = "mappings and lists are nested more than \(depth) levels deep"
  package static let tooMany = "the file has too many values for its size"
}

extension TextTree {
  /// About what the tree takes in memory.
  package var memory: Int {
    (nodes.count + documents.count) * TextLimit.node + extras.count * TextLimit.extras
      + comments.count * TextLimit.comment
  }
}
