import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixRun

@Suite("secret redaction")
struct RedactionTests {
  private static let canary = "c4n4ry/7f3a+9b=!"

  @Test("a cached redactor follows a value that changes or appears during the run")
  func cache() async {
    let cache = RedactorCache()
    for (values, expected) in [
      (["first"], "‹secret a› second"), (["second"], "first ‹secret a›"),
      (["second", "first"], "‹secret a› ‹secret a›"),
    ] {
      let redactor = await cache.redactor(for: values.map { ("a", SecretValue($0)) })
      #expect(redactor.redacted("first second") == expected)
    }
  }

  @Test(
    "never leaks a secret, even if a host prints it",
    .needsRootOrUserNamespace
  )
  func canary() async throws {
    let scratch = try ScratchFolder()
    let spy = SpyShell()
    let run = TestRun(shells: [spy], secrets: FixedSecrets(values: ["token": Self.canary]))
    let record = try RunRecord(in: scratch.file("state"), clock: ManualClock())
    let file = FileWrite(path: scratch.file("f"), content: "\(secret: SecretName("token"))")
    let summary = try await run.apply(
      [
        step(
          "tell",
          instructions: [
            .write(file),
            .run(script: "cat \(scratch.file("f")) >&2; base64 <\(scratch.file("f")); exit 3"),
          ]),
        step(
          "learn", follows: ["tell"],
          instructions: [
            .learn(LearnedName("join token"), script: "cat \(scratch.file("f"))"),
            .run(script: "cat \(scratch.file("f")); exit 4"),
          ]),
        step(
          "two", follows: ["learn"],
          instructions: [
            .learn(LearnedName("no"), script: "echo; cat \(scratch.file("f")); exit 5")
          ]),
      ], sink: record)
    #expect(try scratch.textIfPresent(of: "f") == Self.canary)
    #expect(summary.counts == ["failed": 3])
    #expect(
      failure(summary, "tell")?.evidence?.lastLines
        == ["‹secret token›", "‹secret token›"])
    let seen =
      ["\(summary)", "\(run.log.events)", try scratchText(record.path)]
      + spy.commands.map(\.line)
    for text in seen {
      #expect(!text.contains(Self.canary))
      #expect(!text.contains("YzRuNHJ5"))
    }
  }

  private func scratchText(_ path: String) throws -> String {
    String(decoding: try contents(of: path) ?? [], as: UTF8.self)
  }

  @Test("redacts each line of a secret, and the secret's common encodings")
  func commonEncodings() {
    let redactor = Redactor(values: [("key", SecretValue("first line\nsecond+line\n"))])
    #expect(redactor.redacted("x second+line y") == "x ‹secret key› y")
    #expect(redactor.redacted("q=second%2Bline") == "q=‹secret key›")
    #expect(redactor.redacted("c2Vjb25kK2xpbmU=") == "‹secret key›")
    #expect(redactor.redacted("nothing") == "nothing")
  }

  @Test("redacts a secret embedded in base64, a URL, JSON or a shell argument")
  func embeddedSecret() {
    let value = "pä$$ w/rd+'x\"\ny"
    let redactor = Redactor(values: [("key", SecretValue(value))])
    for before in ["", "u", "us", "use"] {
      for after in ["", "1", "12", "123"] {
        let bytes = Array((before + value + after).utf8)
        let coded = Base64.encode(bytes)
        let clean = redactor.redacted("basic \(coded) end")
        #expect(
          clean.hasPrefix("basic ") && clean.hasSuffix(" end") && clean.contains("‹secret key›"))
        #expect(clean.count <= "basic ‹secret key› end".count + 12, "\(clean)")
        let urlSafe = coded.replacing("+", with: "-").replacing("/", with: "_")
        #expect(redactor.redacted(urlSafe).contains("‹secret key›"))
      }
    }
    for coded in [
      "p%C3%A4%24%24%20w%2Frd%2B%27x%22", "p%c3%a4%24%24%20w/rd%2b%27x%22",
      "p%C3%A4%24%24+w%2Frd%2B%27x%22",
      #"p\u00e4$$ w/rd+'x\""#, #"pä$$ w/rd+'"'"'x""#,
    ] {
      #expect(redactor.redacted("a \(coded) b") == "a ‹secret key› b", "\(coded)")
    }
  }

  @Test("base64 with line breaks is redacted")
  func wrappedBase64() {
    let value = String(repeating: "0123456789abcdef", count: 12)
    let redactor = Redactor(values: [("key", SecretValue(value))])
    let coded = Base64.encode(Array(value.utf8))
    for width in [64, 76] {
      let lines = stride(from: 0, to: coded.count, by: width).map {
        String(coded.dropFirst($0).prefix(width))
      }
      for line in lines { #expect(redactor.redacted(line) == "‹secret key›") }
    }
  }

  @Test("redacts the whole encoded value if it contains a secret", .needsRootOrUserNamespace)
  func encodedTextWithSecret() async throws {
    let scratch = try ScratchFolder()
    let run = TestRun(shells: [SpyShell()], secrets: FixedSecrets(values: ["token": "ab"]))
    let pair: TemplateText = "someone:\(secret: SecretName("token"))"
    let file = FileWrite(
      path: scratch.file("f"), content: TemplateText(parts: [.coded(pair, .encodedInBase64)]))
    let summary = try await run.apply([
      step("tell", instructions: [.write(file), .run(script: "cat \(scratch.file("f")); exit 3")])
    ])
    #expect(try scratch.textIfPresent(of: "f") == "c29tZW9uZTphYg==")
    #expect(
      failure(summary, "tell")?.evidence?.lastLines
        == ["‹secret someone:‹secret token›|b64encode›"])
  }

  @Test("fully redacts a secret that contains another secret")
  func nestedSecrets() {
    let redactor = Redactor(
      values: [("short", SecretValue("abcdef")), ("long", SecretValue("abcdefghi"))])
    #expect(redactor.redacted("abcdefghi abcdef") == "‹secret long› ‹secret short›")
  }
}
