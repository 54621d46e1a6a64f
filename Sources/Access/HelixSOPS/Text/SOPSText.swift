package import HelixModel
internal import HelixYAML

/// A parsed secrets file whose values can be replaced in place.
///
/// Only changed values are rewritten. Comments, order, quotes, blank lines, indentation and line endings are preserved
/// byte for byte.
package struct SOPSText: Sendable {
  package let format: SOPSFormat
  package let file: String
  package let bytes: [UInt8]
  /// The values and comments of all documents in SOPS traversal order, excluding the `sops` blocks.
  package internal(set) var items: [SOPSItem]
  /// The first document's `sops` block; nil when there is none.
  package let metadata: MetadataValue?
  /// Diagnostics for content that SOPS cannot represent.
  ///
  /// Such content prevents encryption, but does not prevent decryption.
  package let unsupportedContent: [Diagnostic]
  /// Whether a document after the first has a top-level `sops` key.
  var hasMetadataInLaterDocument: Bool {
    guard case .tree(let tree) = body else { return false }
    return tree.metadataKeys.dropFirst().contains { $0 != nil }
  }
  /// The number of documents in the file.
  package let documentCount: Int

  /// The format-specific source positions of the items, used to edit them in place.
  let body: Body

  enum Body: Sendable {
    case tree(TreeFileLayout)
    case lines(LineBasedFileLayout)
    /// An unencrypted binary file.
    case rawBinary
  }

  /// The kind of the error for a document whose root is not a mapping.
  package struct NonMappingRoot: DiagnosticKind {}

  /// Parses a file, and throws if its syntax is invalid.
  package static func parse(
    _ bytes: [UInt8], format: SOPSFormat, file: String
  ) throws(Diagnostic) -> SOPSText {
    do {
      switch format {
      case .json: return try SOPSText(json: bytes, file: file)
      case .yaml: return try SOPSText(yaml: bytes, file: file)
      case .dotenv: return try DotenvParser.parse(bytes, file: file)
      case .ini: return try INIParser.parse(bytes, file: file)
      case .binary: return SOPSText(binary: bytes, file: file)
      }
    } catch {
      throw error.diagnostic(format: format, file: file, bytes: bytes)
    }
  }

  /// Applies the edits, replaces the metadata, and returns the updated text.
  ///
  /// If `metadata` is nil, the `sops` block is removed. If the field names are unchanged, only the changed values are
  /// rewritten. Otherwise, the whole block is rewritten. Edits that do not change an item are ignored.
  package func replacing(
    _ edits: [Int: Replacement], metadata: MetadataValue?
  ) throws(Diagnostic) -> [UInt8] {
    if format == .binary { return try replacingBinary(edits, metadata: metadata) }
    return switch body {
    case .rawBinary: bytes
    case .lines(let lines):
      try LineBasedFileEditor.replacing(self, lines, edits, metadata: metadata)
    case .tree(let tree): try TreeFileEditor.replacing(self, tree, edits, metadata: metadata)
    }
  }
}

/// The source positions of the items in a YAML or JSON file.
struct TreeFileLayout: Sendable {
  var tree: TextTree
  /// The text, padded with trailing zero bytes.
  var text: [UInt8]
  var itemPositions: [TreeWalker.ItemPosition]
  /// The node index of the `sops` key in each document, or nil if the document has no such key.
  var metadataKeys: [Int?]
  var isJSON: Bool

  var values: ScalarResolver {
    ScalarResolver(tree: tree, scalar: YAMLScalar(text: text, isJSON: isJSON))
  }
}

extension SOPSText {
  init(yaml bytes: [UInt8], file: String) throws(ParseError) {
    let (tree, text) = try YAMLParser.parse(bytes)
    try self.init(tree, text: text, bytes: bytes, format: .yaml, file: file)
  }

  init(json bytes: [UInt8], file: String) throws(ParseError) {
    let (tree, text) = try TextTree.parseJSON(bytes)
    try self.init(tree, text: text, bytes: bytes, format: .json, file: file)
  }

  init(
    _ tree: TextTree, text: [UInt8], bytes: [UInt8], format: SOPSFormat, file: String
  ) throws(ParseError) {
    var walk = TreeWalker(tree, text: text, bytes: bytes, format: format, file: file)
    try walk.walk()
    self.format = format
    self.file = file
    self.bytes = bytes
    items = walk.items
    unsupportedContent = walk.unsupportedContent
    documentCount = tree.documents.count
    let body = TreeFileLayout(
      tree: tree, text: text, itemPositions: walk.itemPositions, metadataKeys: walk.metadataKeys,
      isJSON: format != .yaml)
    self.body = .tree(body)
    let key = walk.metadataKeys.first ?? nil
    metadata = try key.map { key throws(ParseError) in
      try body.values.metadata(tree.nodes[key].next)
    }
  }
}

/// A file format, which SOPS infers from the file name.
package enum SOPSFormat: String, Hashable, Sendable, CaseIterable {
  case yaml, json, dotenv, ini, binary

  /// Infers the format from the file extension; as in SOPS, an unknown extension means binary.
  package init(path: String) {
    let endings: [(String, SOPSFormat)] = [
      (".yaml", .yaml), (".yml", .yaml), (".json", .json), (".env", .dotenv), (".ini", .ini),
    ]
    self = endings.first { path.hasSuffix($0.0) }?.1 ?? .binary
  }
}

extension SOPSFormat {
  /// The name shown in messages.
  var title: String {
    switch self {
    case .yaml: "YAML"
    case .json: "JSON"
    case .dotenv: "dotenv"
    case .ini: "INI"
    case .binary: "an encrypted binary file (JSON)"
    }
  }
}

extension ParseError {
  func diagnostic(format: SOPSFormat, file: String, bytes: [UInt8]) -> Diagnostic {
    var cursor = LocationCursor(file: file, bytes: bytes)
    var diagnostic = Diagnostic(
      "cannot parse the file as \(format.title)", reason: reason, at: cursor.location(of: offset))
    diagnostic.kind = kind
    return diagnostic
  }
}
