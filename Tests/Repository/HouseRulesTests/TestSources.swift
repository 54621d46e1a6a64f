import Foundation
import TestSupport
import Testing

/// Searches the files in `Tests`.
enum TestSources {
  /// Returns the suites that each file declares or extends, as `MODULE.SUITE`.
  static func suitesByFile() throws -> [String: [String]] {
    let pattern = #"\b(struct|class|enum|extension) (EndToEndTests\.)?\w+Tests\b"#
    var suites: [String: [String]] = [:]
    for line in try grep("-ro", "--include=*.swift", pattern) {
      let words = line.split { $0 == ":" || $0 == " " }.map(String.init)
      let suite = words[2].replacing("EndToEndTests.", with: "")
      guard suite != "EndToEndTests" else { continue }
      suites[words[0], default: []].append("\(module(of: words[0])).\(suite)")
    }
    return suites
  }

  /// Returns the test target that contains a file, or an empty string for supporting code.
  static func module(of file: String) -> String {
    file.split(separator: "/").first { $0.hasSuffix("Tests") }.map(String.init) ?? ""
  }

  /// Searches in `Tests`, and requires a match.
  static func grep(_ arguments: String...) throws -> [String] {
    let found = try run("grep", ["-E"] + arguments, in: repository.appending(path: "Tests"))
    try #require(found.status == 0, "\(found.all)")
    return found.output.split(separator: "\n").map(String.init)
  }
}
