import HelixModel
import Testing

@testable import HelixSOPS

@Suite("selection of values to encrypt")
struct SelectionTests {
  private func selects(
    _ rule: SelectionRule, _ keys: [String], comments: [String] = []
  ) throws -> Bool {
    try ValueSelection(rule).selects(keys: keys, comments: comments.map { Array($0.utf8) })
  }

  @Test(
    "the default selection rule encrypts every value except those under keys ending in _unencrypted"
  )
  func appliesDefaultRule() throws {
    #expect(try selects(.standard, ["a"]))
    #expect(try selects(.standard, []))
    #expect(try !selects(.standard, ["a_unencrypted"]))
    #expect(try !selects(.standard, ["a_unencrypted", "b", "c"]))
    #expect(try selects(.standard, ["_unencrypted_"]))
  }

  @Test("a selection rule that matches a key applies to every value under that key")
  func matchAppliesToSubtree() throws {
    let rule = SelectionRule.encryptedRegex("^(data|stringData)$")
    #expect(try selects(rule, ["data", "password"]))
    #expect(try !selects(rule, ["metadata", "name"]))
    #expect(try !selects(rule, []))
    let open = SelectionRule.unencryptedRegex("^(apiVersion|metadata|kind|type)$")
    #expect(try !selects(open, ["metadata", "labels", "a"]))
    #expect(try selects(open, ["data"]))
    #expect(try selects(.encryptedSuffix("_secret"), ["a_secret", "b"]))
    #expect(try !selects(.encryptedSuffix("_secret"), ["secret"]))
  }

  @Test("rejects a regex with lookahead and explains how SOPS would treat it")
  func explainsInvalidPattern() throws {
    let rule = SelectionRule.encryptedRegex("^(?!metadata)")
    do {
      _ = try ValueSelection(rule)
      Issue.record("the invalid pattern was accepted")
    } catch {
      let place = SourceLocation(file: ".sops.yaml", line: 3, column: 22)
      let diagnostic = error.diagnostic(
        in: "encrypted_regex", effect: rule.invalidPatternEffect, at: place)
      #expect(diagnostic.summary.hasSuffix("(?!"))
      #expect(diagnostic.reason?.contains("leave every value in plain text") == true)
    }
  }

  @Test("suffix rules compare key names byte by byte")
  func comparesSuffixBytes() throws {
    #expect(try !selects(.encryptedSuffix("\u{E9}"), ["cafe\u{301}"]))
    #expect(try selects(.encryptedSuffix("\u{301}"), ["cafe\u{301}"]))
  }

  @Test("a comment regex rule matches the comments above a value, not the value's key")
  func matchesComments() throws {
    #expect(try selects(.encryptedCommentRegex("sops:enc"), ["a"], comments: [" x", " sops:enc"]))
    #expect(try !selects(.encryptedCommentRegex("sops:enc"), ["sops:enc"], comments: [" x"]))
    #expect(try !selects(.unencryptedCommentRegex("plain"), ["a"], comments: [" plain"]))
    #expect(try selects(.unencryptedCommentRegex("plain"), ["plain"]))
  }

  @Test("a comment that matches a comment regex rule stays unencrypted")
  func markerCommentsStayUnencrypted() throws {
    let place = SourceLocation(file: "a.yaml", line: 1, column: 1)
    let item = SOPSItem(
      document: 0, candidateParents: [nil], comment: Array(" mark".utf8), activeCommentIndex: -1,
      location: place)
    #expect(try !ValueSelection(.unencryptedCommentRegex("mark")).selects(item))
    #expect(try !ValueSelection(.encryptedCommentRegex("mark")).selects(item))
    #expect(try ValueSelection(.encryptedRegex("^$")).selects(item) == false)
    #expect(try ValueSelection(.unencryptedCommentRegex("other")).selects(item))
    #expect(try ValueSelection(.standard).selects(item))
  }
}
