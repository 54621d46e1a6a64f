import TestSupport
import Testing

@Suite("secrets set with empty input")
struct EmptySecretTests {
  @Test("erases an existing value only with --json")
  func keepsValue() throws {
    let fixture = try SecretsFixture()
    _ = try fixture.prepare()
    let file = "secrets/a.yaml"
    try fixture.writeEncrypted("token: value\nother: value\n", at: file)
    let before = try fixture.text(file)
    #expect(try fixture.secrets("set", file, #"["token"]"#, input: "\n").status == 64)
    #expect(try fixture.text(file) == before)
    #expect(try fixture.secrets("set", file, #"["new"]"#).status == 0)
    #expect(try fixture.secrets("set", "--json", file, #"["token"]"#, input: "\"\"").status == 0)
    #expect(try fixture.secrets("set", file, #"["token"]"#).status == 0)
  }
}
