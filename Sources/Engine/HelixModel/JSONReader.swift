/// Parses JSON output from an API or a program.
///
/// Its errors have no source location.
package struct JSONReader {
  /// The nesting limit, which exceeds the depth of any Kubernetes object.
  private static let maximumDepth = 200

  private var parser: JSONParser
  private let location: SourceLocation

  private init(_ text: some StringProtocol, source: String) {
    parser = JSONParser(Array(text.utf8), numbers: .lenient)
    location = SourceLocation(file: source)
  }

  /// Reads one document; every node gets `source` as its location.
  ///
  /// - Throws: a `Diagnostic` if the text is not JSON.
  package static func read(
    _ text: some StringProtocol, as source: String = "json"
  ) throws(Diagnostic) -> YAMLNode {
    var reader = JSONReader(text, source: source)
    let node = try reader.node(startingWith: reader.next())
    guard !reader.parser.hasMoreInput() else {
      throw invalidJSONError("unexpected data after the JSON value")
    }
    return node
  }

  /// Reads consecutive documents, such as the responses that one script prints.
  ///
  /// - Throws: a `Diagnostic` if a document is invalid or incomplete.
  package static func readAll(_ text: String) throws(Diagnostic) -> [YAMLNode] {
    var reader = JSONReader(text, source: "json")
    var nodes: [YAMLNode] = []
    while reader.parser.hasMoreInput() {
      nodes.append(try reader.node(startingWith: reader.next()))
    }
    return nodes
  }
}

extension JSONReader {
  private mutating func node(
    startingWith token: JSONParser.Token, depth: Int = 0
  ) throws(Diagnostic) -> YAMLNode {
    guard depth < Self.maximumDepth else {
      throw Self.invalidJSONError("values are nested too deeply")
    }
    switch token.kind {
    case .mapStart:
      var mapping = Mapping()
      while case let key = try next(), key.kind != .end {
        let value = try node(startingWith: next(), depth: depth + 1)
        mapping.set(.init(key: string(key), keyLocation: location, value: value))
      }
      return YAMLNode(.mapping(mapping), at: location)
    case .listStart:
      var elements: [YAMLNode] = []
      while case let first = try next(), first.kind != .end {
        elements.append(try node(startingWith: first, depth: depth + 1))
      }
      return YAMLNode(.list(elements), at: location)
    case .string: return YAMLNode(.text(string(token)), at: location)
    case .number: return try number(token)
    case .true, .false: return YAMLNode(.bool(token.kind == .true), at: location)
    case .null: return YAMLNode(.null, at: location)
    case .end: throw Self.invalidJSONError(reason(for: .missingValue))
    }
  }

  private func string(_ token: JSONParser.Token) -> String {
    let content = token.range.dropFirst().dropLast()
    return String(decoding: JSONString.decode(parser.text, content).value, as: UTF8.self)
  }

  private func number(_ token: JSONParser.Token) throws(Diagnostic) -> YAMLNode {
    let text = String(decoding: parser.text[token.range], as: UTF8.self)
    if let whole = Int(text) { return YAMLNode(.integer(whole), at: location, written: text) }
    guard let number = Double(text), text.last != "." else {
      throw Self.invalidJSONError(reason(for: .invalidNumber))
    }
    return YAMLNode(.number(number), at: location, written: text)
  }

  private mutating func next() throws(Diagnostic) -> JSONParser.Token {
    do {
      return try parser.next()
    } catch {
      let isTruncated = error.problem == .missingValue && !parser.hasMoreInput()
      throw Self.invalidJSONError(
        isTruncated ? "unexpected end of input" : reason(for: error.problem))
    }
  }

  private func reason(for problem: JSONParser.Problem) -> String {
    switch problem {
    case .controlCharacter: "unescaped control character in a string"
    case .invalidEscape: "invalid escape sequence in a string"
    case .invalidNumber, .missingValue: "invalid value"
    case .missingColon: "a colon is missing"
    case .missingComma: "a comma is missing, or the input is truncated"
    case .missingKey: "a key is missing, or the input is truncated"
    case .unterminatedString: "unterminated string"
    }
  }

  private static func invalidJSONError(_ reason: String) -> Diagnostic {
    Diagnostic("the response is not valid JSON", reason: reason)
  }
}
