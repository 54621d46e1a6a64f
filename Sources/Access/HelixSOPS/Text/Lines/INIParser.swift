import HelixYAML

/// Parses INI like go-ini, the parser that SOPS uses.
///
/// Quotes are removed, and `;` or `#` starts a comment anywhere in a value.
struct INIParser {
  private let bytes: [UInt8]
  private var lines: LineItemCollector
  private var position = 0
  private var section: PathChain = PathChain(nil, .key("DEFAULT"))
  private var isInMetadataSection = false
  private var keysInSection: Set<String> = []
  /// The comment lines since the last key or section.
  private var pendingCommentLines: [Range<Int>] = []

  static let droppedReason = "the INI parser that SOPS uses (go-ini) would drop it"

  static func parse(_ bytes: [UInt8], file: String) throws(ParseError) -> SOPSText {
    guard UTF8.isValid(bytes) else {
      throw ParseError("the file is not valid UTF-8", at: 0)
    }
    var parser = INIParser(bytes: bytes, file: file)
    try parser.parse()
    return try SOPSText(parser.lines, bytes: bytes, format: .ini, file: file)
  }

  private init(bytes: [UInt8], file: String) {
    self.bytes = bytes
    lines = LineItemCollector(bytes, file: file)
    position = bytes.byteOrderMarkLength
  }

  private mutating func parse() throws(ParseError) {
    while position < bytes.count {
      let line = takeLine()
      guard let start = bytes[line].firstIndex(where: { !Self.isSpace($0) }) else { continue }
      let text = start..<trimmedEnd(start..<line.upperBound)
      switch bytes[start] {
      case UInt8(ascii: "#"), UInt8(ascii: ";"): pendingCommentLines.append(text)
      case UInt8(ascii: "["): try startSection(text, line)
      default: try readKey(text, line)
      }
    }
    if lines.body.metadataSectionRange != nil, isInMetadataSection { endMetadata(at: bytes.count) }
    guard let last = pendingCommentLines.first, !isInMetadataSection else { return }
    lines.reportUnsupported(
      "a comment follows the last key", because: Self.droppedReason, at: last.lowerBound)
    try addComment()
  }

  // MARK: Lines

  private static func isSpace(_ byte: UInt8) -> Bool {
    byte == 0x20 || (0x09...0x0D).contains(byte)
  }

  private mutating func takeLine() -> Range<Int> {
    let start = position
    let end = bytes[start...].firstIndex(of: 0x0A) ?? bytes.count
    position = min(end + 1, bytes.count)
    return start..<end
  }

  private func trimmedEnd(_ range: Range<Int>) -> Int {
    bytes[range].lastIndex { !Self.isSpace($0) }.map { $0 + 1 } ?? range.lowerBound
  }

  private func trimmed(_ range: Range<Int>) -> Range<Int> {
    let start = bytes[range].firstIndex { !Self.isSpace($0) } ?? range.upperBound
    return start..<trimmedEnd(start..<range.upperBound)
  }

  private func string(_ range: Range<Int>) -> String {
    String(decoding: bytes[range], as: UTF8.self)
  }

  // MARK: Sections

  private mutating func startSection(_ text: Range<Int>, _ line: Range<Int>) throws(ParseError) {
    guard let close = bytes[text].lastIndex(of: UInt8(ascii: "]")) else {
      throw ParseError("a section header has no closing \"]\"", at: text.lowerBound)
    }
    if isInMetadataSection {
      endMetadata(at: pendingCommentLines.first?.lowerBound ?? line.lowerBound)
    }
    let name = string((text.lowerBound + 1)..<close)
    keysInSection = []
    lines.startSection()
    section = PathChain(nil, .key(name))
    isInMetadataSection = name == "sops"
    if isInMetadataSection {
      guard lines.body.metadataSectionRange == nil else {
        throw ParseError("duplicate [sops] section", at: text.lowerBound)
      }
      lines.body.metadataSectionRange = line
      if let first = pendingCommentLines.first {
        lines.reportUnsupported(
          "a comment follows the last key", because: Self.droppedReason,
          at: first.lowerBound)
        section = PathChain(nil, .key("DEFAULT"))
        try addComment()
      }
    } else {
      try lines.add(section: name, end: position)
      try addComment()
    }
    if close + 1 < text.upperBound {
      lines.reportUnsupported(
        "unexpected text after a section header", because: Self.droppedReason, at: close + 1)
    }
  }

  private mutating func endMetadata(at offset: Int) {
    guard let start = lines.body.metadataSectionRange?.lowerBound else { return }
    lines.body.metadataSectionRange = start..<offset
  }

  /// Adds the pending comment lines as a single comment item.
  ///
  /// As in go-ini, a section's comment is the first item in the section, and a key's comment follows the key.
  private mutating func addComment() throws(ParseError) {
    defer { pendingCommentLines = [] }
    guard let first = pendingCommentLines.first, let last = pendingCommentLines.last else { return }
    let marks = bytes[first].prefix { $0 == bytes[first.lowerBound] || $0 == 0x20 }.count
    let start = first.lowerBound + marks
    let rest = pendingCommentLines.dropFirst().map { Array(bytes[$0]) }
    let text = Array(
      ([Array(bytes[start..<max(start, first.upperBound)])] + rest)
        .joined(separator: [0x0A]))
    try lines.add(comment: text, in: [section, nil], at: start..<max(start, last.upperBound))
  }

  // MARK: Keys

  private mutating func readKey(_ text: Range<Int>, _ line: Range<Int>) throws(ParseError) {
    let (name, valueStart) = try keyName(text)
    let value = try readValue(trimmed(valueStart..<max(valueStart, text.upperBound)), line)
    let content = Array(bytes[unquotedRange(value)])
    if isInMetadataSection {
      pendingCommentLines = []
      try lines.add(
        LineBasedFileLayout.Entry(
          name: name, line: line.lowerBound..<position, value: value,
          text: FlatMetadata.unescaped(String(decoding: content, as: UTF8.self))))
      return
    }
    if name == "-" {
      lines.reportUnsupported(
        "\"-\" is not supported as a key",
        because: "the INI parser that SOPS uses (go-ini) replaces it with a number",
        at: text.lowerBound)
    }
    if !keysInSection.insert(name).inserted {
      lines.reportUnsupported(
        "duplicate key in a section", because: Self.droppedReason, at: text.lowerBound)
    }
    try lines.add(content, key: name, in: section, at: value)
    if lines.body.sections.isEmpty { lines.body.sections.append(("DEFAULT", position)) }
    lines.body.sections[lines.body.sections.count - 1].end = position
    try addComment()
  }

  private func keyName(_ text: Range<Int>) throws(ParseError) -> (name: String, end: Int) {
    let delimiters = Array("=:".utf8)
    var start = text.lowerBound
    var nameEnd: Int?
    let first = bytes[start]
    if first == UInt8(ascii: "\"") || first == UInt8(ascii: "`") {
      let quote = bytes[text].starts(with: Array("\"\"\"".utf8)) ? Array("\"\"\"".utf8) : [first]
      start += quote.count
      let close = bytes[start..<max(start, text.upperBound)].firstRange(of: quote)
      guard let close else {
        throw ParseError("unclosed quotation mark in a key", at: text.lowerBound)
      }
      nameEnd = close.lowerBound
    }
    let from = nameEnd ?? start
    guard let end = bytes[from..<text.upperBound].firstIndex(where: delimiters.contains) else {
      throw ParseError("a line has no \"=\"", at: text.lowerBound)
    }
    guard end > start else { throw ParseError("a key has no name", at: text.lowerBound) }
    return (string(trimmed(start..<(nameEnd ?? end))), end + 1)
  }

  // MARK: Values

  /// Returns the byte range of a value, excluding its quotes.
  private func unquotedRange(_ itemPosition: LineBasedFileLayout.ItemPosition) -> Range<Int> {
    let width = itemPosition.quote.rawValue.utf8.count
    return (itemPosition.range.lowerBound + width)..<(itemPosition.range.upperBound - width)
  }

  private mutating func readValue(
    _ text: Range<Int>, _ line: Range<Int>
  ) throws(ParseError) -> LineBasedFileLayout.ItemPosition {
    for quote in [LineBasedFileLayout.Quote.triple, .backtick] {
      let mark = Array(quote.rawValue.utf8)
      guard text.count > (quote == .triple ? 3 : 0), bytes[text].starts(with: mark) else {
        continue
      }
      return try readQuoted(text, line, quote, mark)
    }
    var end = text.upperBound
    if let mark = bytes[text].firstIndex(where: {
      $0 == UInt8(ascii: "#") || $0 == UInt8(ascii: ";")
    }) {
      lines.reportUnsupported(
        "\"#\" and \";\" in a value start a comment",
        because: "the rest of the value would be lost; enclose the value in backticks", at: mark)
      end = trimmedEnd(text.lowerBound..<mark)
    }
    if end > text.lowerBound, bytes[text.upperBound - 1] == UInt8(ascii: "\\") {
      lines.reportUnsupported(
        "a line ends with a backslash",
        because: "the INI parser that SOPS uses (go-ini) joins it with the next line",
        at: text.upperBound - 1)
    }
    let range = text.lowerBound..<end
    for quote in [LineBasedFileLayout.Quote.double, .single] {
      let mark = quote.rawValue.utf8.first ?? 0
      if range.count >= 2, bytes[range.lowerBound] == mark,
        bytes[(range.lowerBound + 1)..<end].firstIndex(of: mark) == end - 1
      {
        return LineBasedFileLayout.ItemPosition(range: range, quote: quote)
      }
    }
    return LineBasedFileLayout.ItemPosition(range: range)
  }

  /// Parses a value in backticks or triple quotes, which may span lines.
  private mutating func readQuoted(
    _ text: Range<Int>, _ line: Range<Int>, _ quote: LineBasedFileLayout.Quote, _ mark: [UInt8]
  ) throws(ParseError) -> LineBasedFileLayout.ItemPosition {
    let start = text.lowerBound
    var close = lastIndex(of: mark, in: (start + mark.count)..<text.upperBound)
    var lineEnd = text.upperBound
    while close == nil {
      guard position < bytes.count else {
        throw ParseError("unclosed quotation mark", at: start)
      }
      let next = takeLine()
      close = lastIndex(of: mark, in: next)
      lineEnd = trimmedEnd(next)
    }
    let end = (close ?? start) + mark.count
    if end < lineEnd {
      lines.reportUnsupported(
        "unexpected text after a quoted value", because: Self.droppedReason, at: end)
    }
    return LineBasedFileLayout.ItemPosition(range: start..<end, quote: quote)
  }

  private func lastIndex(of mark: [UInt8], in range: Range<Int>) -> Int? {
    guard range.count >= mark.count else { return nil }
    for start in stride(from: range.upperBound - mark.count, through: range.lowerBound, by: -1)
    where bytes[start...].starts(with: mark) { return start }
    return nil
  }
}
