package import HelixModel

/// Why a text cannot be read, and where; it never quotes the text, which may be secret.
package struct ParseError: Error {
  package var reason: String
  package var offset: Int
  /// What is wrong with YAML, where readers have more to say of it than the reason.
  var problem: YAMLProblem?
  /// The map or list that was being read.
  var container: TextNode?

  package init(_ reason: String, at offset: Int) {
    self.reason = reason
    self.offset = offset
  }

  init(_ problem: YAMLProblem, at offset: Int, in container: TextNode? = nil) {
    self.init(problem.rawValue, at: offset)
    self.problem = problem
    self.container = container
  }
}

/// What is often wrong with YAML.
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
  case missingStart = "a document must start with \"---\""
  case noAnchor = "the alias refers to an undefined anchor"
  case noEscape = "unknown escape sequence in a double-quoted string"
  case noToken = "this character cannot start a token"
  case openQuotes = "unclosed quotation mark"
  case tab = "a tab is used where YAML needs spaces"
}

/// Lines and columns of offsets near each other, so that asking for all costs no more than a pass.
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

  /// The place of an offset.
  package mutating func location(of wanted: Int) -> SourceLocation {
    if wanted < offset { goBack(to: wanted) }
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

  /// Goes back to the start of the line of an offset; on the same line only as far as needed.
  private mutating func goBack(to wanted: Int) {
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
