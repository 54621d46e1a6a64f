import HelixModel
import TestSupport
import Testing

@Suite("script files")
struct ScriptTests {
  @Test("substitutes inputs, arguments and libraries, and removes comments")
  func rendering() {
    let library = ScriptLibrary("greet.sh", Array("# Greets.\ngreet() { echo hello; }\n".utf8))
    let source = """
      #!/bin/sh
      # The node.
      node=${node?}
      count=${count?}
      is_new=${is_new?}
      set -- "$@"

      . greet.sh
        # Only unindented lines are replaced.
        node=${node?}
      echo "${#node}" # stays
      """
    let script = renderScript(
      Array(source.utf8), ["node": "a b", "count": 3, "is_new": false], arguments: ["x", ""],
      using: [library])
    #expect(
      script == """
        #!/bin/sh
        node='a b'
        count=3
        is_new=false
        set -- x ''
        greet() { echo hello; }
          node=${node?}
        echo "${#node}" # stays
        """)
  }

  @Test("a cached script takes new inputs, and is not confused with a changed copy")
  func caching() {
    var source = Array("a=${a?}\necho 1".utf8)
    #expect(renderScript(source, ["a": 1]) == "a=1\necho 1")
    #expect(renderScript(source, ["a": 2]) == "a=2\necho 1")
    source[source.count - 1] = UInt8(ascii: "2")
    #expect(renderScript(source, ["a": 2]) == "a=2\necho 2")
  }

  @Test(
    "a script receives any input text unchanged",
    arguments: [
      "", "it's", "$(false) `false` \\", "one\n\n# two\n. three.sh\n", "'\u{301}; false", "\r\n*",
    ])
  func quoting(text: String) throws {
    let source = "value=${value?}\nset -- \"$@\"\nprintf '%s|%s' \"$value\" \"$1\""
    let script = renderScript(Array(source.utf8), ["value": text], arguments: [text])
    #expect(try run("sh", ["-c", script]).output == "\(text)|\(text)")
  }
}
