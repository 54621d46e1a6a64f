package import HelixModel
package import HelixTemplates

/// Parses inline arguments, such as `name=web state=present`.
///
/// It follows `parse_kv` in ansible-core's lib/ansible/parsing/splitter.py, but rejects input that Ansible would
/// drop or alter.
package struct FreeForm {
  /// The characters that Ansible treats as an escape sequence after a backslash.
  private static let escapeCharacters = Set("\\'\"abfnrtvxuUN=".unicodeScalars)

  private let node: YAMLNode
  private let scalars: [Unicode.Scalar]
  /// The file that contains the node; nil for an argument on the command line.
  private let source: SourceText?
  /// The word for an entry in error messages, such as "argument".
  private let noun: String
  /// The alternative syntax that error messages suggest.
  private let otherForm: String

  package init(
    _ text: String, in node: YAMLNode, source: SourceText?, noun: String = "argument",
    otherForm: String = "a mapping"
  ) {
    (self.noun, self.otherForm) = (noun, otherForm)
    self.node = node
    self.source = source
    scalars = Array(text.unicodeScalars)
  }

  /// Returns the entries in order, with string values.
  ///
  /// - Throws: all syntax errors.
  package func entries() throws(Diagnostics) -> [Mapping.Entry] {
    var entries: [Mapping.Entry] = []
    var problems: [Diagnostic] = []
    for (index, word) in try wordRanges().enumerated() {
      guard let sign = word.first(where: { scalars[$0] == "=" }), sign > word.lowerBound else {
        problems.append(
          Diagnostic(
            // On the command line, the word may be a part of a password.
            source == nil
              ? "word \(index + 1) of the argument has no name"
              : "invalid \(noun) \"\(slice(word))\"",
            reason: "inline \(noun)s must have the form name=value",
            remedy: "use name=value, or \(otherForm)", at: sourceLocation(word)))
        continue
      }
      if let backslash = word.first(where: isEscape) {
        problems.append(
          Diagnostic(
            "this backslash is not allowed in inline \(noun)s",
            reason: "Ansible would read it as an escape sequence", remedy: "use \(otherForm)",
            at: sourceLocation(backslash..<backslash + 1)
          ).delegated())
        continue
      }
      let key = word.lowerBound..<sign
      let value = unquoted(sign + 1..<word.upperBound)
      entries.append(
        .init(
          key: slice(key), keyLocation: sourceLocation(key),
          value: YAMLNode(.text(slice(value)), at: sourceLocation(value))))
    }
    guard problems.isEmpty else { throw Diagnostics(problems) }
    return entries
  }

  private func isEscape(_ index: Int) -> Bool {
    guard scalars[index] == "\\" else { return false }
    let next = index + 1 < scalars.count ? scalars[index + 1] : " "
    return next == " " || next == "\n" || Self.escapeCharacters.contains(next)
  }

  /// Splits the text at whitespace outside quotes, `{{ }}`, `{% %}` and `{# #}`.
  private func wordRanges() throws(Diagnostics) -> [Range<Int>] {
    var words: [Range<Int>] = []
    var start: Int?
    var quote: (mark: Unicode.Scalar, index: Int)?
    var depth = 0
    for index in scalars.indices {
      let scalar = scalars[index]
      if scalar == " " || scalar == "\n", quote == nil, depth == 0 {
        if let begin = start { words.append(begin..<index) }
        start = nil
        continue
      }
      start = start ?? index
      if scalar == quote?.mark {
        quote = nil
      } else if quote == nil, scalar == "'" || scalar == "\"" {
        quote = (scalar, index)
      }
      guard index > 0 else { continue }
      if scalars[index - 1] == "{", "{%#".unicodeScalars.contains(scalar) { depth += 1 }
      if scalar == "}", "}%#".unicodeScalars.contains(scalars[index - 1]) {
        depth = max(0, depth - 1)
      }
    }
    if let quote { throw Diagnostics(unclosedQuoteError(quote.index)) }
    if let begin = start { words.append(begin..<scalars.count) }
    return words
  }

  private func unclosedQuoteError(_ quote: Int) -> Diagnostic {
    Diagnostic(
      "unclosed quotation mark", remedy: "add the closing quotation mark, or use \(otherForm)",
      at: sourceLocation(quote..<quote + 1))
  }

  private func unquoted(_ range: Range<Int>) -> Range<Int> {
    guard range.count >= 2, let first = scalars[range].first, first == scalars[range].last,
      first == "'" || first == "\""
    else { return range }
    return range.lowerBound + 1..<range.upperBound - 1
  }

  private func slice(_ range: Range<Int>) -> String {
    var view = String.UnicodeScalarView()
    view.append(contentsOf: scalars[range])
    return String(view)
  }

  private func sourceLocation(_ range: Range<Int>) -> SourceLocation {
    source?.location(of: range, in: scalars, at: node.location) ?? node.location
  }
}
