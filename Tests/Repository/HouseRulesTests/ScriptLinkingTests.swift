import Foundation
import TestSupport
import Testing

@Suite("the includes of shell scripts")
struct ScriptLinkingTests {
  /// The functions of `FactPrelude` and fact-frames.sh, and those that the callers of two scripts define.
  private static let provided: Set<String> = [
    "helix_begin", "helix_end", "helix_fingerprint", "helix_fingerprint_of", "helix_manifest",
    "helix_script",
  ]

  /// The code of each file, by its name.
  private let files: [String: String]

  init() throws {
    let sources = repository.appending(path: "Sources")
    let paths = try FileManager.default.subpathsOfDirectory(atPath: sources.path)
      .filter { $0.hasSuffix(".sh") }.map { sources.appending(path: $0) }
    files = try Dictionary(
      uniqueKeysWithValues: paths.map {
        ($0.lastPathComponent, try String(contentsOf: $0, encoding: .utf8))
      })
  }

  private func matches(_ pattern: String, in text: String) throws -> [String] {
    let text = text as NSString
    return try NSRegularExpression(pattern: pattern, options: .anchorsMatchLines)
      .matches(in: text as String, range: NSRange(location: 0, length: text.length))
      .map { text.substring(with: $0.range(at: 1)) }
  }

  private func definitions(in text: String) throws -> Set<String> {
    try matches(#"^\. (\S+\.sh)"#, in: text).reduce(Set(matches(#"^\s*(\w+)\(\)"#, in: text))) {
      $0.union(try definitions(in: files[$1] ?? ""))
    }
  }

  /// Returns the `helix_` functions that a script calls, directly or through `helix_each`, but does not include.
  private func undefinedCalls(in text: String) throws -> Set<String> {
    let code = try matches(#"^((?! *#).*)"#, in: text).joined(separator: "\n")
      .replacingOccurrences(of: "\\\n", with: "")
    let start =
      #"(?:^|[;|&!]|(?<!\()\(|\{ |\) |\b(?:if|then|else|elif|do|while|until)\b|helix_each "[^"]*")"#
    return try Set(matches(start + #" *(helix_\w+)(?=[\s;)]|$)"#, in: code))
      .subtracting(definitions(in: text)).subtracting(Self.provided)
  }

  @Test("every file includes the functions that it calls")
  func callsAreDefined() throws {
    try #require(files.count > 200)
    for (name, text) in files { #expect(try undefinedCalls(in: text) == [], "\(name)") }
  }

  @Test(
    "the check finds a call without its include",
    arguments: [
      "helix_served", "a && helix_served", "if ! helix_served; then :; fi", "a=$(helix_served)",
      #"helix_each "$a" helix_served"#,
    ])
  func findsMissingInclude(line: String) throws {
    #expect(try undefinedCalls(in: ". shell-text.sh\n\(line)") == ["helix_served"])
    #expect(try undefinedCalls(in: ". shell-text.sh\n. secret-kubectl.sh\n\(line)") == [])
  }
}
