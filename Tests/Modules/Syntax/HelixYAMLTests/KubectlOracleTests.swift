import HelixModel
import HelixYAML
import TestSupport
import Testing

@Suite("Comparison with kubectl's manifest parsing")
struct KubectlOracleTests {
  private static let manifestHeader =
    "apiVersion: example.org/v1\nkind: Test\nmetadata: { name: a }\nspec:\n"
  private static let scalarFragments = """
    0 0 1 1 7 8 9 00 22 30 59 1000 65536 : : . . _ - + e E e- e+ 0x 0X 0o 0O 0b 0B f A x
    y Y n N yes Yes yEs NO on Off true TRUE False Null ~ inf .Inf .nan = 2024-01-01 T10:00:00Z
    """.split(whereSeparator: \.isWhitespace).map { String($0) }

  private func kubectlParsedSpec(of text: String) throws -> [YAMLNode] {
    let json = try run(
      "kubectl", ["label", "--kubeconfig=/dev/null", "--local", "-f", "-", "a=b", "-o", "json"],
      input: text)
    try #require(json.status == 0, "\(json.errors)")
    return try #require(try JSONReader.read(json.output).mapping?["spec"]?.list)
  }

  /// Checks that kubectl reads the same values from the original manifest and from helix-infra's JSON.
  private func expectMatchesKubectl(_ text: String, _ items: [String]) throws {
    let document = try #require(try YAMLReader.readManifests(text, file: "a").documents.first)
    let (ours, theirs) = (
      try kubectlParsedSpec(of: JSONText.write(document)), try kubectlParsedSpec(of: text)
    )
    try #require(ours.count == items.count && theirs.count == items.count)
    for (index, item) in items.enumerated() {
      #expect(JSONText.write(ours[index]) == JSONText.write(theirs[index]), "\(item)")
    }
  }

  private func expectMatchesKubectl(_ items: [String]) throws {
    try expectMatchesKubectl(
      Self.manifestHeader + items.map { "- \($0)" }.joined(separator: "\n"), items)
  }

  @Test("parses random scalars like kubectl, as values and as keys", arguments: 0..<tries(6))
  func randomScalars(seed: Int) throws {
    var random = SeededGenerator(seed: UInt64(seed))
    let scalars = (0..<3000).map { _ in
      let pieces =
        Bool.random(using: &random) ? Self.scalarFragments[...] : Self.scalarFragments.prefix(24)
      return (0..<Int.random(in: 1...4, using: &random))
        .map { _ in pieces.randomElement(using: &random) ?? "" }.joined()
    }.uniqued().filter { $0 != "-" && !$0.hasSuffix(":") }
    // Exclude the values and keys that kubectl rejects.
    let values = scalars.filter { ![".inf", "+.inf", "-.inf", ".nan"].contains($0.lowercased()) }
    let keys = scalars.filter { !["~", "Null"].contains($0) && $0.count < 18 }
    try expectMatchesKubectl(values + keys.map { "\($0): a" })
  }

  @Test("parses numeric limits, tags, merges and a final block scalar like kubectl")
  func examples() throws {
    try expectMatchesKubectl([
      "22:30", "52:54:00:12:34:56", "1e3", "1e999", "1e-999", "0b-1", ".5_5", "0644", "089", "1.0",
      "9223372036854775807", "-9223372036854775808", "18446744073709551615", "1234567.5: a",
      "123456789012345678901234567890", "1e6: a", "1e-5: a", "1e300: a", "{ y: 1, on: 2 }",
      "!!binary aGk=", "!!binary /+KC", "!!binary |\n  aG\n  k=", "!!binary aGk=: a", "!!str 1: a",
      "!!int '0o17'", "!!float 1", "!!bool y", "!!null ''", "!!timestamp 2024-01-01", "! 12",
      "!custom 12", "!!set { a }", "!unsafe '{{ a }}'", "!vault a", "__ansible_unsafe: a",
      "{ a: 1, <<: { a: 2, b: 2 }, b: 3 }", "<<: [{ a: 1 }, { a: 2 }]", "'<<': 1", "&a n", "*a : 1",
      #""a\Nb\Lc\x7f""#, "|\n  last",
    ])
  }

  @Test("preserves characters in JSON manifests that YAML would fold or reject")
  func json() throws {
    let items = ["\"a\u{85}b\"", "\"a \u{2028} b\"", "\"\u{7F}\"", #""\ud83d\ude00""#, "1e3"]
    let head = #"{"apiVersion":"example.org/v1","kind":"Test","metadata":{"name":"a"},"spec":"#
    try expectMatchesKubectl("\(head)[\(items.joined(separator: ","))]}", items)
  }
}
