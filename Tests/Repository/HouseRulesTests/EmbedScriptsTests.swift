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
    #expect(output.contains(#".including(["data-dir.sh": ScriptLibrary.dataDir])"#), "\(output)")
    #expect(output.contains("package static let `etcdAPI` = ScriptLibrary("), "\(output)")
  }

  @Test("a library from the caller becomes a parameter")
  func parameter() throws {
    let output = try embed(". aws-cli.sh # from the caller\n").output
    #expect(output.contains("func `etcdAPI`(awsCLI: ScriptLibrary)"), "\(output)")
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
