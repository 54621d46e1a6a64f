package import HelixModel

/// The source of a template, which determines its source locations and the handling of backslashes.
package enum TextOrigin: Sendable {
  /// A template file, whose string literals support escape sequences such as `\n`.
  case file(SourceText)
  /// A YAML scalar at a source location.
  ///
  /// YAML has already decoded its escapes, so backslashes in expressions are literal, as in Ansible. With sources,
  /// diagnostics point inside the scalar instead of at its start.
  case scalar(SourceLocation, SourceTexts?)

  /// The location of the template's first character.
  package var start: SourceLocation {
    switch self {
    case .file(let source): SourceLocation(file: source.path)
    case .scalar(let location, _): location
    }
  }
}

extension TextOrigin {
  /// Maps a range of Unicode scalars in the template to its location in the source file.
  ///
  /// This may read the file, so use it only for diagnostics.
  package func location(of range: Range<Int>, in text: String) -> SourceLocation {
    switch self {
    case .file(let source):
      return source.location(of: Span(start: range.lowerBound, end: range.upperBound))
    case .scalar(let start, let sources):
      return (try? sources?.file(at: start.file))?
        .location(of: range, in: Array(text.unicodeScalars), at: start) ?? start
    }
  }
}

/// Maps the characters of a decoded YAML scalar to their positions in the source file.
///
/// Quotes, escapes, indentation and folded line breaks appear only in the source. The source and the value are
/// scanned in parallel, ignoring whitespace because folding changes it.
struct ScalarAlignment {
  private enum Style { case plain, single, double }

  private let decoded: [Unicode.Scalar]
  private let raw: [Unicode.Scalar]
  private let style: Style
  private let start: Int

  init(decoded: [Unicode.Scalar], raw: [Unicode.Scalar], start: Int) {
    self.decoded = decoded
    self.raw = raw
    switch start < raw.count ? raw[start] : " " {
    case "'": (style, self.start) = (.single, start + 1)
    case "\"": (style, self.start) = (.double, start + 1)
    case "|", ">":
      // A block scalar's content starts on the line after its header.
      style = .plain
      self.start = raw[start...].firstIndex(of: "\n") ?? raw.count
    default: (style, self.start) = (.plain, start)
    }
  }

  /// Returns the source span for a span of the value, or nil if source and value do not match.
  func span(of wanted: Span) -> Span? {
    var position = start
    var first: Int?
    for index in decoded.indices where index < max(wanted.end, wanted.start + 1) {
      guard !decoded[index].properties.isWhitespace else { continue }
      position = indexAfterWhitespace(position)
      guard let end = sourceCharacterEnd(at: position, for: decoded[index]) else { return nil }
      if index >= wanted.start, first == nil { first = position }
      position = end
    }
    guard let first else { return Span(start: position, end: position + 1) }
    return Span(start: first, end: position)
  }

  private func indexAfterWhitespace(_ start: Int) -> Int {
    var position = start
    while position < raw.count {
      if raw[position].properties.isWhitespace {
        position += 1
      } else if style == .double, raw[position] == "\\", position + 1 < raw.count,
        ["n", "t", "r", " ", "\n"].contains(raw[position + 1])
      {
        position += 2
      } else {
        break
      }
    }
    return position
  }

  /// Returns the end of the source characters that encode one decoded character.
  private func sourceCharacterEnd(at position: Int, for scalar: Unicode.Scalar) -> Int? {
    guard position < raw.count else { return nil }
    let next = position + 1 < raw.count ? raw[position + 1] : " "
    switch (style, raw[position]) {
    case (.single, "'") where next == "'": return position + 2
    case (.double, "\\"):
      switch next {
      case "x": return position + 4
      case "u": return position + 6
      case "U": return position + 10
      default: return position + 2
      }
    case (_, scalar): return position + 1
    default: return nil
    }
  }
}
