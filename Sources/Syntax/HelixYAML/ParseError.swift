package import HelixModel

/// A syntax error and its byte offset; it never quotes the input, which may be secret.
package struct ParseError: Error {
  package var reason: String
  package var offset: Int
  /// The cause, if a caller reacts to it.
  package var kind: (any DiagnosticKind)?
  /// The error category, if a more detailed diagnostic exists for it.
  var problem: YAMLProblem?
  /// The mapping or list that contains the error.
  var container: TextNode?

  package init(_ reason: String, at offset: Int, kind: (any DiagnosticKind)? = nil) {
    self.kind = kind
    self.reason = reason
    self.offset = offset
  }

  init(_ problem: YAMLProblem, at offset: Int, in container: TextNode? = nil) {
    self.init(problem.rawValue, at: offset)
    self.problem = problem
    self.container = container
  }
}

/// Common YAML syntax errors.
enum YAMLProblem: String {
  case badAnchor = "an anchor name can contain only letters, digits, \"-\" and \"_\""
  case controlCharacter = "control characters are not allowed"
  case keyWithoutColon = "a key has no \":\" after it"
  case misplacedItem = "a list item cannot start here"
  case misplacedValue = "a value cannot start here"
  case missingComma = "expected \",\" or \"}\""
  case missingCommaInList = "expected \",\" or \"]\""
  case missingItem = "expected a list item or the end of the list"
  case missingKey = "expected a key or the end of the mapping"
  case missingDocumentStart = "a document must start with \"---\""
  case undefinedAnchor = "the alias refers to an undefined anchor"
  case invalidEscape = "unknown escape sequence in a double-quoted string"
  case invalidTokenStart = "this character cannot start a token"
  case unclosedQuote = "unclosed quotation mark"
  case tab = "a tab is used where YAML needs spaces"
}

/// Converts byte offsets to lines and columns incrementally, so that sequential lookups take one pass in total.
package struct LocationCursor {
  private let file: String
  private let bytes: [UInt8]
  private var offset = 0
  private var line = 1
  private var column = 1

  package init(file: String, bytes: [UInt8]) {
    self.file = file
    self.bytes = bytes
  }

  /// Returns the source location of a byte offset.
  package mutating func location(of wanted: Int) -> SourceLocation {
    if wanted < offset { rewind(to: wanted) }
    let end = min(wanted, bytes.count)
    while offset < end {
      let byte = bytes[offset]
      if byte == UInt8(ascii: "\n") {
        line += 1
        column = 1
      } else if byte & 0xC0 != 0x80 {
        column += 1
      }
      offset += 1
    }
    return SourceLocation(file: file, line: line, column: column)
  }

  /// Moves the cursor back to an offset.
  ///
  /// If the offset is on an earlier line, the cursor moves to the start of that line.
  private mutating func rewind(to wanted: Int) {
    var hasLeftLine = false
    while offset > wanted || hasLeftLine && offset > 0 && bytes[offset - 1] != 0x0A {
      offset -= 1
      if bytes[offset] == 0x0A {
        line -= 1
        hasLeftLine = true
      } else if bytes[offset] & 0xC0 != 0x80 {
        column -= 1
      }
    }
    if hasLeftLine { column = 1 }
  }
}
