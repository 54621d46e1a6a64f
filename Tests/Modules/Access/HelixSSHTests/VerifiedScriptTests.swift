import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite("verifying the output of a script")
struct VerifiedScriptTests {
  private static let shells = ["dash", "bash", "busybox sh"]

  /// Runs the wrapped script, and returns the wrapper's exact output.
  private func output(of script: String, _ wrapper: VerifiedScript, in shell: String = "sh") throws
    -> [UInt8]
  {
    let text = String(decoding: wrapper.text(running: Array(script.utf8)), as: UTF8.self)
    let encoded = try run("sh", ["-c", "\(shell) -s | base64 -w0"], input: text).output
    return Array(try #require(Data(base64Encoded: encoded)))
  }

  private func verify(_ output: [UInt8], _ wrapper: VerifiedScript) throws -> CommandOutput {
    try wrapper.output(status: 0, output: output, errors: OutputCollector(announced: "", limit: 0))
  }

  @Test("exports neither the script nor its output if the login shell exports everything")
  func allExport() throws {
    let wrapper = VerifiedScript()
    let printed = try output(
      of: ": canary; env | grep -c 'c[a]nary'", wrapper, in: "env SHELLOPTS=allexport:errexit bash")
    #expect(try verify(printed, wrapper) == CommandOutput(status: 1, output: "0\n"))
  }

  @Test("keeps the status and the output", arguments: shells)
  func exactOutput(shell: String) throws {
    let wrapper = VerifiedScript()
    let cases: [(script: String, expected: CommandOutput)] = [
      ("", CommandOutput(status: 0)),
      ("printf 'é\\n\\n'; exit 7", CommandOutput(status: 7, output: "é\n\n")),
      ("set -e\nprintf a\nfalse\nprintf b", CommandOutput(status: 1, output: "a")),
      ("cat <<'END'\n) } '\nEND", CommandOutput(status: 0, output: ") } '\n")),
      (
        #"printf 'a\000b\001\201'"#,
        CommandOutput(status: 0, output: "a\u{FFFD}b\u{1}\u{FFFD}")
      ),
    ]
    for (script, expected) in cases {
      #expect(try verify(output(of: script, wrapper, in: shell), wrapper) == expected)
    }
  }

  @Test("stops endless output, and reports it as truncated")
  func endlessOutput() throws {
    let wrapper = VerifiedScript()
    let result = try verify(output(of: "yes", wrapper), wrapper)
    #expect(result.isTruncated && result.status != 0)
    #expect(result.output.utf8.count == VerifiedScript.limit)
  }

  @Test(
    "other output at any position is detected or ignored",
    arguments: ["sh", "(echo 'sha256sum() { return 127; }'; cat) | sh"])
  func insertedOutput(shell: String) throws {
    let wrapper = VerifiedScript()
    let clean = try output(of: "echo '[Unit]'", wrapper, in: shell)
    let results = (0...clean.count).map { position in
      var noisy = clean
      noisy.insert(contentsOf: "tick 26\n".utf8, at: position)
      return try? verify(noisy, wrapper)
    }
    let expected = CommandOutput(status: 0, output: "[Unit]\n")
    #expect(Set(results) == [nil, expected])
    #expect(results.first == expected && results.last == expected)
  }

  @Test("detects a changed byte")
  func changedByte() throws {
    let wrapper = VerifiedScript()
    let changed = try output(of: "echo '['", wrapper).map { $0 == UInt8(ascii: "[") ? 0x20 : $0 }
    #expect(throws: SSHError.damagedOutput) { try verify(changed, wrapper) }
  }
}

@Suite(
  "scripts behind a login shell that disturbs them", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(2)))
struct DisturbedScriptTests {
  /// A login script that adds a line to the output after each line `trigger`.
  private static let noisy = #"sh -c "$SSH_ORIGINAL_COMMAND" | sed -u '/^trigger$/ a tick'"#

  private func answer(to script: String, login: String, _ transport: TransportChoice) async throws
    -> Result<CommandOutput, any Error>
  {
    let server = try SSHServer(config: ["ForceCommand \(login)"])
    let provider = SSHShellProvider(local: server.local)
    let shell = try await provider.shell(to: server.host(transport: transport))
    let command = Command(
      "sh -s", input: .text("cd \(server.folder.path)\n\(script)"), become: .never, effect: .query)
    let result = await Task { try await shell.run(command) }.result
    await provider.closeAll()
    return result
  }

  @Test("reads a damaged answer again", arguments: TransportChoice.both)
  func damagedOnce(transport: TransportChoice) async throws {
    let script = "echo a; [ -e seen ] || { touch seen; echo trigger; }; echo b"
    let output = try await answer(to: script, login: Self.noisy, transport).get()
    #expect(output == CommandOutput(status: 0, output: "a\nb\n"))
  }

  @Test("names the cause if every answer is damaged", arguments: TransportChoice.both)
  func alwaysDamaged(transport: TransportChoice) async throws {
    let result = try await answer(to: "echo a; echo trigger; echo b", login: Self.noisy, transport)
    let error = #expect(throws: Diagnostic.self) { try result.get() }
    #expect(error?.summary == "the output from the host is unreliable")
    #expect(error?.reason?.contains("background job") == true)
  }

  @Test("a start-up file that reads input costs no line of the script, or causes an error")
  func inputConsumed() async throws {
    let command = #"sh -c "$SSH_ORIGINAL_COMMAND""#
    let whole = try await answer(to: "ls config", login: "read -r line; \(command)", .ssh).get()
    #expect(whole.output == "config\n")
    let lost = try await answer(to: "true", login: "cat >/dev/null; \(command)", .ssh)
    let error = #expect(throws: Diagnostic.self) { try lost.get() }
    #expect(error?.reason?.contains("reads standard input") == true)
  }
}
