import HelixModel
import TestSupport
import Testing

@Suite("script files")
struct ScriptTests {
  @Test("substitutes inputs, arguments and libraries, and removes comments")
  func rendering() {
    let library = ScriptLibrary(Script("# Greets.\ngreet() { echo hello; }\n"))
    let chosen = ScriptLibrary(Script("b=${b?}"), ["b": 2])
    let source = """
      #!/bin/sh
      # The node.
      node=${node?}
      count=${count?}
      is_new=${is_new?}
      set -- "$@"

      . greet.sh
      . chosen.sh # from the caller
        # Only unindented lines are replaced.
        node=${node?}
      echo "${#node}" # stays
      """
    let script = renderScript(
      Script(source).including(["greet.sh": library]).including(["chosen.sh": chosen]),
      ["node": "a b", "count": 3, "is_new": false], arguments: ["x", ""])
    #expect(
      script == """
        #!/bin/sh
        node='a b'
        count=3
        is_new=false
        set -- x ''
        greet() { echo hello; }
        b=2
          node=${node?}
        echo "${#node}" # stays
        """)
  }

  @Test("a parsed script takes new inputs")
  func reuse() {
    let script = Script("a=${a?}\necho 1")
    #expect(renderScript(script, ["a": 1]) == "a=1\necho 1")
    #expect(renderScript(script, ["a": 2]) == "a=2\necho 1")
  }

  @Test(
    "a script receives any input text unchanged",
    arguments: [
      "", "it's", "$(false) `false` \\", "one\n\n# two\n. three.sh\n", "'\u{301}; false", "\r\n*",
    ])
  func quoting(text: String) throws {
    let source = "value=${value?}\nset -- \"$@\"\nprintf '%s|%s' \"$value\" \"$1\""
    let script = renderScript(Script(source), ["value": text], arguments: [text])
    #expect(try run("sh", ["-c", script]).output == "\(text)|\(text)")
  }
}
