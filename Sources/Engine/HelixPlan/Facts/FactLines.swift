/// Reads `word rest` lines, the format in which facts print their results.
package struct FactLines: Sendable {
  private let lines: [(word: Substring, rest: Substring)]

  package init(_ output: String) {
    lines = output.split(separator: "\n").map { line in
      guard let space = line.firstIndex(of: " ") else { return (line, "") }
      return (line[..<space], line[line.index(after: space)...])
    }
  }

  /// The first non-empty value among the lines that start with `word`.
  package subscript(word: String) -> String? {
    lines.first { $0.word == word && !$0.rest.isEmpty }.map { String($0.rest) }
  }

  /// Returns the values of all lines that start with `word`, in order, including empty ones.
  package func all(_ word: String) -> [String] {
    lines.lazy.filter { $0.word == word }.map { String($0.rest) }
  }

  package func number(_ word: String) -> Int? { self[word].flatMap { Int($0) } }

  package func has(_ word: String) -> Bool { lines.contains { $0.word == word } }
}
