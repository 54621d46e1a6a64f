import Foundation
import TestSupport
import Testing

/// `expectGoldenFiles` checks the linked scripts of steps too, which may be written in Swift.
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

  private func definitions(in text: String) -> Set<String> {
    let includes = text.split(separator: "\n").filter { $0.hasPrefix(". ") }
      .compactMap { files[String($0.split(separator: " ")[1])] }
    return includes.reduce(ShellCalls(text).defined) { $0.union(definitions(in: $1)) }
  }

  private func undefinedCalls(in text: String) -> Set<String> {
    ShellCalls(text).called.subtracting(definitions(in: text)).subtracting(Self.provided)
  }

  @Test("every file includes the functions that it calls")
  func callsAreDefined() throws {
    try #require(files.count > 200)
    for (name, text) in files { #expect(undefinedCalls(in: text) == [], "\(name)") }
  }

  @Test(
    "the check finds a call without its include",
    arguments: [
      "helix_served", "a && helix_served", "if ! helix_served; then :; fi", "a=$(helix_served)",
      #"helix_each "$a" helix_served"#,
    ])
  func findsMissingInclude(line: String) {
    #expect(undefinedCalls(in: ". shell-text.sh\n\(line)") == ["helix_served"])
    #expect(undefinedCalls(in: ". shell-text.sh\n. secret-kubectl.sh\n\(line)") == [])
  }
}
