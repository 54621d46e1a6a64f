import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite(
  "commands over a persistent SSH connection", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(3)))
struct PersistentCommandTests {
  let server: SSHServer
  let runs: PersistentRuns

  init() throws {
    server = try SSHServer(config: ["MaxStartups 200"])
    runs = try PersistentRuns()
  }

  private func closeRunAndConnections(_ run: SSHShellProvider) async throws {
    await run.closeAll()
    try await runs.connections().closeAll()
  }

  @Test("ending a run kills only that run's commands", arguments: [false, true])
  func killsOnlyOwnCommands(hasInput: Bool) async throws {
    let (ending, staying) = (runs.start(server), runs.start(server))
    let host = try server.host()
    let (first, second) = (try await ending.shell(to: host), try await staying.shell(to: host))
    let (killed, spared) = (RemoteSleepCommand(), RemoteSleepCommand())
    // The script ignores SIGTERM.
    let script = "trap '' TERM; \(killed.command); true"
    let command = Command(
      hasInput ? "sh -s" : script, input: hasInput ? .text(script) : .nothing, become: .never)
    let running = Task { try await first.run(command) }
    let other = Task { try await second.run(Command(spared.command, become: .never)) }
    #expect(try await killed.waitUntilRunning(second))
    #expect(try await spared.waitUntilRunning(second))
    await ending.closeAll()
    _ = await running.result
    #expect(try await killed.waitUntilExited(second))
    #expect(try await spared.waitUntilRunning(second))
    other.cancel()
    #expect(try await spared.waitUntilExited(second))
    #expect(runs.events.logins == 1)
    try await closeRunAndConnections(staying)
  }

  @Test("leaves a background process running after its command completes")
  func backgroundProcess() async throws {
    let run = runs.start(server)
    let mark = server.folder.file("survived")
    let command = Command("(sleep 2; touch \(mark)) >/dev/null 2>&1 &", become: .never)
    #expect(try await run.shell(to: server.host()).run(command).status == 0)
    try await closeRunAndConnections(run)
    #expect(await eventually { FileManager.default.fileExists(atPath: mark) })
  }

  @Test("passes input, output, exit statuses and uploads through a persistent connection unchanged")
  func streams() async throws {
    let run = runs.start(server)
    let shell = try await run.shell(to: server.host())
    let text = String(repeating: "0123456789abcde\n", count: 200_000)
    let file = try server.folder.write(text, to: "input")
    for input in [CommandInput.text(text), .secret(SecretValue(text)), .file(path: file)] {
      let isEchoed =
        try await shell.run(Command("cat", input: input, become: .never)).output == text
      #expect(isEchoed)
      #expect(try await shell.run(Command("exit 7", input: input, become: .never)).status == 7)
    }
    let result = try await shell.run(Command("cat; echo no >&2; exit 255", become: .never))
    #expect((result.status, result.output, result.errors) == (255, "", "no\n"))
    let fixture = try UploadFixture(Data(text.utf8))
    try await shell.send(fixture.transfer())
    #expect(fixture.destinationContents == Data(text.utf8))
    try await closeRunAndConnections(run)
  }

  @Test("sends the sudo password before the command's input", arguments: ["hunter2", "wrong"])
  func sudoPassword(password: String) async throws {
    try server.folder.program(
      """
      #!/bin/sh
      printf %s "$3" >&2
      read -r word
      [ "$word" = hunter2 ] || { echo 'Sorry, try again.' >&2; printf %s "$3" >&2; read -r x; refused=yes; }
      [ -z "$refused" ] || { echo 'sudo: 1 incorrect password attempt' >&2; exit 1; }
      shift 6
      exec "$@"
      """, "sudo")
    let sudoServer = try SSHServer(environment: ["PATH=\(server.folder.path):/usr/bin:/bin"])
    var host = try sudoServer.host()
    host.connection.becomeMethod.password = SecretValue(password)
    let run = runs.start(sudoServer)
    let shell = try await run.shell(to: host)
    for input in ["in\n", ""] {
      let command = Command("cat", input: .text(input), become: .user("other"))
      do {
        #expect(try await shell.run(command).output == input && password == "hunter2")
      } catch let error as Diagnostic {
        #expect(error.summary.hasPrefix("sudo refused the password") && password == "wrong")
      }
    }
    try await closeRunAndConnections(run)
  }

  @Test("a command waits while another run uses all sessions of the shared connection")
  func sharedSessions() async throws {
    let server = try SSHServer(config: ["MaxSessions 1"])
    let host = try server.host()
    let mark = server.folder.file("begun")
    let run = runs.start(server)
    let shell = try await run.shell(to: host)
    async let slow = shell.run(Command("touch \(mark); sleep 2", become: .never))
    #expect(await eventually { FileManager.default.fileExists(atPath: mark) })
    #expect(try await runs.complete(runs.start(server), on: host) == 0)
    #expect(try await slow.status == 0)
    try await closeRunAndConnections(run)
  }
}
