import Foundation
import TestSupport
import Testing

/// The compiler checks the generated references of every script; these tests check that they are generated.
@Suite("the embedding of scripts")
struct EmbedScriptsTests {
  private func embed(_ text: String, as name: String = "etcd-api.sh") throws -> ProcessResult {
    let scratch = try ScratchFolder()
    return try run(
      "awk", ["-f", "Plugins/EmbedScripts/embed.awk", scratch.write(text, to: name)],
      in: repository)
  }

  @Test("an include becomes a reference to the library")
  func include() throws {
    let output = try embed(". data-dir.sh\n. /etc/os-release\n").output
    #expect(output.contains("Script(ScriptLibrary.dataDir), "), "\(output)")
    #expect(output.contains("package static let `etcdAPI` = ScriptLibrary("), "\(output)")
  }

  @Test("each input, the arguments and a library from the caller become parameters")
  func parameters() throws {
    let file = "helix_api_url=${helix_api_url?}\nset -- \"$@\"\n. aws-cli.sh # from the caller\n"
    let expected =
      "func `etcdAPI`(apiURL line1: any ScriptInput, arguments line2: [String] = [],"
      + " awsCLI line3: ScriptLibrary)"
    #expect(try embed(file).output.contains(expected))
  }

  @Test("an awk program becomes a reference")
  func program() throws {
    let output = try embed("a=$(cat crash-loop.awk)\n").output
    #expect(output.contains(#"Script(variable: "a", renderScript(.crashLoopAwk))"#), "\(output)")
  }

  @Test("removes comments and empty lines, and keeps any other line as it is")
  func text() throws {
    let kept = "  node=${node?}\necho \"${#node}\" # stays\n"
    let output = try embed("# The node.\n\n  #\n\(kept)").output
    #expect(output.contains("[Script(####\"\"\"\n\(kept)\"\"\"####)]"), "\(output)")
  }

  @Test(
    "a file that needs values from its caller is not declared as a complete library",
    arguments: ["a=${a?}\n", "set -- \"$@\"\n", ". kubectl.sh # from the caller\n"])
  func incompleteLibrary(text: String) throws {
    let output = try embed(text).output
    #expect(output.contains("`etcdAPI`") && !output.contains("extension ScriptLibrary"))
  }

  @Test(
    "rejects an include that would be sent to the host as it is",
    arguments: ["  . data-dir.sh", ". data-dir.sh || exit", ". data-dir.sh # passed"])
  func misplacedInclude(line: String) throws {
    let result = try embed("true\n\(line)\n")
    #expect(result.status == 1)
    #expect(result.errors.contains("etcd-api.sh:2: error: an include must be"), "\(result.errors)")
  }
}
