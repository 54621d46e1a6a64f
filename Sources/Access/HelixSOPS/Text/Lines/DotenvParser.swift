import HelixYAML

/// Parses dotenv as SOPS does, without trimming whitespace or removing quotes.
enum DotenvParser {
  static let metadataPrefix = Array("sops_".utf8)
  static let byteOrderMarkSummary = "the file starts with a byte-order mark"
  private static let byteOrderMarkReason =
    "SOPS reads it as part of the first line; save the file as UTF-8 without it"

  static func parse(_ bytes: [UInt8], file: String) throws(ParseError) -> SOPSText {
    guard UTF8.isValid(bytes) else {
      throw ParseError("the file is not valid UTF-8", at: 0)
    }
    var lines = LineItemCollector(bytes, file: file)
    if bytes.byteOrderMarkLength > 0 {
      lines.reportUnsupported(byteOrderMarkSummary, because: byteOrderMarkReason, at: 0)
    }
    var start = 0
    while start < bytes.count {
      let end = bytes[start...].firstIndex(of: 0x0A) ?? bytes.count
      if start < end { try parseLine(bytes, start..<end, &lines) }
      start = end + 1
    }
    return try SOPSText(lines, bytes: bytes, format: .dotenv, file: file)
  }

  private static func parseLine(
    _ bytes: [UInt8], _ line: Range<Int>, _ lines: inout LineItemCollector
  ) throws(ParseError) {
    if bytes[line.lowerBound] == UInt8(ascii: "#") {
      let text = (line.lowerBound + 1)..<line.upperBound
      return try lines.add(comment: Array(bytes[text]), in: [nil], at: line)
    }
    guard let equals = bytes[line].firstIndex(of: UInt8(ascii: "=")) else {
      let isMarked = line.lowerBound == 0 && bytes.byteOrderMarkLength > 0
      throw ParseError(
        isMarked ? "\(byteOrderMarkSummary), and \(byteOrderMarkReason)" : "a line has no \"=\"",
        at: line.lowerBound)
    }
    let value = (equals + 1)..<line.upperBound
    let name = String(decoding: bytes[line.lowerBound..<equals], as: UTF8.self)
    let itemPosition = LineBasedFileLayout.ItemPosition(range: value)
    guard bytes[line].starts(with: metadataPrefix) else {
      let text = FlatMetadata.unescaped(String(decoding: bytes[value], as: UTF8.self))
      return try lines.add(Array(text.utf8), key: name, in: nil, at: itemPosition)
    }
    var text = bytes[value]
    // Drop a trailing CR, because a Windows editor may have converted the line endings to CRLF.
    if text.last == 0x0D { text = text.dropLast() }
    try lines.add(
      LineBasedFileLayout.Entry(
        name: String(name.dropFirst(metadataPrefix.count)),
        line: line.lowerBound..<min(line.upperBound + 1, bytes.count),
        value: LineBasedFileLayout.ItemPosition(range: text.startIndex..<text.endIndex),
        text: FlatMetadata.unescaped(String(decoding: text, as: UTF8.self))))
  }
}
