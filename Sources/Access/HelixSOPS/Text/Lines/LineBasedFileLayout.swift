import HelixModel
import HelixYAML

/// The source positions of the items in a dotenv or INI file.
struct LineBasedFileLayout: Sendable {
  var itemPositions: [ItemPosition] = []
  var metadata: [Entry] = []
  /// The byte range of the `[sops]` section in an INI file.
  var metadataSectionRange: Range<Int>?
  /// The name and end offset of each INI section except `[sops]`.
  var sections: [(name: String, end: Int)] = []

  /// The byte range of a value or comment.
  struct ItemPosition: Sendable {
    var range: Range<Int>
    var quote = Quote.none
    var isComment = false
  }

  /// One flat field of the metadata.
  struct Entry: Sendable {
    var name: String
    var line: Range<Int>
    var value: ItemPosition
    var text: String
  }

  /// The quoting style of an INI value.
  enum Quote: String, Sendable {
    case none = ""
    case double = "\""
    case single = "'"
    case backtick = "`"
    case triple = "\"\"\""
  }
}

/// Collects the items of a dotenv or INI file during parsing.
struct LineItemCollector {
  private(set) var items: [SOPSItem] = []
  private(set) var unsupportedContent: [Diagnostic] = []
  var body = LineBasedFileLayout()
  private var commentTexts: [[UInt8]] = []
  private var previousCommentIndices: [Int] = []
  private var activeCommentIndex = -1
  private var cursor: LocationCursor
  private let memoryLimit: Int

  init(_ bytes: [UInt8], file: String) {
    cursor = LocationCursor(file: file, bytes: bytes)
    memoryLimit = TextLimit.memory(for: bytes.count)
  }

  mutating func add(
    _ value: [UInt8], key: String, in section: PathChain?,
    at itemPosition: LineBasedFileLayout.ItemPosition
  ) throws(ParseError) {
    try checkMemoryLimit(itemPosition.range.lowerBound)
    items.append(
      SOPSItem(
        document: 0, parentPath: section, step: .key(key), value: .text(value),
        activeCommentIndex: activeCommentIndex,
        location: cursor.location(of: itemPosition.range.lowerBound)))
    body.itemPositions.append(itemPosition)
    activeCommentIndex = -1
  }

  mutating func add(
    comment: [UInt8], in sections: [PathChain?], at range: Range<Int>
  ) throws(ParseError) {
    try checkMemoryLimit(range.lowerBound)
    items.append(
      SOPSItem(
        document: 0, candidateParents: sections, comment: comment,
        activeCommentIndex: activeCommentIndex,
        location: cursor.location(of: range.lowerBound)))
    body.itemPositions.append(LineBasedFileLayout.ItemPosition(range: range, isComment: true))
    commentTexts.append(comment)
    previousCommentIndices.append(activeCommentIndex)
    activeCommentIndex = commentTexts.count - 1
  }

  /// Starts a new section, and ends the scope of the previous section's comments.
  mutating func startSection() { activeCommentIndex = -1 }

  mutating func reportUnsupported(_ summary: String, because reason: String, at offset: Int) {
    guard unsupportedContent.count < TextLimit.maxReportedProblems else { return }
    unsupportedContent.append(Diagnostic(summary, reason: reason, at: cursor.location(of: offset)))
  }

  /// Records a metadata field.
  mutating func add(_ entry: LineBasedFileLayout.Entry) throws(ParseError) {
    try checkMemoryLimit(entry.line.lowerBound)
    body.metadata.append(entry)
  }

  /// Records an INI section.
  mutating func add(section: String, end: Int) throws(ParseError) {
    try checkMemoryLimit(end)
    body.sections.append((section, end))
  }

  private func checkMemoryLimit(_ offset: Int) throws(ParseError) {
    let memoryUsed =
      items.count * TextLimit.bytesPerLine
      + (body.metadata.count + body.sections.count) * TextLimit.bytesPerSection
    guard memoryUsed <= memoryLimit else {
      throw ParseError(TextLimit.tooManyValuesMessage, at: offset)
    }
  }

  /// Returns the items with the comment table attached.
  func itemsWithComments() -> [SOPSItem] {
    var result = items
    SOPSItem.bind(&result, to: CommentTable(texts: commentTexts, previous: previousCommentIndices))
    return result
  }
}

extension SOPSText {
  init(_ lines: LineItemCollector, bytes: [UInt8], format: SOPSFormat, file: String)
    throws(ParseError)
  {
    self.format = format
    self.file = file
    self.bytes = bytes
    items = lines.itemsWithComments()
    unsupportedContent = lines.unsupportedContent
    documentCount = 1
    body = .lines(lines.body)
    let entries = lines.body.metadata
    metadata =
      try entries.isEmpty && lines.body.metadataSectionRange == nil
      ? nil : FlatMetadata.unflatten(entries.map { ($0.name, $0.text, $0.line.lowerBound) })
  }
}
