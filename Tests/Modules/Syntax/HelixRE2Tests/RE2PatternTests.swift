import Testing

@testable import HelixRE2

@Suite("RE2 patterns")
struct RE2PatternTests {
  @Test("a pattern matches anywhere in the input by default, and only at the start when anchored")
  func anchors() throws {
    #expect(try RE2Pattern("b+").matches("abbc"))
    #expect(try !RE2Pattern("b+", isAnchored: true).matches("abbc"))
    #expect(try RE2Pattern("(?i)^(data|stringData)$").matches("stringdata"))
    #expect(try !RE2Pattern("^(data|stringData)$").matches("data\n"))
    #expect(try RE2Pattern("").matches(""))
    #expect(try RE2Pattern("a\0b").matches("xa\0b"), "NUL is not a terminator")
  }

  @Test("matches input that is not valid UTF-8")
  func invalidUTF8() throws {
    #expect(try RE2Pattern("^a.b$").matches([0x61, 0xFF, 0x62]))
  }

  @Test(
    "supports both of Go's named group syntaxes",
    arguments: ["(?<kind>data|text)", "(?P<kind>data|text)"])
  func namedGroups(group: String) throws {
    #expect(try RE2Pattern("^\(group)$").matches("data"))
    #expect(try !RE2Pattern("^\(group)$").matches("metadata"))
  }

  @Test(
    "a syntax error quotes the invalid part of the pattern",
    arguments: [("^(?!metadata)", "(?!"), ("a(?<=b)", "(?<"), ("a**", "**")])
  func syntaxError(pattern: String, part: String) {
    #expect { _ = try RE2Pattern(pattern) } throws: { error in
      (error as? RE2Problem)?.summary.hasSuffix(": " + part) == true
    }
  }
}
