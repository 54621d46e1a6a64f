/// Splits a template into literal text and expressions.
///
/// It uses the Jinja2 settings of Ansible's template module: `trim_blocks` on, `lstrip_blocks` off, and line endings
/// normalized to `\n`. A `#jinja2:` header can override both block settings. The renderer handles the trailing newline.
struct Scanner {
  /// A run of literal text, or the tokens of one `{{ … }}`.
  enum Piece {
    case text(String)
    case expression([Token])
  }

  private let scalars: [Unicode.Scalar]
  private let readsEscapes: Bool
  private var position = 0
  private var trimsBlocks = true
  private var stripsIndent = false
  private var pieces: [Piece] = []
  private(set) var errors: [TemplateError] = []
  /// Whether a statement such as `{% if %}` has been reported.
  private var hasOpeningTag: Bool = false

  init(_ scalars: [Unicode.Scalar], readsEscapes: Bool) {
    self.scalars = scalars
    self.readsEscapes = readsEscapes
  }

  /// Returns all pieces in order, and records syntax errors in `errors`.
  mutating func scan() -> [Piece] {
    while position < scalars.count {
      let start = position
      position = nextOpeningDelimiter()
      var end = position
      if position < scalars.count, trimsPrecedingWhitespace {
        end = whitespaceStart(before: end, from: start)
      }
      if stripsIndent, position + 2 < scalars.count, scalars[position + 1] == "#",
        scalars[position + 2] != "+"
      {
        end = min(end, indentStart(before: position, from: start))
      }
      appendText(start, end)
      guard position < scalars.count else { break }
      switch scalars[position + 1] {
      case "#": skipComment()
      case "%": rejectStatement()
      default: readExpression()
      }
    }
    return pieces
  }

  /// Consumes and applies an Ansible header line, such as `#jinja2: trim_blocks: False`.
  mutating func readHeader() {
    let mark = "#jinja2:".unicodeScalars
    guard scalars.starts(with: mark) else { return }
    let end = scalars.firstIndex(of: "\n") ?? scalars.count
    let line = String(String.UnicodeScalarView(scalars[mark.count..<end]))
    for setting in line.split(separator: ",") {
      let words = setting.split { $0 == ":" || $0.isWhitespace }.map(String.init)
      switch (words.first, words.last) {
      case ("trim_blocks", "True"), ("lstrip_blocks", "False"): break
      case ("trim_blocks", "False"): trimsBlocks = false
      case ("lstrip_blocks", "True"): stripsIndent = true
      default:
        errors.append(
          TemplateError(
            "this #jinja2 header setting is not supported",
            reason:
              "only trim_blocks and lstrip_blocks are supported, set to True or False",
            remedy: "remove it from the first line", at: Span(start: 0, end: end)
          ).delegated())
      }
    }
    position = min(end + 1, scalars.count)
  }

  /// Returns the index at which a comment's indentation starts, so that `lstrip_blocks` can strip it.
  private func indentStart(before end: Int, from start: Int) -> Int {
    var first = end
    while first > start, [" ", "\t"].contains(scalars[first - 1]) { first -= 1 }
    return first == 0 || scalars[first - 1] == "\n" ? first : end
  }

  private func nextOpeningDelimiter() -> Int {
    var index = position
    while index + 1 < scalars.count {
      if scalars[index] == "{", ["{", "%", "#"].contains(scalars[index + 1]) { return index }
      index += 1
    }
    return scalars.count
  }

  /// Whether the current tag strips the preceding whitespace, as `{{-` and `{#-` do.
  private var trimsPrecedingWhitespace: Bool {
    position + 2 < scalars.count && scalars[position + 2] == "-"
  }

  private func whitespaceStart(before end: Int, from start: Int) -> Int {
    var end = end
    while end > start, scalars[end - 1].properties.isWhitespace { end -= 1 }
    return end
  }

  private mutating func appendText(_ start: Int, _ end: Int) {
    guard start < end else { return }
    var text = String.UnicodeScalarView()
    for index in start..<end {
      let scalar = scalars[index]
      if scalar == "\n", index > 0, scalars[index - 1] == "\r" { continue }
      text.append(scalar == "\r" ? "\n" : scalar)
    }
    pieces.append(.text(String(text)))
  }

  /// Advances past an opening delimiter and its optional `-` or `+`.
  private mutating func enterTag() {
    position += 2
    if position < scalars.count, ["-", "+"].contains(scalars[position]) { position += 1 }
  }

  private mutating func readExpression() {
    let start = position
    enterTag()
    var lexer = Lexer(scalars, at: position, readsEscapes: readsEscapes)
    do {
      pieces.append(.expression(try lexer.scanTokens()))
      position = lexer.position
      if lexer.trimsFollowingWhitespace { skipBlanks() }
    } catch {
      errors.append(error)
      skipTag(from: start, past: "}}")
    }
  }

  private mutating func skipComment() {
    let start = position
    guard let end = index(of: "#}", from: position + 2) else {
      errors.append(
        TemplateError(
          "unclosed comment", remedy: "add \"#}\" at the end of the comment",
          at: Span(start: start, end: start + 2)))
      position = scalars.count
      return
    }
    position = end + 2
    switch scalars[end - 1] {
    case "-" where end - 1 >= start + 2: skipBlanks()
    case "+" where end - 1 >= start + 2: break
    default: if trimsBlocks { skipLineEnd() }
    }
  }

  private mutating func skipBlanks() {
    while position < scalars.count, scalars[position].properties.isWhitespace { position += 1 }
  }

  /// Skips the newline directly after a comment, for `trim_blocks`.
  private mutating func skipLineEnd() {
    if position < scalars.count, scalars[position] == "\r" { position += 1 }
    if position < scalars.count, scalars[position] == "\n" { position += 1 }
  }

  private mutating func rejectStatement() {
    let start = position
    enterTag()
    skipBlanks()
    let nameStart = position
    while position < scalars.count, scalars[position].properties.isXIDContinue { position += 1 }
    let word = String(String.UnicodeScalarView(scalars[nameStart..<position]))
    skipTag(from: start, past: "%}")
    // Report an unsupported statement only at its opening tag, not again at its `else`, `elif` or `end…` tags.
    guard !word.hasPrefix("end"), word != "else", word != "elif" else {
      guard !hasOpeningTag else { return }
      return errors.append(
        TemplateError(
          "\"{% \(word) %}\" has no opening statement",
          remedy: "remove the tag, or add its opening statement",
          at: Span(start: start, end: start + 2)))
    }
    hasOpeningTag = true
    errors.append(
      TemplateError(
        "the statement \"{% \(word) %}\" is not supported",
        reason: "helix-infra supports only \"{{ … }}\" and \"{# … #}\" in templates",
        remedy: "compute the value in vars, for example with \"x if y else z\"",
        at: Span(start: start, end: start + 2)
      ).delegated())
  }

  private mutating func skipTag(from start: Int, past closing: String) {
    position = index(of: closing, from: start + 2).map { $0 + 2 } ?? scalars.count
  }

  private func index(of closing: String, from start: Int) -> Int? {
    let wanted = Array(closing.unicodeScalars)
    var index = start
    while index + 1 < scalars.count {
      if scalars[index] == wanted[0], scalars[index + 1] == wanted[1] { return index }
      index += 1
    }
    return nil
  }
}

extension String.UnicodeScalarView {
  fileprivate init(_ scalars: ArraySlice<Unicode.Scalar>) {
    self.init()
    append(contentsOf: scalars)
  }
}
