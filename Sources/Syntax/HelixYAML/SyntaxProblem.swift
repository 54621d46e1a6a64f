internal import HelixModel

/// Converts a YAML syntax error to a diagnostic with a suggested fix.
///
/// Messages do not quote the invalid text, because it is often an unquoted password.
struct SyntaxProblem {
  private struct Message {
    var summary: String
    var reason: String?
    var remedy: Remedy
  }

  private let bytes: [UInt8]
  private let file: String

  init(_ bytes: [UInt8], file: String) {
    self.bytes = bytes
    self.file = file
  }

  func diagnostic(for error: ParseError) -> Diagnostic {
    // A missing colon is reported at the start of the next line.
    let offset = error.problem == .keyWithoutColon ? nextLine(after: error.offset) : error.offset
    let indentation = bytes[lineStart(of: offset)...].prefix { $0 == 0x20 || $0 == 0x09 }
    if let tab = indentation.firstIndex(of: 0x09) { return tabCharacterError(at: tab) }
    if error.problem == .tab { return tabCharacterError(at: offset) }
    if let space = noBreakSpace(near: offset) {
      return Diagnostic(
        "a no-break space (U+00A0) is not a space in YAML",
        reason: "text that is copied from a web page often has them",
        remedy: "replace it with an ordinary space", at: location(space))
    }
    let isAfterBareLine = error.problem == .misplacedValue && previousLineLacksKey(offset)
    let message = message(for: isAfterBareLine ? .keyWithoutColon : error.problem, at: offset)
    return Diagnostic(
      message?.summary ?? error.reason,
      reason: message?.reason ?? error.container.map(contextDescription),
      remedy: message?.remedy ?? "correct the YAML syntax at this position", at: location(offset))
  }

  /// Returns the offset of a no-break space that stands for indentation or follows an indicator, on this or the previous line.
  private func noBreakSpace(near offset: Int) -> Int? {
    let start: Int = lineStart(of: max(0, lineStart(of: offset) - 1))
    let end: Int = bytes[min(offset, bytes.count)...].firstIndex(of: 0x0A) ?? bytes.count
    return (start..<end).first { index in
      bytes[index...].starts(with: [0xC2, 0xA0])
        && (index == 0 || "\n :-".utf8.contains(bytes[index - 1])
          || bytes[(index + 2)...].first == UInt8(ascii: ":"))
    }
  }

  private func location(_ offset: Int) -> SourceLocation {
    var cursor = LocationCursor(file: file, bytes: bytes)
    return cursor.location(of: offset)
  }

  private func contextDescription(of container: TextNode) -> String {
    let name =
      switch (container.kind, container.style) {
      case (.list, .flow): "flow sequence"
      case (.list, _): "block collection"
      case (_, .flow): "flow mapping"
      default: "block mapping"
      }
    return "while parsing a \(name) that starts on line \(location(container.start).line)"
  }

  // MARK: - Lines

  private func lineStart(of offset: Int) -> Int {
    (bytes[..<min(offset, bytes.count)].lastIndex(of: 0x0A) ?? -1) + 1
  }

  private func nextLine(after offset: Int) -> Int {
    var start = offset
    repeat {
      start = (bytes[start...].firstIndex(of: 0x0A) ?? bytes.count - 1) + 1
      start = bytes[start...].firstIndex { $0 != 0x20 } ?? bytes.count
    } while start < bytes.count && [0x0A, 0x0D, UInt8(ascii: "#")].contains(bytes[start])
    return start
  }

  /// Returns whether the previous line has the same indentation but no valid key, as in `host:10.0.0.1`.
  private func previousLineLacksKey(_ offset: Int) -> Bool {
    let start = lineStart(of: offset)
    guard start > 0 else { return false }
    let indentation = bytes[start...].prefix { $0 == 0x20 }.count
    let line = bytes[lineStart(of: start - 1)..<(start - 1)]
    let before = String(decoding: line.last == 0x0D ? line.dropLast() : line, as: UTF8.self)
    let text = before.drop { $0 == " " }
    return before.count - text.count == indentation && !text.contains(": ")
      && !text.hasSuffix(":") && !text.hasPrefix("#")
  }

  // MARK: - Messages

  private func character(at offset: Int) -> Unicode.Scalar {
    String(decoding: bytes[offset...].prefix(4), as: UTF8.self).unicodeScalars.first ?? " "
  }

  private func message(for problem: YAMLProblem?, at offset: Int) -> Message? {
    switch problem {
    case nil, .tab: nil
    case .controlCharacter:
      Message(
        summary:
          "the character U+\(String(character(at: offset).value, radix: 16, uppercase: true))"
          + " is not allowed in YAML",
        reason: "YAML allows only printable characters", remedy: "remove it")
    case .badAnchor:
      Message(
        summary: "the value is read as an anchor or alias",
        reason: "a value that begins with & or * has a special meaning in YAML",
        remedy: "put the value in quotes")
    case .undefinedAnchor:
      Message(
        summary: "the alias refers to an undefined anchor",
        reason: "an anchor (&name) must come before its aliases",
        remedy: "define the anchor, or quote the text if it should begin with an asterisk")
    case .invalidTokenStart:
      Message(
        summary: "\"\(character(at: offset))\" cannot begin a value",
        reason: "the character has a special meaning in YAML",
        remedy: "put the value in quotes")
    case .invalidEscape:
      Message(
        summary: "invalid escape sequence",
        remedy: "write \\\\ for a backslash, or use single quotation marks")
    case .unclosedQuote:
      Message(summary: "unclosed quotation mark", remedy: "add the closing quotation mark")
    case .misplacedValue:
      Message(
        summary: "\": \" is not allowed here",
        reason: "the line is indented more than the one before it, or its value contains \": \"",
        remedy: "align the key with the other keys, or quote the value")
    case .keyWithoutColon:
      Message(
        summary: "the previous line has no \": \" after its key",
        reason: "a mapping entry must have the form \"key: value\", with a space after the colon",
        remedy: "add the colon and the space, or correct the indentation")
    case .missingKey:
      Message(
        summary: "expected a key",
        remedy: "check the indentation of this line and the quotation marks on the previous line")
    case .missingItem:
      Message(
        summary: "expected a list item (\"- \")",
        remedy: "begin the line with \"- \", or correct its indentation")
    case .misplacedItem:
      Message(
        summary: "a list item (\"- \") is not allowed here",
        remedy: "begin the list on its own line, below its key")
    case .missingComma, .missingCommaInList:
      Message(
        summary: "a comma or the closing bracket is missing",
        remedy: "close the bracket, or separate the values with commas")
    case .missingDocumentStart:
      Message(
        summary: "unexpected content after the end of the document",
        remedy: "check the indentation of this line and the one before")
    }
  }

  private func tabCharacterError(at offset: Int) -> Diagnostic {
    Diagnostic(
      "a tab is used where YAML needs spaces", reason: "YAML is indented with spaces only",
      remedy: "replace the tab with spaces", at: location(offset))
  }
}
