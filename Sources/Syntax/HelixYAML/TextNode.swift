/// A node in the syntax tree of a YAML or JSON file.
///
/// Nodes are stored in one array in pre-order, and a map's children alternate between keys and values. Increment
/// the index to traverse the tree, or use `next` to skip a subtree.
package struct TextNode: Sendable {
  package enum Kind: UInt8 {
    case scalar, map, list, alias
  }

  package enum Style: UInt8 {
    case plain, single, double, literal, folded
    /// The collection styles: indented and bracketed.
    case block, flow
  }

  package var kind: Kind
  package var style: Style
  /// Whether the node is inside a flow collection, where plain scalars are more restricted.
  package var isInFlow: Bool
  /// The offset of the value's first byte, after any tag or anchor.
  package var start: Int
  /// The exclusive end offset; a block collection ends with its last value.
  package var end: Int
  /// The index of the first node after this node's subtree.
  package var next: Int
  /// The column of a block collection's keys or dashes.
  package var column: Int
  /// The indentation of the enclosing block; -1 at the document root.
  package var parentIndent: Int
}

/// The rarely used properties of a `TextNode`, stored separately.
package struct TextNodeExtras: Sendable {
  /// The byte range of the tag; nil if the node has no tag.
  package var tag: Range<Int>?
  package var expandedTag: String?
  package var anchor: String?
  /// The byte range of the anchor, including `&`.
  package var anchorRange: Range<Int>?
  /// The offset and indentation of a block scalar's first content line.
  package var contentStart = 0
  package var contentIndent = 0
  /// The index of the node that an alias refers to.
  package var target: Int?
}

/// The syntax tree of a YAML or JSON file.
package struct TextTree: Sendable {
  package var nodes: [TextNode] = []
  /// Rarely used node properties, by node index.
  package var extras: [Int: TextNodeExtras] = [:]
  package var comments: [YAMLComment] = []
  package var documents: [Document] = []
  /// The offset of the first `%YAML 1.2` directive, if any.
  package var yaml12DirectiveOffset: Int?

  package struct Document: Sendable {
    /// The index of the root node.
    package var root: Int
    /// The offset of the content, after any `---` marker.
    package var start: Int
    /// The offset of the next document marker, or the end of the input.
    package var end: Int
  }
}

/// The memory and nesting limits for parsing.
///
/// The memory limit rejects input made up of tiny values, whose tree would be many times larger than the input. Real
/// secret files need only a few times their size.
package enum TextLimit {
  /// The maximum nesting depth of maps and lists, far above that of real files.
  package static let maxDepth = 300

  /// Returns the memory budget in bytes for an input of `size` bytes.
  package static func memory(for size: Int) -> Int { 64 << 20 + 9 * size }

  /// The approximate measured memory use of each parsed element, in bytes, including spare array capacity.
  package static let bytesPerNode = 100
  package static let bytesPerExtras = 480
  package static let bytesPerComment = 130
  package static let bytesPerItem = 300
  package static let bytesPerLine = 480
  package static let bytesPerSection = 1000

  /// The maximum number of problems to report.
  package static let maxReportedProblems = 100

  package static let tooDeepMessage =
    "mappings and lists are nested more than \(maxDepth) levels deep"
  package static let tooManyValuesMessage = "the file has too many values for its size"
}

extension TextTree {
  /// The approximate memory use of the tree, in bytes.
  package var memory: Int {
    (nodes.count + documents.count) * TextLimit.bytesPerNode + extras.count
      * TextLimit.bytesPerExtras
      + comments.count * TextLimit.bytesPerComment
  }
}
