import HelixModel
import HelixPlan
import TestSupport
import Testing

@Suite("raw text from a host")
struct RawTextTests {
  /// Reports the bytes that it receives.
  private struct Echo: RawTextRedaction {
    func lines(of raw: RawText, fingerprint: ([UInt8]) -> String) -> [String]? {
      raw.form == "known" ? [fingerprint(raw.content.reveal()), "\(raw)"] : nil
    }
  }

  private func output(form: String, in shell: String = "sh") throws -> String {
    let script = renderScript(
      """
      \(ScriptLibrary.rawText)
      printf 'a\\nb: '; printf 'canary\\n\\377 *' | helix_raw \(form) 'a canary'; echo c
      """)
    return try run("sh", ["-c", "\(shell) -s"], input: script).output
  }

  private func redacted(_ output: String, by rules: (any RawTextRedaction)? = Echo()) -> String {
    RawText.redacting(output, by: rules) { hexadecimal($0) }
  }

  @Test("reaches the rules exactly, and never prints", arguments: ["dash", "bash", "busybox sh"])
  func exact(shell: String) throws {
    let text = redacted(try output(form: "known", in: shell))
    #expect(text.hasPrefix("a\nb: 63616e6172790aff202a\n") && text.hasSuffix("\nc\n"), "\(text)")
    #expect(!text.contains("canary"))
  }

  @Test("is hidden without rules for its form")
  func unknown() throws {
    #expect(redacted(try output(form: "other")) == "a\nb: ‹redacted›\nc\n")
    #expect(redacted(try output(form: "known"), by: nil) == "a\nb: ‹redacted›\nc\n")
  }

  @Test("is hidden if the output ends inside it")
  func truncated() throws {
    let whole = try output(form: "known")
    for length in whole.count - 35..<whole.count - 3 {
      #expect(redacted(String(whole.prefix(length))) == "a\nb: ‹redacted›\n")
    }
  }
}
