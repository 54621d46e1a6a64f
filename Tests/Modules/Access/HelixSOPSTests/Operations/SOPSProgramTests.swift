import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSOPS

private let program = ProcessInfo.processInfo.environment["HELIX_ORACLES"].map { "\($0)/bin/sops" }

/// Encrypts generated files with sops and with helix-infra, then decrypts every result with both tools.
@Suite(
  "differential tests against sops",
  .enabled(if: program != nil, "sops is not in $HELIX_ORACLES/bin"))
struct SOPSProgramTests {
  private let folder: ScratchFolder
  private let key: TestKey

  init() throws {
    folder = try ScratchFolder()
    key = try TestKey(seed: 31)
  }

  private func sops(_ arguments: String...) throws -> ProcessResult {
    try run(
      try #require(program), arguments, in: URL(filePath: folder.path),
      environment: [
        "HOME": folder.path, "PATH": "/usr/bin:/bin", "SOPS_AGE_KEY": key.secret,
        "SOPS_DISABLE_VERSION_CHECK": "1",
      ])
  }

  @Test("accepts the same YAML as sops and decrypts it to the same values")
  func matchesSOPSOnRandomYAML() throws {
    var random = SeededGenerator(seed: 17)
    for _ in 0..<tries(40) {
      let text = RandomYAML.document(&random)
      let path = try folder.write(text, to: "plain.yaml")
      let theirs = try sops("encrypt", "--age", key.recipient, path)
      let ours = Result { try key.encrypt(text, .yaml) }
      guard theirs.status == 0, case .success(let encrypted) = ours else {
        // sops accepts a value that it then changes.
        #expect(
          theirs.status != 0 && (try? ours.get()) == nil
            || "\(ours)".contains("encryption would change the value"),
          "only one implementation rejects the file:\n\(text)\n\(theirs.errors)\n\(ours)")
        continue
      }
      try folder.write(theirs.output, to: "theirs.yaml")
      try folder.write(encrypted, to: "ours.yaml")
      let opened = try ["theirs.yaml", "ours.yaml"].map {
        try sops("decrypt", "--output-type", "json", $0)
      }
      // Compare the exit statuses instead of requiring success, because JSON output fails for infinite numbers.
      #expect(opened[0].status == opened[1].status, "\(text)\n\(opened.map(\.all))")
      #expect(opened[0].output == opened[1].output, "\(text)")
      let found = try [Array(theirs.output.utf8), encrypted].map { bytes in
        try key.open(bytes, .yaml).leaves.filter { !$0.value.isComment }.map(\.value.canonicalBytes)
      }
      #expect(found[0] == found[1], "\(text)")
    }
  }
}

/// Generates random documents with realistic values.
private enum RandomYAML {
  private static let plainScalars = [
    "x", "a b", "0644", "0o17", "0x1F", "12_345", "1e3", "1.50", ".5", "1:20", "yes", "No", "on",
    "true", "~", "null", "", ".inf", "-.nan", "- 1", "10.0.0.1", "a: b", "a #b", "é", "*", "&a x",
    "!!str 12", "[1, two, {three: 3}]", "{a: 1, b: [x]}", "[]", "{}", "2001-01-02",
  ]
  private static let keys = [
    "user", "pass word", "\"a:b\"", "'it''s'", "_x", "data_unencrypted", "é", "a.b/c", "01", "\"\"",
  ]

  static func document(_ random: inout SeededGenerator) -> String {
    // Always include a secret, because helix-infra rejects a document with nothing to encrypt.
    "secret: x\n" + mapping(depth: 0, indent: "", &random)
  }

  private static func mapping(
    depth: Int, indent: String, _ random: inout SeededGenerator
  ) -> String {
    keys.shuffled(using: &random).prefix(Int.random(in: 1...4, using: &random)).map { key in
      let comment = Int.random(in: 0..<6, using: &random) == 0 ? "\(indent)# why: \"x\"\n" : ""
      return "\(comment)\(indent)\(key):" + value(depth: depth, indent: indent, &random)
    }.joined()
  }

  private static func value(
    depth: Int, indent: String, _ random: inout SeededGenerator
  ) -> String {
    let inner = indent + "  "
    switch Int.random(in: 0..<(depth < 3 ? 10 : 7), using: &random) {
    case 0: return " |\n\(inner)two\n\n\(inner)  lines\n"
    case 1: return " >-\n\(inner)folded\n\(inner)text # no comment\n"
    case 2: return " \"\\ttab \\u00e9 \\\"\"\n"
    case 3: return " 'single ''quoted'' #'   # behind it\n"
    case 7, 8: return "\n" + mapping(depth: depth + 1, indent: inner, &random)
    case 9:
      return "\n"
        + (0..<Int.random(in: 1...3, using: &random)).map { _ in
          "\(inner)-" + value(depth: depth + 1, indent: inner, &random)
        }.joined()
    default: return " \(plainScalars.randomElement(using: &random) ?? "")\n"
    }
  }
}
