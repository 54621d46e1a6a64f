import Foundation
import HelixAge
import TestSupport
import Testing

@testable import HelixSOPS

private let folder = repository.appendingPathComponent(
  "Tests/Modules/Access/HelixSOPSTests/Fixtures/Versions")

/// Loads the expected values of the fixtures.
///
/// Reference/make_versions.py generates the fixtures for each SOPS version.
private func expectedValuesByFile() throws -> [String: [[String]]] {
  let data = try Data(contentsOf: folder.appendingPathComponent("values.json"))
  return try JSONDecoder().decode([String: [[String]]].self, from: data)
}

private func openFixture(_ name: String) throws -> SOPSDocument {
  let text = try String(contentsOf: folder.appendingPathComponent("key.txt"), encoding: .utf8)
  let identity = try AgeKeys().identity(text.trimmingCharacters(in: .newlines))
  let bytes = Array(try Data(contentsOf: folder.appendingPathComponent(name)))
  let encrypted = try EncryptedDocument(bytes, format: SOPSFormat(path: name), file: name)
  return try SOPSDocument.open(encrypted, with: Keyring(identities: [identity]))
}

extension SOPSDocument.Leaf {
  /// The decrypted value as a string.
  fileprivate var plaintext: String { String(decoding: value.canonicalBytes ?? [], as: UTF8.self) }
}

@Suite("file formats of different SOPS versions")
struct VersionsTests {
  private static let fixtureNames = [
    "3.7.yaml", "3.8.env", "3.9.json", "3.9-mac-only.yaml", "3.10.ini", "3.10.yaml", "3.11.bin",
    "3.12.yaml", "3.13.yaml", "3.13.json", "rops.yaml",
  ]

  @Test("files from each SOPS version decrypt to the expected values", arguments: fixtureNames)
  func values(name: String) throws {
    let expected = try #require(try expectedValuesByFile()[name])
    let leaves = try openFixture(name).leaves.filter { leaf in
      // The expected values exclude empty values and unencrypted comments.
      leaf.isEncrypted || !leaf.value.isComment && leaf.value.canonicalBytes?.isEmpty == false
    }
    // Compare comments and values separately, because their relative order does not matter.
    for isComment in [false, true] {
      let found = leaves.filter { $0.value.isComment == isComment }.map(\.plaintext)
      #expect(found == expected.filter { ($0[0] == "comment") == isComment }.map(\.last))
    }
    let types = Set(expected.map { $0.joined(separator: " ") })
    for leaf in leaves where leaf.isEncrypted {
      #expect(types.contains("\(leaf.value.typeName ?? "") \(leaf.plaintext)"))
    }
  }

  @Test(
    "the decrypted text of each SOPS version's file parses back to the same values",
    arguments: fixtureNames)
  func decryptedTextRoundTrips(name: String) throws {
    let document = try openFixture(name)
    let plain = try SOPSText.parse(
      try document.decrypted(), format: SOPSFormat(path: name), file: name)
    #expect(plain.metadata == nil)
    #expect(plain.canonicalValues == document.canonicalValues)
  }

  @Test(
    "files from each SOPS version can be edited and re-encrypted for new recipients",
    arguments: fixtureNames)
  func setsValueAndRotates(name: String) throws {
    let document = try openFixture(name)
    let tools = EncryptionTools(now: Timestamp(secondsSince1970: 1_800_000_000))
    var random = SplitMixGenerator()
    let other = try TestKey(seed: 5)
    // Replace all recipients, because some fixtures have keys that the test cannot encrypt for.
    let groups = document.encrypted.recipients.map { _ in KeyGroup([.age(other.recipient)]) }
    let rotation = try document.rotated(to: groups, tools: tools, random: &random)
    let rotated = try other.open(rotation.bytes, SOPSFormat(path: name))
    #expect(rotated.canonicalValues == document.canonicalValues)
    #expect(rotation.secretLocations == document.secretLocations)
    #expect(throws: SOPSProblem.self) {
      try TestKey(seed: 6).open(rotation.bytes, SOPSFormat(path: name))
    }
    let leaf = try #require(document.leaves.first { $0.isEncrypted && !$0.value.isComment })
    let changed = try #require(
      try document.setting(leaf.item.path, to: .text([65]), tools: tools, random: &random))
    #expect(throws: Never.self) {
      try SOPSDocument(
        try EncryptedDocument(changed, format: SOPSFormat(path: name), file: name),
        dataKey: document.dataKey)
    }
  }

  /// The list in `3.12.yaml` starts with a comment, which SOPS stores as a separate list item.
  @Test("list indexes skip encrypted comments when a value is read or set")
  func indicesSkipEncryptedComments() throws {
    var document = try openFixture("3.12.yaml")
    let tools = EncryptionTools(now: Timestamp(secondsSince1970: 1_800_000_000))
    var random = SplitMixGenerator()
    for (index, text) in ["uno", "due"].enumerated() {
      let place: [PathStep] = [.key("list"), .index(index)]
      let bytes = try document.setting(
        place, to: .text(Array(text.utf8)), tools: tools, random: &random)
      let encrypted = try EncryptedDocument(try #require(bytes), format: .yaml, file: "3.12.yaml")
      document = try SOPSDocument(encrypted, dataKey: document.dataKey)
      #expect(try document.extracted(place) == Array(text.utf8))
      #expect(
        document.values.contains { $0.place.steps == place && $0.value == .text(Array(text.utf8)) })
    }
    #expect(
      String(decoding: try document.decrypted(), as: UTF8.self).hasPrefix(
        "# sops:enc\nlist:\n    # in a list\n    - uno\n    - \"due\"\n"))
  }

  @Test(
    "preserves the formatting and order of the sops block when a value is edited",
    arguments: ["3.8.env", "3.9.json", "3.9-mac-only.yaml", "3.13.yaml"])
  func editPreservesMetadataLayout(name: String) throws {
    let document = try openFixture(name)
    let tools = EncryptionTools(now: Timestamp(secondsSince1970: 1_800_000_000))
    var random = SplitMixGenerator()
    let edited = String(decoding: try document.decrypted(), as: UTF8.self)
      .replacing("one", with: "uno").replacing("hunter2", with: "hunter3")
      .replacing("<&>", with: ">&<")
    let bytes = try #require(
      try document.reencrypted(Array(edited.utf8), tools: tools, random: &random))
    let old = String(decoding: document.encrypted.text.bytes, as: UTF8.self).split(separator: "\n")
    let new = String(decoding: bytes, as: UTF8.self).split(separator: "\n")
    // Only the value, the timestamp and the MAC change.
    #expect(new.difference(from: old).insertions.count == 3)
  }
}
