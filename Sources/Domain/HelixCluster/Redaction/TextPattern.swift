/// A regular expression that is compiled once, and matches Unicode scalars.
///
/// `Regex` is not `Sendable` only because a capture's transform can hold state, and these have no captures.
struct TextPattern: @unchecked Sendable {
  let regex: Regex<Substring>

  init(_ regex: Regex<Substring>) {
    self.regex = regex.matchingSemantics(.unicodeScalar).dotMatchesNewlines()
  }

  func isFound(in text: String) -> Bool { text.firstMatch(of: regex) != nil }

  func isWhole(_ text: String) -> Bool { text.wholeMatch(of: regex) != nil }

  /// Returns the match at the start of the text.
  func prefix(of text: String) -> String? { text.prefixMatch(of: regex).map { String($0.output) } }

  /// Returns the text with every match replaced.
  func replaced(in text: String, with replacement: String = "") -> String {
    var result: String = ""
    var start: String.Index = text.startIndex
    for match in text.matches(of: regex) {
      result += String(text.unicodeScalars[start..<match.range.lowerBound]) + replacement
      start = match.range.upperBound
    }
    return result + String(text.unicodeScalars[start...])
  }
}
