import HelixModel
import Testing

@testable import HelixSOPS

@Suite("content that SOPS cannot represent")
struct UnsupportedContentTests {
  @Test(
    "reports unsupported YAML content and continues parsing",
    arguments: [
      ("a: &x {b: 1}\nc:\n  <<: *x\n", "a merge key cannot be encrypted", 3),
      ("1: x\n", "a key is not a string", 1), ("true: x\n", "a key is not a string", 1),
      ("~: x\n", "a key is not a string", 1), ("2001-01-02: x\n", "a key is not a string", 1),
      ("a: 1\n\"a\": 2\n", "duplicate key in a mapping", 2),
      ("a: 9223372036854775808\n", "a value has a type that SOPS does not support", 1),
      ("a: !!int x\n", "a value has a type that SOPS does not support", 1),
      ("a: !custom x\n", "a custom tag cannot be encrypted", 1),
      ("a: !custom\n  b: 1\n", "a custom tag cannot be encrypted", 2),
      ("a: &k b\n*k : 1\n", "an alias is used as a key", 2),
    ])
  func reportsUnsupportedYAML(text: String, summary: String, line: Int) throws {
    let read = try SOPSText.parse(text)
    #expect(read.unsupportedContent.map(\.summary) == [summary])
    #expect(read.unsupportedContent.first?.location?.line == line)
    #expect(!read.items.isEmpty)
  }

  @Test(
    "reports unsupported JSON content",
    arguments: [
      (#"{"a": 1, "a": 2}"#, "duplicate key in a mapping"),
      (#"{"a": 1e999}"#, "a number is too large for SOPS"),
      (#"{"a": "x\ud800y"}"#, "a string contains an unpaired UTF-16 surrogate"),
    ])
  func reportsUnsupportedJSON(text: String, summary: String) throws {
    #expect(try SOPSText.parse(text, .json).unsupportedContent.map(\.summary) == [summary])
  }

  @Test(
    "reports unsupported INI content",
    arguments: [
      ("c = a;b\n", "\"#\" and \";\" in a value start a comment"),
      ("c = \"a#b\"\n", "\"#\" and \";\" in a value start a comment"),
      ("c = a\\\nd = 1\n", "a line ends with a backslash"),
      ("- = 1\n", "\"-\" is not supported as a key"),
      ("a = 1\na = 2\n", "duplicate key in a section"),
      ("a = 1\n; end\n", "a comment follows the last key"),
      ("[x] ; y\na = 1\n", "unexpected text after a section header"),
      ("a = `x` y\n", "unexpected text after a quoted value"),
    ])
  func reportsUnsupportedINI(text: String, summary: String) throws {
    #expect(try SOPSText.parse(text, .ini).unsupportedContent.map(\.summary) == [summary])
  }

  @Test(
    "reports no unsupported content for common syntax",
    arguments: [
      ("a: &x 1\nb: *x\nc: !!str 2\nd: !!map {}\n---\na: 1\n", SOPSFormat.yaml),
      (#"{"a": [1, 2.5, null, "é\ud83d\ude42"]}"#, .json), ("# c\nA=1\nB=\n", .dotenv),
      ("; c\n[a]\nb = 1\n# d\nc: \"2\"\nd = `a;b`\n", .ini),
    ])
  func acceptsCommonSyntax(text: String, format: SOPSFormat) throws {
    #expect(try SOPSText.parse(text, format).unsupportedContent.isEmpty)
  }

  @Test(
    "reports the location of a syntax error without printing the file's content",
    arguments: [
      ("a: \"hunter2\n", SOPSFormat.yaml, 1, 4), ("- hunter2\n", .yaml, 1, 1),
      ("hunter2\n", .yaml, 1, 1), ("a: 1\nhunter2\nb: 1\n", .yaml, 2, 1),
      ("a: *hunter2\n", .yaml, 1, 4), ("a: \u{1}\n", .yaml, 1, 4), ("[hunter2]: 1\n", .yaml, 1, 1),
      ("a: &x [*x]\n", .yaml, 1, 8), ("a: é\n\tb: 1\n", .yaml, 2, 1),
      ("a: hunter2\n b: 1\n", .yaml, 2, 3),
      ("[1]", .json, 1, 1), ("{\"hunter2\": 1,}", .json, 1, 15), ("{\"a\": 01}", .json, 1, 7),
      ("{} x", .json, 1, 4), ("{\"a\": hunter2}", .json, 1, 7), ("hunter2\n", .dotenv, 1, 1),
      ("hunter2\n", .ini, 1, 1), ("[hunter2\n", .ini, 1, 1), ("a = `x\n", .ini, 1, 5),
      ("sops_a=1\nsops_a=2\n", .dotenv, 2, 1), ("sops_a=1\nsops_a__map_b=2\n", .dotenv, 1, 1),
    ])
  func locatesSyntaxErrors(text: String, format: SOPSFormat, line: Int, column: Int) throws {
    let problem = try #require(throws: Diagnostic.self) { try SOPSText.parse(text, format) }
    #expect(problem.location?.line == line && problem.location?.column == column, "\(problem)")
    #expect(!"\(problem)".contains("hunter2"))
  }
}
