import Foundation
import HelixModel
import Synchronization
import TestSupport
import Testing

@testable import HelixSSH

@Suite(
  "commands on a real sshd with both transports", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(2)))
struct LiveCommandTests {
  let server: SSHServer
  let provider: SSHShellProvider
  let events = EventLog()

  init() throws {
    server = try SSHServer(config: ["MaxStartups 200"])
    provider = SSHShellProvider(local: server.local, report: events.add)
  }

  @Test("returns a command's exit status, stdout and stderr", arguments: TransportChoice.both)
  func statusAndStreams(through transport: TransportChoice) async throws {
    let shell = try await provider.shell(to: server.host(transport: transport))
    let output = try await shell.run(Command("echo out; echo err >&2; exit 3", become: .never))
    #expect(output == CommandOutput(status: 3, output: "out\n", errors: "err\n"))
    #expect(events.all == [.connected("h1", address: "127.0.0.1"), .requested("h1")])
    await provider.closeAll()
  }

  @Test(
    "returns 128 plus the signal number for a killed command", arguments: TransportChoice.both
  )
  func signal(through transport: TransportChoice) async throws {
    let shell = try await provider.shell(to: server.host(transport: transport))
    let output = try await shell.run(Command("kill -TERM $$; sleep 5", become: .never))
    #expect(output.status == 128 + 15)
    await provider.closeAll()
  }

  @Test(
    "passes quotes, newlines and dollar signs to the remote shell unchanged",
    arguments: TransportChoice.both)
  func quoting(through transport: TransportChoice) async throws {
    let shell = try await provider.shell(to: server.host(transport: transport))
    let line = "x='a b'\nprintf '%s|' \"$x\" 'it'\\''s' \"\\$HOME\" `echo 1`"
    let output = try await shell.run(Command(line, become: .never))
    #expect(output.output == "a b|it's|$HOME|1|")
    await provider.closeAll()
  }

  @Test(
    "transfers 8 MiB of input unchanged, and truncates output at the limit",
    arguments: TransportChoice.both)
  func bigStreams(through transport: TransportChoice) async throws {
    let shell = try await provider.shell(to: server.host(transport: transport))
    let pattern = String((0..<64).map { Character(UnicodeScalar(33 + $0)) }) + "\n"
    let text = String(repeating: pattern, count: 8 * 1024 * 1024 / pattern.utf8.count)
    let path = try server.folder.write(text, to: "big")
    let expected = try runLocally("/usr/bin/sha256sum", path).prefix(64)
    for input in [CommandInput.text(text), .file(path: path)] {
      let hash = try await shell.run(Command("sha256sum", input: input, become: .never))
      #expect(hash.output.prefix(64) == expected)
    }
    let echo = try await shell.run(Command("cat", input: .text(text), become: .never))
    #expect(echo.isTruncated)
    #expect(echo.output.utf8.count == SSHSession.outputLimit)
    #expect(text.hasPrefix(echo.output))
    await provider.closeAll()
  }

  @Test("a command that does not read its input still completes", arguments: TransportChoice.both)
  func unreadInput(through transport: TransportChoice) async throws {
    let shell = try await provider.shell(to: server.host(transport: transport))
    let text = String(repeating: "x", count: 8 * 1024 * 1024)
    let path = try server.folder.write(text, to: "unread")
    for input in [CommandInput.text(text), .file(path: path)] {
      let output = try await shell.run(Command("exit 4", input: input, become: .never))
      #expect(output.status == 4)
    }
    await provider.closeAll()
  }

  @Test(
    "a command can close its output and continue to read input", arguments: TransportChoice.both)
  func closedOutput(through transport: TransportChoice) async throws {
    let shell = try await provider.shell(to: server.host(transport: transport))
    let path = server.folder.file("late")
    let text = String(repeating: "y", count: 4 * 1024 * 1024)
    let output = try await shell.run(
      Command("exec >/dev/null 2>&1; cat >\(path)", input: .text(text), become: .never))
    #expect(output.status == 0)
    #expect(server.folder.text(of: "late").utf8.count == text.utf8.count)
    await provider.closeAll()
  }

  @Test("detects a missing input file before running the command", arguments: TransportChoice.both)
  func missingInput(through transport: TransportChoice) async throws {
    let shell = try await provider.shell(to: server.host(transport: transport))
    let error = await #expect(throws: Diagnostic.self) {
      try await shell.run(Command("true", input: .file(path: "/no/such/file"), become: .never))
    }
    #expect(error?.summary == "cannot read /no/such/file")
    #expect(events.count { $0 == .requested("h1") } == 0)
    await provider.closeAll()
  }

  @Test("twenty concurrent commands share one session despite the channel limit")
  func manyCommands() async throws {
    let shell = try await provider.shell(to: server.host())
    let outputs = try await withThrowingTaskGroup(of: String.self) { group in
      for number in 0..<20 {
        group.addTask {
          try await shell.run(Command("sleep 0.1; echo \(number)", become: .never)).output
        }
      }
      return try await group.reduce(into: Set<String>()) { $0.insert($1) }
    }
    #expect(outputs == Set((0..<20).map { "\($0)\n" }))
    #expect(events.logins == 1)
    #expect(events.count { $0 == .requested("h1") } == 20)
    await provider.closeAll()
  }

  @Test("concurrent requests for one host share one connection")
  func sharedConnection() async throws {
    let host = try server.host()
    try await withThrowingTaskGroup(of: Void.self) { group in
      for _ in 0..<20 {
        group.addTask { [provider] in
          let shell = try await provider.shell(to: host)
          _ = try await shell.run(Command("true", become: .never))
        }
      }
      try await group.waitForAll()
    }
    #expect(events.logins == 1)
    await provider.closeAll()
  }

  @Test("connects to fifty hosts concurrently")
  func manyHosts() async throws {
    let hosts = try (1...50).map { try server.host("h\($0)") }
    let outputs = try await withThrowingTaskGroup(of: String.self) { group in
      for host in hosts {
        group.addTask { [provider] in
          let shell = try await provider.shell(to: host)
          return try await shell.run(Command("echo \(host.name)", become: .never)).output
        }
      }
      return try await group.reduce(into: Set<String>()) { $0.insert($1) }
    }
    #expect(outputs == Set((1...50).map { "h\($0)\n" }))
    await provider.closeAll()
  }

  @Test(
    "kills a command that times out, and keeps the session open",
    arguments: TransportChoice.both)
  func timeout(through transport: TransportChoice) async throws {
    let shell = try await provider.shell(to: server.host(transport: transport))
    let sleeper = RemoteSleepCommand()
    let error = await #expect(throws: Diagnostic.self) {
      try await shell.run(
        Command("\(sleeper.command); echo late", become: .never, timeout: .milliseconds(300)))
    }
    #expect(error?.summary == "the command timed out after 0.3 s")
    #expect(try await sleeper.waitUntilExited(shell))
    #expect(events.logins == 1)
    await provider.closeAll()
  }

  @Test("reports the stderr of a query that times out", arguments: TransportChoice.both)
  func errorsAtTimeout(through transport: TransportChoice) async throws {
    let shell = try await provider.shell(to: server.host(transport: transport))
    let received = Mutex("")
    // Retry with more time, because a busy machine may start the query late.
    for seconds in [1, 5, 30] where received.withLock({ $0.isEmpty }) {
      var command = Command(
        "echo started >&2; sleep 600", become: .never, effect: .query, timeout: .seconds(seconds))
      command.onTimeout = { output in received.withLock { $0 = output.errors } }
      _ = try? await shell.run(command)
    }
    let errors = received.withLock { $0 }
    #expect(errors == "started\n")
    await provider.closeAll()
  }

  @Test(
    "kills a cancelled command, and keeps the session open",
    arguments: TransportChoice.both)
  func cancellation(through transport: TransportChoice) async throws {
    let shell = try await provider.shell(to: server.host(transport: transport))
    let sleeper = RemoteSleepCommand()
    let task = Task { try await shell.run(Command(sleeper.command, become: .never)) }
    try await Task.sleep(for: .milliseconds(300))
    task.cancel()
    await #expect(throws: CancellationError.self) { try await task.value }
    #expect(try await sleeper.waitUntilExited(shell))
    #expect(events.logins == 1)
    await provider.closeAll()
  }

  @Test("kills a timed-out command even if the session is closed immediately")
  func timeoutThenClose() async throws {
    let shell = try await provider.shell(to: server.host())
    let sleeper = RemoteSleepCommand()
    await #expect(throws: Diagnostic.self) {
      try await shell.run(
        Command("\(sleeper.command); echo late", become: .never, timeout: .milliseconds(300)))
    }
    await provider.closeAll()
    #expect(try await sleeper.waitUntilExited(provider.shell(to: server.host())))
    await provider.closeAll()
  }

  @Test(
    "a command with endless output does not block other commands", arguments: TransportChoice.both)
  func flood(through transport: TransportChoice) async throws {
    let shell = try await provider.shell(to: server.host(transport: transport))
    let flood = Task {
      try await shell.run(Command("yes", become: .never, timeout: .seconds(2)))
    }
    try await Task.sleep(for: .milliseconds(300))
    let other = try await shell.run(Command("echo still", become: .never))
    #expect(other.output == "still\n")
    await #expect(throws: Diagnostic.self) { try await flood.value }
    await provider.closeAll()
  }

  @Test("replaces invalid UTF-8 in command output")
  func invalidText() async throws {
    let shell = try await provider.shell(to: server.host())
    let output = try await shell.run(Command("printf 'a\\377b'", become: .never))
    #expect(output.output == "a\u{FFFD}b")
    await provider.closeAll()
  }

  @Test("rejects a command that does not fit in one SSH packet")
  func longCommand() async throws {
    let shell = try await provider.shell(to: server.host())
    let error = await #expect(throws: Diagnostic.self) {
      try await shell.run(
        Command("true " + String(repeating: "x", count: 40_000), become: .never))
    }
    #expect(error?.remedy == "pass the script to sh on standard input")
    await provider.closeAll()
  }

  @Test("runs a long command that is within the length limit")
  func commandWithinLengthLimit() async throws {
    let shell = try await provider.shell(to: server.host())
    let line = "echo " + String(repeating: "x", count: 29_000)
    let output = try await shell.run(Command(line, become: .never))
    #expect(output.output.utf8.count == 29_001)
    await provider.closeAll()
  }
}
