internal import HelixModel
internal import HelixRE2

/// Parses a host pattern.
struct HostPatternParser {
  private let text: Located<String>
  private let length: Int

  init(_ text: Located<String>) {
    self.text = text
    length = text.value.count
  }

  func terms() throws(Diagnostic) -> [HostPattern.Term] {
    var terms: [HostPattern.Term] = []
    var (reached, offset) = (text.value.startIndex, 0)
    for piece in splitTerms() {
      offset += text.value[reached..<piece.startIndex].count
      reached = piece.startIndex
      terms.append(try parseTerm(piece, at: location(of: piece, offset)))
    }
    guard !terms.isEmpty else {
      throw Diagnostic(
        "the host pattern is empty", remedy: "specify hosts or groups, or use \"all\"",
        at: text.location)
    }
    return terms
  }

  // MARK: - Splitting

  /// Splits the pattern into terms at commas.
  ///
  /// A pattern without commas is split at the colons outside brackets.
  private func splitTerms() -> [Substring] {
    let whole = text.value[...]
    let parts: [Substring]
    if whole.contains(",") {
      parts = whole.split(separator: ",")
    } else if isIPv6Address(whole) {
      parts = [whole]
    } else {
      parts = splitAtColons(whole)
    }
    return parts.map(trimmed).filter { !$0.isEmpty }
  }

  /// Returns whether the text looks like an IPv6 address, which must not be split at its colons.
  private func isIPv6Address(_ text: Substring) -> Bool {
    let body = text.first == "!" || text.first == "&" ? text.dropFirst() : text
    return body.count(where: { $0 == ":" }) >= 2
      && body.allSatisfy { $0.isHexDigit || $0 == ":" || $0 == "." }
  }

  private func splitAtColons(_ text: Substring) -> [Substring] {
    // A regular expression can contain colons, so it extends to the end of the pattern.
    if text.first == "~" { return [text] }
    var parts: [Substring] = []
    var start = text.startIndex
    var depth = 0
    for index in text.indices {
      switch text.unicodeScalars[index] {
      case "[": depth += 1
      case "]": depth = max(0, depth - 1)
      case ":" where depth == 0:
        parts.append(text[start..<index])
        start = text.index(after: index)
      default: break
      }
    }
    return parts + [text[start...]]
  }

  private func trimmed(_ text: Substring) -> Substring {
    text.drop(while: \.isWhitespace).dropLast(while: \.isWhitespace)
  }

  // MARK: - Terms

  private func parseTerm(
    _ piece: Substring, at place: SourceLocation
  ) throws(Diagnostic) -> HostPattern.Term {
    let termOperator: HostPattern.TermOperator =
      switch piece.first {
      case "!": .exclusion
      case "&": .intersection
      default: .plain
      }
    let body = termOperator == .plain ? piece : trimmed(piece.dropFirst())
    guard !body.isEmpty else {
      throw Diagnostic(
        "incomplete host pattern \"\(piece)\"",
        remedy: "add a host or group name directly after it", at: place)
    }
    guard body.first != "~" else {
      _ = try Self.regex(body.dropFirst(), at: place)
      return .init(
        termOperator: termOperator, expression: String(body), hostSubscript: nil, location: place)
    }
    guard let (name, inner) = splitBrackets(body),
      let hostSubscript = try parseSubscript(inner, at: place)
    else {
      return .init(
        termOperator: termOperator, expression: String(body), hostSubscript: nil, location: place)
    }
    return .init(
      termOperator: termOperator, expression: String(name), hostSubscript: hostSubscript,
      location: place)
  }

  /// Returns the source location of a term, which is exact for single-line patterns.
  private func location(of piece: Substring, _ offset: Int) -> SourceLocation {
    let place = text.location
    // An opening quotation mark shifts the column by one.
    let quote = place.length == length + 2 ? 1 : 0
    guard place.length >= length else { return place }
    return SourceLocation(
      file: place.file, line: place.line, column: place.column + offset + quote,
      length: max(1, piece.count))
  }

  /// Splits `name[inner]` into the name and the contents of the brackets.
  private func splitBrackets(_ body: Substring) -> (name: Substring, inner: Substring)? {
    guard body.last == "]", let open = body.lastIndex(of: "["), open > body.startIndex else {
      return nil
    }
    return (body[..<open], body[body.index(after: open)...].dropLast())
  }

  /// Parses a subscript; returns nil if the brackets contain a glob character class.
  private func parseSubscript(
    _ inner: Substring, at place: SourceLocation
  ) throws(Diagnostic) -> HostPattern.Subscript? {
    if let index = number(inner.first == "-" ? inner.dropFirst() : inner) {
      return .index(inner.first == "-" ? -index : index)
    }
    // Ansible also accepts [0-2] as a range: PATTERN_WITH_SUBSCRIPT in lib/ansible/inventory/manager.py.
    guard let separator = inner.firstIndex(where: { $0 == ":" || $0 == "-" }),
      let first = number(inner[..<separator])
    else { return nil }
    let tail = inner[inner.index(after: separator)...]
    guard !tail.isEmpty else { return .range(first, nil) }
    guard let last = number(tail) else { return nil }
    guard first <= last else {
      throw Diagnostic(
        "the start of range [\(inner)] is after its end", remedy: "use [\(last):\(first)]",
        at: place)
    }
    return .range(first, last)
  }

  private func number(_ text: Substring) -> Int? {
    guard !text.isEmpty, text.allSatisfy({ ("0"..."9").contains($0) }) else { return nil }
    return Int(text)
  }

  static func regex(
    _ pattern: Substring, at place: SourceLocation
  ) throws(Diagnostic) -> RE2Pattern {
    do {
      // As in Ansible, the match is anchored at the start of the name.
      return try RE2Pattern(String(pattern), isAnchored: true)
    } catch {
      throw Diagnostic(
        "invalid regular expression \"~\(pattern)\"",
        reason: "RE2 syntax error: \(error.summary)",
        remedy: "correct the expression, or use a glob such as web*; !~regex excludes hosts",
        at: place)
    }
  }
}
