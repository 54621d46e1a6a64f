import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite(
  "queries on a real sshd", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(2)))
struct LiveQueryTests {
  private func query(_ line: String, _ input: CommandInput = .nothing) -> Command {
    Command(line, input: input, become: .never, effect: .query, timeout: .seconds(30))
  }

  /// Returns the number of command sessions in the server's log.
  private func sessionCount(_ server: SSHServer) -> Int {
    server.log.components(separatedBy: "Starting session: command").count - 1
  }

  @Test("runs sequential queries in one remote shell and isolates them from each other")
  func queriesShareShell() async throws {
    let server = try SSHServer()
    let provider = SSHShellProvider(local: server.local)
    let shell = try await provider.shell(to: server.host())
    for number in 0..<20 {
      let output = try await shell.run(
        query("echo \(number)${x-}; x=1; cd /; echo e >&2; exit \(number)"))
      #expect(output == CommandOutput(status: number, output: "\(number)\n", errors: "e\n"))
    }
    #expect(sessionCount(server) == 1)
    await provider.closeAll()
  }

  @Test("runs concurrent queries and commands within MaxSessions", arguments: [10, 2, 1])
  func concurrentQueries(sessions: Int) async throws {
    let server = try SSHServer(config: ["MaxSessions \(sessions)"])
    let provider = SSHShellProvider(local: server.local)
    let shell = try await provider.shell(to: server.host())
    try await withThrowingTaskGroup(of: Void.self) { group in
      for number in 0..<12 {
        group.addTask {
          let command =
            number.isMultiple(of: 2)
            ? query("sleep 0.05; echo \(number)")
            : Command("sleep 0.05; echo \(number)", become: .never)
          let output = try await shell.run(command)
          #expect(output.output == "\(number)\n")
        }
      }
      try await group.waitForAll()
    }
    await provider.closeAll()
  }

  @Test(
    "a repeatable change uses a second connection while a step holds the only session",
    arguments: TransportChoice.both)
  func onlySessionIsBusy(transport: TransportChoice) async throws {
    let server = try SSHServer(config: ["MaxSessions 1"])
    let provider = SSHShellProvider(local: server.local)
    let shell = try await provider.shell(to: server.host(transport: transport))
    let (started, renewed) = (server.folder.path + "/started", server.folder.path + "/renewed")
    async let step = shell.run(
      Command("touch \(started); until [ -e \(renewed) ]; do sleep 0.05; done", become: .never))
    #expect(await eventually { FileManager.default.fileExists(atPath: started) })
    let renewal = try await shell.run(
      Command("touch \(renewed)", become: .never, effect: .repeatableChange, timeout: .seconds(4)))
    #expect(renewal.status == 0)
    #expect(try await step.status == 0)
    await provider.closeAll()
  }

  @Test("a query completes with large input, partly read input or output over the limit")
  func streams() async throws {
    let server = try SSHServer()
    let provider = SSHShellProvider(local: server.local)
    let shell = try await provider.shell(to: server.host())
    let text = String(repeating: "0123456789abcdef\n", count: 120_000)
    #expect(try await shell.run(query("cat", .text(text))).output == text)
    #expect(try await shell.run(query("head -c 3", .text(text))).output == "012")
    #expect(try await shell.run(query("wc -c", .text(text))).output == "2040000\n")
    let flood = try await shell.run(query("head -c 9000000 /dev/zero | tr '\\0' x"))
    #expect(flood.isTruncated && flood.output.utf8.count == SSHSession.outputLimit)
    #expect(sessionCount(server) == 1)
    await provider.closeAll()
  }

  @Test("kills a query that times out, and runs the next query")
  func timeout() async throws {
    let server = try SSHServer()
    let provider = SSHShellProvider(local: server.local)
    let shell = try await provider.shell(to: server.host())
    let sleeper = RemoteSleepCommand()
    var slow = query(sleeper.command)
    slow.timeout = .milliseconds(300)
    await #expect(throws: Diagnostic.self) { try await shell.run(slow) }
    #expect(try await shell.run(query("echo next")).output == "next\n")
    #expect(try await sleeper.waitUntilExited(shell))
    await provider.closeAll()
  }

  @Test("retries a query after its shell or connection is killed")
  func retriesKilledQuery() async throws {
    let server = try SSHServer()
    let events = EventLog()
    let provider = SSHShellProvider(local: server.local, report: events.add)
    let shell = try await provider.shell(to: server.host())
    let process = try await shell.run(query("echo $$")).output
    _ = try await shell.run(Command("kill -9 \(process)", become: .never))
    // Poll for a new PID. The killed shell's children may keep answering until the shell's exit is detected.
    var again = process
    _ = try await eventually {
      again = try await shell.run(query("echo $$")).output
      return again != process
    }
    #expect(again != process && Int(again.trimmingCharacters(in: .newlines)) != nil)
    let file = server.folder.file("once")
    // The query kills its own connection on the first attempt.
    let output = try await shell.run(
      query(
        """
        if [ -e \(file) ]; then echo second; else
          : >\(file); p=$$
          while [ "$(cat /proc/$p/comm)" != sshd ]; do p=$(cut -d' ' -f4 /proc/$p/stat); done
          kill -9 $p; sleep 5; echo first
        fi
        """))
    #expect(output.output == "second\n")
    #expect(events.logins == 2)
    await provider.closeAll()
  }

  @Test("sends the password to sudo without exposing it to the command")
  func password() async throws {
    let folder = try ScratchFolder()
    let server = try SSHServer(environment: ["PATH=\(folder.path):/usr/bin:/bin"])
    // Like sudo, the script prompts on stderr and reads the password from stdin.
    try folder.program(
      """
      #!/bin/sh
      [ "$1 $2" = '-S -p' ] || { echo 'sudo: a password is required' >&2; exit 1; }
      prompt=$3; shift 6
      for try in 1 2 3; do
        printf '%s' "$prompt" >&2
        IFS= read -r word || { echo 'sudo: no password was provided' >&2; exit 1; }
        [ "$word" = 'pass word' ] && exec "$@"
        echo 'Sorry, try again.' >&2
      done
      echo 'sudo: 3 incorrect password attempts' >&2; exit 1

      """, "sudo")
    func run(_ password: String?, _ line: String, _ effect: CommandEffect) async throws
      -> CommandOutput
    {
      let provider = SSHShellProvider(local: server.local)
      var host = try server.host()
      host.connection.becomeMethod.password = password.map { SecretValue($0) }
      let shell = try await provider.shell(to: host)
      let output = try await shell.run(
        Command(line, input: .text("in"), become: .user("someone"), effect: effect))
      await provider.closeAll()
      return output
    }
    for effect in [CommandEffect.query, .change] {
      let output = try await run("pass word", "cat; echo; exit 7", effect)
      #expect(output == CommandOutput(status: 7, output: "in\n"))
      let refused = await #expect(throws: Diagnostic.self) { try await run("wrong", "cat", effect) }
      #expect(refused?.summary.hasPrefix("sudo refused the password of") == true)
      let missing = await #expect(throws: Diagnostic.self) { try await run(nil, "cat", effect) }
      #expect(missing?.summary.hasPrefix("sudo requires a password for") == true)
    }
    #expect(!server.log.contains("pass word"))
  }
}
