import HelixModel

/// The lines of a source file that a diagnostic may quote: all but the data of Kubernetes Secrets.
///
/// The file need not be valid YAML.
struct QuotableLines {
  private var lines: [Substring?]

  init(_ text: String) {
    let all: [Substring] = text.split(separator: "\n", omittingEmptySubsequences: false)
    let starts: [Int] = all.indices.filter { $0 == 0 || Self.startsDocument(all[$0]) }
    lines = all
    for (start, end) in zip(starts, starts.dropFirst() + [all.count]) {
      guard let data = Self.startOfSecretData(in: all[start..<end]) else { continue }
      for index in data..<end { lines[index] = nil }
    }
  }

  /// Returns the line with this number, starting at 1; nil if it does not exist or must not be quoted.
  func line(_ number: Int) -> Substring? {
    lines.indices.contains(number - 1) ? lines[number - 1] : nil
  }

  /// A value that has lost its indentation may also start with dashes, as a PEM block does.
  private static func startsDocument(_ line: Substring) -> Bool {
    line.utf8.prefix { !" \t\r".utf8.contains($0) }.elementsEqual("---".utf8)
  }

  private static func startOfSecretData(in document: ArraySlice<Substring>) -> Int? {
    let kinds: [Substring] = document.filter { $0.contains("kind") }.flatMap {
      compact($0).matches(of: #/kind:(\w+)/#).map(\.1)
    }
    guard
      kinds.contains(where: resemblesSecretKind)
        || document.contains(where: { $0.contains("stringData") })
    else { return nil }
    return document.firstIndex {
      compact($0).lowercased().replacing("metadata:", with: "").contains("data:")
    }
  }

  private static func compact(_ line: Substring) -> String {
    String(decoding: line.utf8.filter { !" \t\r\"'".utf8.contains($0) }, as: UTF8.self)
  }
}
