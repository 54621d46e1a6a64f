import HelixModel
import TestSupport
import Testing

@Suite("scripts and their libraries")
struct ScriptTests {
  @Test("has each library once, at its first use")
  func linking() {
    let base = ScriptLibrary("base() { :; }")
    let user = ScriptLibrary("\(base)\nuser() { base; }")
    #expect(
      renderScript("set -e\n\(user)\n\(base)\nuser \(3)")
        == "set -e\nbase() { :; }\nuser() { base; }\n\nuser 3")
  }

  @Test("a later include does not undo a library that replaces a function")
  func replacement() throws {
    let plain = ScriptLibrary("show() { echo plain; }")
    let quiet = ScriptLibrary("\(plain)\nshow() { echo quiet; }")
    #expect(try run("sh", ["-c", renderScript("\(quiet)\n\(plain)\nshow")]).output == "quiet\n")
  }

  @Test("repeats a script that is not a library")
  func repetition() {
    let step: Script = "echo 1"
    #expect(renderScript("\(step); \(step)") == "echo 1; echo 1")
  }

  @Test(
    "a script receives any input text unchanged",
    arguments: [
      "", "it's", "$(false) `false` \\", "one\n\n# two\n. three.sh\n", "'\u{301}; false", "\r\n*",
    ])
  func quoting(text: String) throws {
    let script = renderScript(
      Script(lines: [
        Script(variable: "value", text), Script(arguments: [text]),
        #"printf '%s|%s' "$value" "$1""#,
      ]))
    #expect(try run("sh", ["-c", script]).output == "\(text)|\(text)")
  }
}
