import HelixModel
import Testing

@testable import HelixSOPS

@Suite("in-place YAML editing")
struct YAMLSpliceTests {
  private func editedText(
    _ text: String, _ edits: [Int: Replacement], _ metadata: MetadataValue? = nil
  ) throws -> String {
    try SOPSText.parse(text).replacing(edits, keeping: metadata)
  }

  private func text(_ text: String) -> Replacement { .value(.text(Array(text.utf8))) }
  private let sampleCiphertext = Replacement.ciphertext("ENC[x,data:y]")

  @Test(
    "replaces a value with ciphertext, preserving quotes, comments and whitespace",
    arguments: [
      ("a:   1   # one\n\n\nb: 2\n", "a:   ENC[x,data:y]   # one\n\n\nb: 2\n", 1),
      ("a: \"x\"\r\nb: 2\r\n", "a: \"ENC[x,data:y]\"\r\nb: 2\r\n", 0),
      ("a: 'x'\n", "a: 'ENC[x,data:y]'\n", 0),
      ("a: {b: x, c: 2}\n", "a: {b: 'ENC[x,data:y]', c: 2}\n", 0),
      ("a: |\n  x\n  y\n\nb: 2\n", "a: ENC[x,data:y]\n\nb: 2\n", 0),
      ("a: >-  # why\n  x\n\n  y\nb: 2\n", "a: ENC[x,data:y]  # why\nb: 2\n", 1),
      ("a: x\n  y\nb: 2\n", "a: ENC[x,data:y]\nb: 2\n", 0),
      ("a:\n  - |2\n     x\n  - y\n", "a:\n  - ENC[x,data:y]\n  - y\n", 0),
      ("a: !!int '3'\n", "a: 'ENC[x,data:y]'\n", 0),
      ("a: !!str 3\n", "a: !!str ENC[x,data:y]\n", 0),
      ("a: &n !!int 3\n", "a: &n ENC[x,data:y]\n", 0),
      ("a: !!int &n 3\n", "a: &n ENC[x,data:y]\n", 0),
      ("a: x", "a: ENC[x,data:y]", 0),
      ("\u{FEFF}a: x\n", "\u{FEFF}a: ENC[x,data:y]\n", 0),
      ("# c\na: x\n", "#ENC[x,data:y]\na: x\n", 0),
      ("a: x # c\n", "a: x #ENC[x,data:y]\n", 0),
    ])
  func insertsCiphertext(before: String, after: String, item: Int) throws {
    #expect(try editedText(before, [item: sampleCiphertext]) == after)
  }

  @Test("editing an anchored scalar replaces its aliases with the old value")
  func expandsScalarAliases() throws {
    let text = "a: &n x\nb: *n\nc: [*n]\nd: x\n"
    #expect(
      try editedText(text, [0: sampleCiphertext]) == "a: &n ENC[x,data:y]\nb: x\nc: [x]\nd: x\n")
    #expect(
      try editedText(text, [1: sampleCiphertext, 2: sampleCiphertext])
        == "a: &n x\nb: ENC[x,data:y]\nc: ['ENC[x,data:y]']\nd: x\n")
    #expect(try editedText(text, [:]) == text)
  }

  @Test("rejects changes to a map that a YAML alias refers to")
  func containerAliases() throws {
    let text = "a: &n\n  x: 1\nb: *n\nc: 2\n"
    #expect(
      try SOPSText.parse(text).items.map(\.path).map(\.last) == [.key("x"), .key("x"), .key("c")])
    #expect(throws: Diagnostic.self) { try editedText(text, [0: sampleCiphertext]) }
    #expect(throws: Diagnostic.self) { try editedText(text, [1: sampleCiphertext]) }
    #expect(
      try editedText(text, [2: sampleCiphertext]) == "a: &n\n  x: 1\nb: *n\nc: ENC[x,data:y]\n")
  }

  @Test("preserves the type of each written value")
  func preservesTypes() throws {
    let text = "a: ENC[1]\nb: 'ENC[2]'\nc: \"ENC[3]\"\nd: [\"ENC[4]\"]\n"
    let edits: [Int: Replacement] = [
      0: self.text("true"), 1: self.text("it's"), 2: self.text("a\nb"), 3: .value(.integer(5)),
    ]
    #expect(try editedText(text, edits) == "a: \"true\"\nb: 'it''s'\nc: \"a\\nb\"\nd: [5]\n")
    #expect(try editedText("a: ENC[1]\n", [0: .value(.number(1))]) == "a: 1\n")
  }

  @Test(
    "writes multi-line text as a block scalar where possible",
    arguments: [
      ("a: ENC[1]\n", "x\ny\n", "a: |\n    x\n    y\n"),
      ("a: ENC[1] # c\nb: 1\n", "x\ny", "a: |- # c\n    x\n    y\nb: 1\n"),
      ("a:\n  b: ENC[1]\n", "x\n\ny\n", "a:\n  b: |\n    x\n\n    y\n"),
      ("a:\n- ENC[1]\n- 2\n", " x\ny\n", "a:\n- |4\n     x\n    y\n- 2\n"),
      ("a: ENC[1]\r\nb: 1\r\n", "x\ny\n", "a: |\r\n    x\r\n    y\r\nb: 1\r\n"),
      ("a: ENC[1]", "x\n", "a: \"x\\n\""),
      ("a: ENC[1]\n", "x \ny", "a: \"x \\ny\"\n"),
      ("a: ENC[1]\n", "x\n\n", "a: \"x\\n\\n\"\n"),
      ("a: ENC[1]\n", "x\r\ny", "a: \"x\\r\\ny\"\n"),
      ("a: [\"ENC[1]\"]\n", "x\ny", "a: [\"x\\ny\"]\n"),
      ("a: |-\n   ENC[1]\nb: 1\n", "x\ny\n", "a: |\n   x\n   y\nb: 1\n"),
    ])
  func writesBlockScalars(before: String, value: String, after: String) throws {
    let index = try #require(try SOPSText.parse(before).items.firstIndex { !$0.isComment })
    #expect(try editedText(before, [index: text(value)]) == after)
  }

  @Test("converts comments that SOPS stored as encrypted list items back to YAML comments")
  func listComments() throws {
    let comment = Replacement.value(.comment(Array(" note".utf8)))
    #expect(
      try editedText("a:\n    - ENC[1]\n    - ENC[2]\nb: 1\n", [0: comment, 1: text("x")])
        == "a:\n    # note\n    - x\nb: 1\n")
    #expect(try editedText("a:\n- ENC[1]\n", [0: comment]) == "a:\n# note\n []\n")
    let emptied = try SOPSText.parse("a:\n  # note\n   []\nb: 1\n")
    #expect(emptied.items.count == 2)
    #expect(throws: Diagnostic.self) { try editedText("a: [\"ENC[1]\"]\n", [0: comment]) }
    #expect(throws: Diagnostic.self) { try editedText("a:\n- - ENC[1]\n", [0: comment]) }
  }

  static let sampleMetadata = MetadataValue.fields([
    .init("version", .text("3.11.0")),
    .init("lastmodified", .text("2026-01-02T03:04:05Z")),
    .init(
      "key_groups",
      .list([
        .fields([
          .init(
            "age",
            .list([
              .fields([.init("recipient", .text("age1q")), .init("enc", .text("-----\nx\n"))])
            ]))
        ])
      ])),
    .init("shamir_threshold", .integer(2)), .init("mac_only_encrypted", .boolean(true)),
    .init("pgp", .list([])), .init("mac", .text("ENC[m,data:x]")),
  ])

  static let serializedMetadata = """
    sops:
        key_groups:
            - age:
                - enc: |
                    -----
                    x
                  recipient: age1q
        lastmodified: "2026-01-02T03:04:05Z"
        mac: ENC[m,data:x]
        mac_only_encrypted: true
        pgp: []
        shamir_threshold: 2
        version: 3.11.0

    """

  @Test("appends metadata to every document in the SOPS 3.13 layout")
  func appendsMetadata() throws {
    #expect(
      try editedText("a: 1\n", [:], Self.sampleMetadata) == "a: 1\n" + Self.serializedMetadata)
    #expect(
      try editedText("a: 1\n---\nb: 1\n# end\n", [:], Self.sampleMetadata)
        == "a: 1\n" + Self.serializedMetadata + "---\nb: 1\n# end\n" + Self.serializedMetadata)
    #expect(
      try editedText("---\n...\n", [:], Self.sampleMetadata) == "---\n" + Self.serializedMetadata
        + "...\n")
    #expect(
      try editedText("a: 1\r\n", [:], Self.sampleMetadata)
        == "a: 1\r\n" + Self.serializedMetadata.replacing("\n", with: "\r\n"))
    #expect(
      try editedText("a: 1", [:], Self.sampleMetadata) == "a: 1\n"
        + Self.serializedMetadata.dropLast())
    #expect(
      try editedText("a: |\n  x", [:], Self.sampleMetadata) == "a: |-\n  x\n"
        + Self.serializedMetadata.dropLast())
    #expect(
      try editedText("  a: 1\n  b: 2\n", [:], .fields([.init("mac", .text("x"))]))
        == "  a: 1\n  b: 2\n  sops:\n      mac: x\n")
    #expect(
      try editedText("{a: 1}\n", [:], .fields([.init("mac", .text("x"))]))
        == "{a: 1, \"sops\": {\"mac\": \"x\"}}\n")
  }

  @Test(
    "removing metadata restores the original text",
    arguments: [
      "a: 1\n", "a: 1", "a: |\n  x\n", "a: |-\n  x", "a: 1\r\nb: 2\r\n", "a: 1\n# end\n\n",
      "{a: 1}\n", "{}\n",
      "a: 1\n---\nb: 2\n", "---\na: 1\n...\n---\nb:\n- c\n", "  a: 1\n",
    ])
  func removesMetadata(_ text: String) throws {
    let with = try editedText(text, [:], Self.sampleMetadata)
    #expect(try SOPSText.parse(with).metadata == Self.sampleMetadata.sorted)
    #expect(try editedText(with, [:]) == text)
  }

  @Test("updating existing fields in the sops block rewrites only the changed values")
  func updatesMetadataValues() throws {
    let text =
      "a: 1\nsops: # ours\n  mac: 'x'\n  # note\n  age:\n  - recipient: r\n    enc: |\n      a\n      b\n  lastmodified: 2026-01-02T03:04:05Z\n"
    let block = MetadataValue.fields([
      .init(
        "age", .list([.fields([.init("enc", .text("c\nd\n")), .init("recipient", .text("r"))])])),
      .init("lastmodified", .text("2027-01-02T03:04:05Z")), .init("mac", .text("y")),
    ])
    #expect(
      try editedText(text, [:], block)
        == "a: 1\nsops: # ours\n  mac: 'y'\n  # note\n  age:\n  - recipient: r\n    enc: |\n      c\n      d\n  lastmodified: \"2027-01-02T03:04:05Z\"\n"
    )
  }

  @Test("adding or removing a metadata field rewrites the whole sops block in place")
  func rewritesMetadataBlock() throws {
    let text = "a: 1\nsops:\n  mac: x\n  pgp: []\nb: 2\n"
    #expect(
      try editedText(text, [:], .fields([.init("mac", .text("z"))]))
        == "a: 1\nsops:\n    mac: z\nb: 2\n")
    #expect(try editedText(text, [:]) == "a: 1\nb: 2\n")
  }

  @Test("refuses to add metadata to a null document")
  func rejectsNullDocument() {
    #expect(throws: Diagnostic.self) { try editedText("--- null\n", [:], Self.sampleMetadata) }
  }
}
