/// An answer of lines `word rest`, as most k3s facts print it.
package struct FactLines: Sendable {
  private let lines: [(word: Substring, rest: Substring)]

  package init(_ output: String) {
    lines = output.split(separator: "\n").map { line in
      guard let space = line.firstIndex(of: " ") else { return (line, "") }
      return (line[..<space], line[line.index(after: space)...])
    }
  }

  /// What follows a word's first line; nil when there is none or nothing follows.
  package subscript(word: String) -> String? {
    lines.first { $0.word == word && !$0.rest.isEmpty }.map { String($0.rest) }
  }

  /// What follows a word, line by line.
  package func all(_ word: String) -> [String] {
    lines.lazy.filter { $0.word == word }.map { String($0.rest) }
  }

  package func number(_ word: String) -> Int? { self[word].flatMap { Int($0) } }

  package func has(_ word: String) -> Bool { lines.contains { $0.word == word } }
}
