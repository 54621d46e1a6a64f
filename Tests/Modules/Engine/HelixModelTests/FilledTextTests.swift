import HelixModel
import Testing

@Suite("resolving secrets in templates")
struct FilledTextTests {
  private struct Store: SecretStore {
    struct LeakyError: Error { var value = "c4n4ry" }

    func value(of name: SecretName) throws -> SecretValue {
      switch name.rawValue {
      case "pw": return SecretValue("a/b c")
      case "bytes": return SecretValue([0xFF, 0x00])
      case "coded": return SecretValue("YSB\n2Yg==")
      case "flag": return SecretValue("false")
      case "careless": throw LeakyError()
      default: throw Diagnostic("no secret named \"\(name.rawValue)\"")
      }
    }
  }

  private func filled(_ text: TemplateText) throws -> String {
    String(decoding: try Store().fill(text).value.reveal(), as: UTF8.self)
  }

  @Test("applies single and nested encoding filters to secrets")
  func codings() throws {
    let name = SecretName("pw")
    #expect(try filled("x\(secret: name)y") == "xa/b cy")
    #expect(try filled("\(secret: name.coded(.encodedForURLs))") == "a/b%20c")
    #expect(
      try filled("\(secret: name.coded(.encodedForURLs).coded(.encodedInBase64))") == "YS9iJTIwYw=="
    )
    #expect(try filled("\(secret: SecretName("coded").coded(.decodedFromBase64))") == "a vb")
    #expect(try filled("\(secret: SecretName("bytes").coded(.encodedInBase64))") == "/wA=")
    #expect(try filled("\(secret: name.coded(.quotedForShell))") == "'a/b c'")
    #expect(try filled("\(secret: SecretName("flag").coded(.asBoolean))") == "False")
    let pair: TemplateText = "u:\(secret: name)"
    let coded = try #require(pair.coded(.encodedInBase64)?.coded(.quotedForJSON))
    #expect(try filled(coded) == "\"dTphL2IgYw==\"")
    #expect(coded.displayText == "‹‹u:‹secret pw›|b64encode›|to_json›")
    #expect(coded.secrets == [name])
    #expect(coded.plain == nil)
    #expect(TemplateText("ab").coded(.encodedInBase64)?.plain == "YWI=")
    #expect(TemplateText("a b").coded(.decodedFromBase64) == nil)
  }

  @Test("error messages never contain a secret's value")
  func errorsHideValues() {
    for text: TemplateText in [
      "\(secret: SecretName("nobody"))", "\(secret: SecretName("bytes").coded(.decodedFromBase64))",
      "\(secret: SecretName("bytes").coded(.quotedForJSON))",
      "\(secret: SecretName("pw").coded(.asBoolean))", "\(secret: SecretName("careless"))",
      TemplateText(parts: [.coded("\(secret: SecretName("bytes"))", .quotedForShell)]),
      "\(learned: LearnedName("later"))\(secret: SecretName("nobody"))",
    ] {
      #expect {
        _ = try Store().fill(text)
      } throws: { error in
        let message = "\(error)"
        return error is Diagnostic && !message.contains("c4n4ry") && !message.contains("a/b c")
      }
    }
  }

  @Test("filling a template reports the name of the first value that is not known yet")
  func missingLearnedValue() throws {
    let text: TemplateText = "\(learned: LearnedName("a"))\(learned: LearnedName("b"))"
    #expect(try Store().fill(text).firstMissingName == LearnedName("a"))
    let known = try Store().fill(text, learned: [LearnedName("a"): "1", LearnedName("b"): "2"])
    #expect(known.firstMissingName == nil)
    #expect(known.value == SecretValue("12"))
  }
}
