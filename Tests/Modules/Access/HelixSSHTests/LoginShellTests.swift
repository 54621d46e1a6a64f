import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite("login shells", .tags(.live), .enabled(if: SSHServer.isAvailable, "sshd is not installed"))
struct LoginShellTests {
  private static let shells = ["bash", "dash", "fish", "tcsh"]

  /// Every ASCII character, and the sequences that shells treat specially inside quotes.
  private static let specialCharacters =
    String(decoding: Array<UInt8>(1...127), as: UTF8.self)
    + #"a\\b \' !! !$ $(id) ü€😀"# + "'\u{301}\\\n\r\n."

  @Test(
    "commands, queries and uploads pass through each login shell unchanged", arguments: shells,
    TransportChoice.both)
  func dataArrivesUnchanged(loginShell: String, transport: TransportChoice) async throws {
    let sudo = try FakeSudo(password: "secret")
    let server = try SSHServer(
      config: [#"ForceCommand exec \#(loginShell) -c "$SSH_ORIGINAL_COMMAND""#],
      environment: [sudo.path])
    let provider = SSHShellProvider(local: server.local)
    var host = try server.host(transport: transport)
    host.connection.becomeMethod.password = SecretValue("secret")
    let shell = try await provider.shell(to: host)
    for become in [Become.never, .user("other")] {
      for effect in [CommandEffect.change, .query] {
        let output = try await shell.run(
          Command(
            "printf %s \(shellQuoted(Self.specialCharacters)); cat; echo e >&2; exit 127",
            input: .text("in"),
            become: become, effect: effect))
        #expect(
          output == CommandOutput(status: 127, output: Self.specialCharacters + "in", errors: "e\n")
        )
      }
      let fixture = try UploadFixture(random: 100_000)
      try await shell.send(fixture.transfer(become: become))
      #expect(fixture.destinationContents == fixture.bytes)
    }
    // A command of almost 30 KiB must fit in one packet, even if `loginShellLine` encodes every character of its text.
    let long = String(repeating: "\\!\n", count: 10_150)
    let output = try await shell.run(Command("printf %s '\(long)'", become: .user("other")))
    #expect(output.output == long)
    await provider.closeAll()
  }

  @Test("a cancelled command is killed", arguments: ["fish", "tcsh"], TransportChoice.both)
  func killsCancelledCommand(loginShell: String, transport: TransportChoice) async throws {
    let server = try SSHServer(
      config: [#"ForceCommand exec \#(loginShell) -c "$SSH_ORIGINAL_COMMAND""#])
    let provider = SSHShellProvider(local: server.local)
    let shell = try await provider.shell(to: server.host(transport: transport))
    let (started, killed) = (server.folder.file("begun"), server.folder.file("killed"))
    let command = Command(
      "trap 'touch \(killed)' TERM; touch \(started); sleep 60 & wait", become: .never)
    let task = Task { try await shell.run(command) }
    #expect(await eventually { FileManager.default.fileExists(atPath: started) })
    task.cancel()
    #expect(await eventually { FileManager.default.fileExists(atPath: killed) })
    await provider.closeAll()
  }

  @Test(
    "distinguishes a command whose output was lost from a command that never started",
    arguments: [
      (#"exec sh -c "$SSH_ORIGINAL_COMMAND" >/dev/null"#, Become.never, "the command ran, but"),
      ("no-such-program", .user("other"), "the host did not run the command"),
    ])
  func failures(forced: String, become: Become, summary: String) async throws {
    let server = try SSHServer(config: ["ForceCommand \(forced)"])
    let provider = SSHShellProvider(local: server.local)
    let shell = try await provider.shell(to: server.host())
    let error = await #expect(throws: Diagnostic.self) {
      try await shell.run(Command("true", become: become))
    }
    #expect(error?.summary.hasPrefix(summary) == true)
    await provider.closeAll()
  }
}
