import HelixYAML

/// The line endings and indentation of a text, used to format inserted content consistently.
struct TextLayout {
  let bytes: [UInt8]
  /// The line break that the text uses.
  let lineBreak: [UInt8]

  init(_ bytes: [UInt8]) {
    self.bytes = bytes
    let first = bytes.firstIndex(of: 0x0A)
    let isWindows = first.map { $0 > 0 && bytes[$0 - 1] == 0x0D } ?? false
    lineBreak = isWindows ? [0x0D, 0x0A] : [0x0A]
  }

  /// Whether the trailing line break is missing.
  var lacksTrailingNewline: Bool {
    guard let last = bytes.last else { return false }
    return last != 0x0A && last != 0x0D
  }

  /// Returns the start of the line that contains `offset`, excluding any byte order mark.
  func lineStart(_ offset: Int) -> Int {
    var start = offset
    let first = bytes.byteOrderMarkLength
    while start > first, !followsLineBreak(start) { start -= 1 }
    return start
  }

  /// Whether a line break immediately precedes `offset`.
  private func followsLineBreak(_ offset: Int) -> Bool {
    switch bytes[offset - 1] {
    case 0x0A, 0x0D: true
    case 0x85: offset > 1 && bytes[offset - 2] == 0xC2
    case 0xA8, 0xA9: offset > 2 && bytes[offset - 2] == 0x80 && bytes[offset - 3] == 0xE2
    default: false
    }
  }

  /// Returns the end of the line that contains `offset`, excluding the line break.
  func lineEnd(_ offset: Int) -> Int {
    var end = offset
    while end < bytes.count, LineBreak.length(bytes, at: end) == 0 { end += 1 }
    return end
  }

  /// Returns the start of the next line after `offset`.
  func nextLine(_ offset: Int) -> Int {
    let end = lineEnd(offset)
    return end < bytes.count ? end + LineBreak.length(bytes, at: end) : end
  }

  /// Returns the number of leading spaces and tabs in a line.
  func indentation(_ lineStart: Int) -> Int {
    bytes[lineStart...].prefix { $0 == 0x20 || $0 == 0x09 }.count
  }

  /// Returns the start of the line break immediately before `offset`, or `offset` if there is none.
  func offsetBeforeLineBreak(_ offset: Int) -> Int {
    guard offset > 0, bytes[offset - 1] == 0x0A || bytes[offset - 1] == 0x0D else { return offset }
    let isPair = offset > 1 && bytes[offset - 1] == 0x0A && bytes[offset - 2] == 0x0D
    return offset - (isPair ? 2 : 1)
  }
}
