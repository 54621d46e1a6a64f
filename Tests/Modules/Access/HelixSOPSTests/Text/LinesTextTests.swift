import HelixModel
import Testing

@testable import HelixSOPS

@Suite("dotenv and INI")
struct LinesTextTests {
  private let sampleMetadata = MetadataValue.fields([
    .init("version", .text("3.11.0")), .init("shamir_threshold", .integer(2)),
    .init(
      "age", .list([.fields([.init("recipient", .text("r")), .init("enc", .text("a\nb\n"))])])),
    .init("kms", .list([])), .init("mac_only_encrypted", .boolean(true)),
  ])
  /// The same metadata after flattening: all values are strings and empty lists are dropped.
  private let flattenedMetadata = MetadataValue.fields([
    .init(
      "age", .list([.fields([.init("enc", .text("a\nb\n")), .init("recipient", .text("r"))])])),
    .init("mac_only_encrypted", .text("true")), .init("shamir_threshold", .text("2")),
    .init("version", .text("3.11.0")),
  ])

  @Test("parses dotenv without trimming or unquoting")
  func parsesDotenv() throws {
    let text = try SOPSText.parse(
      "# c\n\nfoo =1\nB=\"x\"\nexport A=a=b\nE=\nN=a\\nb\r\nfoo =2", .dotenv)
    let items = text.items.map { item in
      item.keys + [String(decoding: StringValueEncoder.text(of: item.value), as: UTF8.self)]
    }
    #expect(
      items == [
        [" c"], ["foo ", "1"], ["B", "\"x\""], ["export A", "a=b"], ["E", ""], ["N", "a\nb\r"],
        ["foo ", "2"],
      ])
    #expect(text.items[1].comments == [Array(" c".utf8)])
    #expect(text.items[2].comments.isEmpty)
  }

  @Test(
    "appends and removes dotenv metadata without changing other lines",
    arguments: ["# c\nA=1\n\nB=2\n", "A=1", "A=1\r\nB=2\r\n", "A=1\n\n", ""])
  func dotenvMetadata(text: String) throws {
    let encrypted = try SOPSText.parse(text, .dotenv).replacing([:], keeping: sampleMetadata)
    let lines = """
      sops_age__list_0__map_enc=a\\nb\\n
      sops_age__list_0__map_recipient=r
      sops_mac_only_encrypted=true
      sops_shamir_threshold=2
      sops_version=3.11.0

      """
    let gap = text.isEmpty || text.hasSuffix("\n") || text.hasSuffix("\r\n") ? "" : "\n"
    #expect(encrypted == text + gap + (gap.isEmpty ? lines : String(lines.dropLast())))
    let back = try SOPSText.parse(encrypted, .dotenv)
    #expect(back.metadata == flattenedMetadata)
    #expect(try back.replacing([:], keeping: nil) == text)
    #expect(try back.replacing([:], keeping: back.metadata) == encrypted)
  }

  @Test("replaces dotenv values in place")
  func dotenvValues() throws {
    let text = try SOPSText.parse("#c\nA=1\nB= x \nsops_v=1\nC=3\nsops_w=2\n", .dotenv)
    #expect(text.items.count == 4)
    #expect(
      try text.replacing(
        [0: .ciphertext("ENC[1]"), 1: .ciphertext("ENC[2]"), 3: .value(.text(Array("a\nb".utf8)))],
        keeping: text.metadata)
        == "#ENC[1]\nA=ENC[2]\nB= x \nsops_v=1\nC=a\\nb\nsops_w=2\n")
    #expect(
      try text.replacing([:], keeping: .fields([.init("w", .text("3")), .init("v", .text("1"))]))
        == "#c\nA=1\nB= x \nsops_v=1\nC=3\nsops_w=3\n")
    #expect(
      try text.replacing([:], keeping: .fields([.init("x", .text("3"))]))
        == "#c\nA=1\nB= x \nsops_x=3\nC=3\n")
    #expect(
      try text.replacing(
        [1: .value(.boolean(true)), 2: .value(.number(1.5)), 3: .value(.integer(7))], keeping: nil)
        == "#c\nA=true\nB=1.5\nC=7\n")
    #expect(throws: Diagnostic.self) {
      try text.replacing([1: .value(.text([0xFF]))], metadata: nil)
    }
  }

  @Test("parses INI quotes, comments and multi-line values as go-ini does")
  func parsesINI() throws {
    let text = try SOPSText.parse(
      "a = 1\n; one\n# two\n\n[x y]\n\"k\" : \"v\"\nl = 'it'\nm = `a;b`\nn = \"\"\"p\nq\"\"\"\no =\n",
      .ini)
    let items = text.items.map {
      "\($0.keys.joined(separator: "/")) \(String(decoding: StringValueEncoder.text(of: $0.value), as: UTF8.self))"
    }
    #expect(
      items == [
        "DEFAULT/a 1", "x y one\n# two", "x y/k v", "x y/l it", "x y/m a;b", "x y/n p\nq", "x y/o ",
      ])
    #expect(text.items[1].candidateParentPaths == [[.key("x y")], []])
    #expect(text.items[2].comments == [Array("one\n# two".utf8)])
  }

  @Test("preserves an inline INI comment without treating it as part of the value")
  func preservesInlineINIComment() throws {
    let text = try SOPSText.parse("c = a ; b\n", .ini)
    #expect(text.items.map(\.value) == [.text([0x61])])
    #expect(try text.replacing([0: .ciphertext("ENC[1]")], keeping: nil) == "c = ENC[1] ; b\n")
  }

  @Test("the parser returns an INI comment after the value that it describes, as SOPS does")
  func iniComments() throws {
    let text = try SOPSText.parse("[s]\n; c\na = 1\nb = 2\n", .ini)
    #expect(text.items.map(\.value) == [.text([0x31]), .comment([0x63]), .text([0x32])])
    #expect(text.items[2].comments == [[0x63]])
    #expect(
      try text.replacing([1: .ciphertext("ENC[1]")], keeping: nil)
        == "[s]\n; ENC[1]\na = 1\nb = 2\n")
  }

  @Test(
    "quotes INI values as go-ini requires",
    arguments: [
      ("a = x\n", "y z", "a = y z\n"), ("a = \"x\"\n", "y", "a = \"y\"\n"),
      ("a = x\n", "y;z", "a = `y;z`\n"),
      ("a = x\n", "y\nz", "a = \"\"\"y\nz\"\"\"\n"), ("a = x\n", " y", "a = ` y`\n"),
      ("a = x\n", "`y#", "a = \"\"\"`y#\"\"\"\n"), ("a = 'x'\n", "it's", "a = it's\n"),
      ("a = x\n", "y\\", "a = `y\\`\n"), ("a=\n", "x", "a= x\n"),
      ("a = \"\"\"x\n\"\"\"\n", "y", "a = `y`\n"),
      ("a = x\n", "\"q\"", "a = `\"q\"`\n"),
    ])
  func iniValues(before: String, value: String, after: String) throws {
    let text = try SOPSText.parse(before, .ini)
    #expect(try text.replacing([0: .value(.text(Array(value.utf8)))], keeping: nil) == after)
    #expect(try SOPSText.parse(after, .ini).items.map(\.value) == [.text(Array(value.utf8))])
  }

  @Test(
    "adds and removes INI metadata as a separate section",
    arguments: ["[a]\nb = 1\n", "[a]\nb = 1", "b = 1\r\n", "[a]\nb = 1\n\n"])
  func iniMetadata(text: String) throws {
    let encrypted = try SOPSText.parse(text, .ini).replacing([:], keeping: sampleMetadata)
    let section = """

      [sops]
      age__list_0__map_enc       = a\\nb\\n
      age__list_0__map_recipient = r
      mac_only_encrypted         = true
      shamir_threshold           = 2
      version                    = 3.11.0
      """
    let ending = text.hasSuffix("\r\n") ? "\r\n" : "\n"
    let hasBreak = text.hasSuffix(ending)
    #expect(
      encrypted == text + (hasBreak ? "" : "\n") + section.replacing("\n", with: ending)
        + (hasBreak ? ending : ""))
    let back = try SOPSText.parse(encrypted, .ini)
    #expect(back.metadata == flattenedMetadata)
    #expect(back.items.count == 1)
    #expect(try back.replacing([:], keeping: nil) == text)
    #expect(
      try back.replacing([:], keeping: .fields([.init("version", .text("3"))])) == text
        + (hasBreak ? "" : "\n") + "\n[sops]\nversion = 3".replacing("\n", with: ending)
        + (hasBreak ? ending : ""))
  }

  @Test("parses multi-line INI metadata from older SOPS versions")
  func tripleQuotes() throws {
    let text = try SOPSText.parse(
      "[a]\nb = 1\n\n[sops]\nenc = \"\"\"x\ny\n\"\"\"\nversion = 3\n", .ini)
    #expect(
      text.metadata == .fields([.init("enc", .text("x\ny\n")), .init("version", .text("3"))]))
    #expect(
      try text.replacing(
        [:], keeping: .fields([.init("enc", .text("z\n")), .init("version", .text("3"))]))
        == "[a]\nb = 1\n\n[sops]\nenc = z\\n\nversion = 3\n")
  }
}
