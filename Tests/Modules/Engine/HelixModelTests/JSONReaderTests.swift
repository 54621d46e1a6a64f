import HelixModel
import Testing

@Suite("JSON from an API")
struct JSONReaderTests {
  @Test(
    "parsing and serializing JSON returns the original text",
    arguments: [
      "null", "true", "false", "0", "-12", "1.5", #""""#, #""a\"b\\c\nd\te\u0001""#, "[]", "{}",
      #""ä €""#,
    ])
  func roundTrip(text: String) throws {
    #expect(JSONText.write(try JSONReader.read(text)) == text)
  }

  @Test("keys keep their order, and escapes are decoded")
  func keyOrderAndEscapes() throws {
    let node = try JSONReader.read(
      #" {"b":1,"a":[ "\/\b\f\r\u00e9\ud83d\ude00" , 1e3, 12345678901234567890 ]} "#)
    #expect(node.mapping?.keys == ["b", "a"])
    let list = try #require(node.mapping?["a"]?.list)
    #expect(list[0].text == "/\u{8}\u{C}\r\u{E9}\u{1F600}")
    #expect(list[1].value == .number(1000))
    #expect(list[2].value == .number(1.2345678901234568e19))
  }

  @Test("replaces an unpaired surrogate with U+FFFD")
  func loneSurrogates() throws {
    #expect(try JSONReader.read(#""\ud83dx""#).text == "\u{FFFD}x")
    #expect(try JSONReader.read(#""\ude00""#).text == "\u{FFFD}")
    #expect(try JSONReader.read(#""\ud83d\u0041""#).text == "\u{FFFD}A")
  }

  @Test(
    "invalid JSON is rejected",
    arguments: [
      "", " ", "{", "[1", "[1,]", "{\"a\"}", "{\"a\":}", "{a:1}", "\"a", "\"\\x\"", "\"\\u12\"",
      "\"\n\"", "1.", "-", "tru", "1 2", "{} x", "'a'", "[1 2]", "{\"a\":1 \"b\":2}",
    ])
  func rejectsInvalidJSON(text: String) {
    #expect(throws: Diagnostic.self) { try JSONReader.read(text) }
  }

  @Test("JSON that is nested too deeply is an error, not a crash")
  func excessiveNesting() {
    let text = String(repeating: "[", count: 100_000)
    #expect(throws: Diagnostic.self) { try JSONReader.read(text) }
  }
}
