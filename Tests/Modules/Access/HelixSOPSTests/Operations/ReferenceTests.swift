import Foundation
import HelixAge
import TestSupport
import Testing

@testable import HelixSOPS

/// Runs Reference/sops_reference.py, an independent implementation of SOPS decryption.
private enum ReferenceImplementation {
  struct Leaf: Decodable, Hashable {
    let path: [String]?
    let type: String
    let value: String
  }

  static func leaves(
    _ bytes: [UInt8], _ format: SOPSFormat, keys: [TestKey]
  ) throws -> [Leaf] {
    let folder = FileManager.default.temporaryDirectory
      .appendingPathComponent("helix-reference-\(UUID().uuidString)")
    try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: folder) }
    let (file, keyFile) = (
      folder.appendingPathComponent("file"), folder.appendingPathComponent("k")
    )
    try Data(bytes).write(to: file)
    try Data(keys.map { $0.secret + "\n" }.joined().utf8).write(to: keyFile)
    let script = repository.appendingPathComponent(
      "Tests/Modules/Access/HelixSOPSTests/Reference/sops_reference.py")
    let result = try run("python3", [script.path, format.rawValue, file.path, keyFile.path])
    try #require(result.status == 0, "\(result.all)\n\(String(decoding: bytes, as: UTF8.self))")
    return try result.output.split(separator: "\n").map {
      try JSONDecoder().decode(Leaf.self, from: Data($0.utf8))
    }
  }
}

extension SOPSDocument {
  /// The leaves that the reference implementation should return.
  fileprivate var referenceLeaves: [ReferenceImplementation.Leaf] {
    leaves.filter { !$0.value.isComment && $0.value != .null }.map { leaf in
      ReferenceImplementation.Leaf(
        path: leaf.item.keys, type: leaf.value.typeName ?? "",
        value: String(decoding: leaf.value.canonicalBytes ?? [], as: UTF8.self))
    }
  }

  fileprivate var encryptedComments: [String] {
    leaves.filter { $0.value.isComment && $0.isEncrypted }
      .map { String(decoding: $0.value.canonicalBytes ?? [], as: UTF8.self) }
  }
}

@Suite(
  "compatibility with the reference implementation",
  .enabled(
    if: (try? run("python3", ["-c", "import cryptography, yaml"]))?.status == 0,
    "python3 with cryptography and PyYAML is not installed"))
struct ReferenceTests {
  private static let documents: [(SOPSFormat, String)] = [
    (
      .yaml,
      """
      # at the top
      name: one
      data:
          count: 42
          half: 0.5
          big: 123456789012345678
          "on": true
          empty: ""
          nothing: null
          text: |
              two
              lines
          list: # of things
              - first
              # before the second
              - deep_unencrypted: 7
                other: "0x10"
      when: 2001-01-02T03:04:05Z
      ---
      second: document

      """
    ),
    (
      .json,
      """
      {
        "name": "one",
        "data": {"count": 42, "list": [1.5, true, null, {"x_unencrypted": "y"}]},
        "text": "two\\nlines"
      }

      """
    ),
    (.dotenv, "# words\nA=one\nB_unencrypted=two words\ndata=a\\nb\nEMPTY=\n"),
    (.ini, "[data]\n; words\na = one\nb_unencrypted = two\n\n[other]\nc = 3\n"),
    (.binary, "any\nbytes\n"),
  ]

  private static let rules: [(SelectionRule?, Bool)] = [
    (nil, false), (nil, true), (.encryptedRegex("^(data|second|name)$"), false),
    (.encryptedRegex("^(data|second|name)$"), true), (.unencryptedRegex("^(name|other)$"), true),
  ]

  @Test(
    "the reference implementation decrypts each file and verifies its MAC",
    arguments: documents.indices,
    rules.indices)
  func decryptsAndVerifiesMAC(document: Int, rule: Int) throws {
    let (format, text) = Self.documents[document]
    let key = try TestKey(seed: 3)
    let bytes = try key.encrypt(
      text, format, rule: Self.rules[rule].0, macOnlyEncrypted: Self.rules[rule].1)
    let opened = try key.open(bytes, format)
    let found = try ReferenceImplementation.leaves(bytes, format, keys: [key])
    #expect(found.filter { $0.path != nil } == opened.referenceLeaves)
    #expect(
      found.filter { $0.path == nil }.map(\.value).sorted() == opened.encryptedComments.sorted())
  }

  @Test(
    "the reference implementation decrypts files after edits, key changes and rotation", .long,
    arguments: documents.indices)
  func decryptsModifiedFiles(document: Int) throws {
    let (format, text) = Self.documents[document]
    let keys = try (10..<13).map { try TestKey(seed: $0) }
    var random = SplitMixGenerator()
    var opened = try keys[0].open(try keys[0].encrypt(text, format), format)
    func check(_ bytes: [UInt8], _ keys: [TestKey]) throws {
      opened = try keys[0].open(bytes, format)
      let found = try ReferenceImplementation.leaves(bytes, format, keys: keys)
      #expect(found.filter { $0.path != nil } == opened.referenceLeaves)
    }
    let place = try #require(opened.secretLocations.first).steps
    let set = try opened.setting(place, to: .text([66]), tools: .test, random: &random)
    try check(try #require(set), [keys[0]])
    let edited = Array(
      String(decoding: try opened.decrypted(), as: UTF8.self)
        .replacing("B", with: "Cé").utf8)
    try check(
      try #require(try opened.reencrypted(edited, tools: .test, random: &random)), [keys[0]])
    let shared = try opened.updatingKeys(
      to: [KeyGroup(keys.map { .age($0.recipient) })], tools: .test, random: &random)
    try check(try #require(shared), [keys[2]])
    try check(
      try opened.rotated(to: [keys[1].group], tools: .test, random: &random).bytes, [keys[1]])
  }

  @Test(
    "the reference implementation combines the shares of several key groups", .long,
    arguments: documents.indices)
  func combinesKeyGroupShares(document: Int) throws {
    let (format, text) = Self.documents[document]
    let keys = try (20..<23).map { try TestKey(seed: $0) }
    var random = SplitMixGenerator()
    let bytes = try SOPSDocument.encrypt(
      Array(text.utf8), format: format, file: "test",
      options: EncryptionOptions(groups: keys.map(\.group), threshold: 2), tools: .test,
      random: &random)
    for pair in [[0, 1], [2, 0], [1, 2]] {
      let found = try ReferenceImplementation.leaves(bytes, format, keys: pair.map { keys[$0] })
      #expect(!found.isEmpty)
    }
  }
}
