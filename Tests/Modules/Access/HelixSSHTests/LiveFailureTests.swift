import Foundation
import HelixModel
import HelixSystem
import TestSupport
import Testing

@testable import HelixSSH

@Suite(
  "failures on a real sshd", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(2)))
struct LiveFailureTests {
  @Test("excludes login shell messages from a command's output")
  func loginShellMessages() async throws {
    let server = try SSHServer(
      config: ["ForceCommand echo WELCOME; echo motd >&2; eval \"$SSH_ORIGINAL_COMMAND\""])
    let provider = SSHShellProvider(local: server.local)
    let shell = try await provider.shell(to: server.host())
    let output = try await shell.run(Command("echo out; echo err >&2", become: .never))
    #expect(output == CommandOutput(status: 0, output: "out\n", errors: "err\n"))
    await provider.closeAll()
  }

  @Test("reports that the command never ran if ForceCommand or a nologin shell blocks it")
  func forcedCommand() async throws {
    let server = try SSHServer(config: ["ForceCommand echo 'This account is not available'; exit 1"]
    )
    let provider = SSHShellProvider(local: server.local)
    let shell = try await provider.shell(to: server.host())
    let error = await #expect(throws: Diagnostic.self) {
      try await shell.run(Command("true", become: .never))
    }
    #expect(error?.summary == "the host did not run the command")
    #expect(
      error?.reason
        == "the login shell printed \"This account is not available\" and exited with status 1")
    #expect(error?.evidence?.command == "true")
    await provider.closeAll()
  }

  @Test("runs a command unchanged through sudo, and reports sudo errors")
  func sudo() async throws {
    let folder = try ScratchFolder()
    let server = try SSHServer(environment: ["PATH=\(folder.path):/usr/bin:/bin"])
    let link = HostLink(
      try SSHSettings(server.host(), local: server.local, policy: .strict), keyStore: KeyStore(),
      limiter: ConnectionLimiter(), report: { _ in })
    func run(_ sudo: String) async throws -> RemoteResult {
      try folder.program("#!/bin/sh\n\(sudo)\n", "sudo")
      return try await link.run(
        RemoteRequest(
          command: "cat; echo \"it's $SUDO\"; exit 7",
          escalation: PrivilegeEscalation(method: .sudo, user: "root"),
          input: .bytes(Array("in\n".utf8)), limit: .seconds(30)))
    }
    let good = try await run(
      "[ \"$1 $2 $3 $4\" = '-n -u root --' ] && shift 4 && SUDO=yes exec \"$@\"")
    #expect(good.output.text == "in\nit's yes\n")
    #expect(good.status == 7)
    let bad = try await run("echo 'sudo: a password is required' >&2; exit 1")
    #expect(bad.output.markerPayload == nil)
    #expect(bad.becomeProblem == .passwordNeeded)
    await link.close()
  }

  /// A loopback address on which the test's sshd does not listen.
  private let closedAddress = "127.0.0.5"

  /// Returns a route to the server's port on `closedAddress`.
  private func refusedRoute(_ server: SSHServer, attempts: Int) async throws -> Route {
    let host = try server.host(options: ["ConnectionAttempts=\(attempts)"], address: closedAddress)
    let settings = try SSHSettings(host, local: server.local, policy: .strict)
    return try await Route(settings) { _ in throw SSHError.closed }
  }

  @Test("ConnectionAttempts retries a refused connection until the port opens")
  func connectionRetry() async throws {
    let server = try SSHServer()
    let route = try await refusedRoute(server, attempts: 100)
    async let opened = route.open()
    try await Task.sleep(for: .milliseconds(500))
    let listener = try Listener(on: closedAddress, port: server.port)
    defer { listener.stop() }
    close(try await opened.descriptor)
  }

  @Test("stops retrying and reports the refused connection if the port stays closed")
  func connectionAttemptsExhausted() async throws {
    let server = try SSHServer()
    let route = try await refusedRoute(server, attempts: 2)
    await #expect(
      throws: SSHError.unreachable([.init(address: closedAddress, reason: "connection refused")])
    ) { try await route.open() }
  }

  @Test("reports an error when sshd dies during a command, and reconnects for the next command")
  func killedServer() async throws {
    let server = try SSHServer()
    let events = EventLog()
    let provider = SSHShellProvider(local: server.local, report: events.add)
    let shell = try await provider.shell(to: server.host())
    // Walk up the process tree to find this session's sshd, and kill it.
    let error = await #expect(throws: Diagnostic.self) {
      try await shell.run(
        Command(
          "p=$PPID; while [ \"$(cat /proc/$p/comm)\" != sshd ]; do"
            + " p=$(cut -d' ' -f4 /proc/$p/stat); done; kill -9 $p; sleep 2; echo never",
          become: .never))
    }
    #expect(error?.summary.hasSuffix("closed the connection during the session") == true)
    let output = try await shell.run(Command("echo again", become: .never))
    #expect(output.output == "again\n")
    #expect(events.logins == 2)
    await provider.closeAll()
  }

  @Test("reconnects after an idle connection is lost")
  func idleDisconnect() async throws {
    let server = try SSHServer()
    let provider = SSHShellProvider(local: server.local)
    let shell = try await provider.shell(to: server.host())
    let first = try await shell.run(
      Command(
        "p=$PPID; while [ \"$(cat /proc/$p/comm)\" != sshd ]; do"
          + " p=$(cut -d' ' -f4 /proc/$p/stat); done; (sleep 1; kill -9 $p) >/dev/null 2>&1"
          + " </dev/null & echo first", become: .never))
    #expect(first.output == "first\n")
    try await Task.sleep(for: .seconds(2))
    #expect(try await shell.run(Command("echo second", become: .never)).output == "second\n")
    await provider.closeAll()
  }

  @Test("adapts to a server with a low MaxSessions limit")
  func lowChannelLimit() async throws {
    let server = try SSHServer(config: ["MaxSessions 2"])
    let provider = SSHShellProvider(local: server.local)
    let shell = try await provider.shell(to: server.host())
    try await withThrowingTaskGroup(of: Int.self) { group in
      for _ in 0..<12 {
        group.addTask { try await shell.run(Command("sleep 0.05", become: .never)).status }
      }
      for try await status in group { #expect(status == 0) }
    }
    await provider.closeAll()
  }

  @Test("suggests checking MaxSessions when no channel can be opened")
  func noChannels() async throws {
    let server = try SSHServer(config: ["MaxSessions 0"])
    let provider = SSHShellProvider(local: server.local)
    let shell = try await provider.shell(to: server.host())
    let error = await #expect(throws: Diagnostic.self) {
      try await shell.run(Command("true", become: .never))
    }
    #expect(error?.remedy == "check MaxSessions in the host's sshd_config")
    await provider.closeAll()
  }

  @Test(
    "keepalives detect an unresponsive server", arguments: TransportChoice.both)
  func keepAlive(through transport: TransportChoice) async throws {
    let server = try SSHServer()
    let provider = SSHShellProvider(local: server.local)
    let shell = try await provider.shell(
      to: server.host(
        options: ["ServerAliveInterval=1", "ServerAliveCountMax=1"], transport: transport))
    let error = await #expect(throws: Diagnostic.self) {
      try await shell.run(
        Command(
          "p=$PPID; while [ \"$(cat /proc/$p/comm)\" != sshd ]; do"
            + " p=$(cut -d' ' -f4 /proc/$p/stat); done; (sleep 8; kill -CONT $p) >/dev/null 2>&1"
            + " </dev/null & kill -STOP $p; sleep 20", become: .never))
    }
    #expect(error?.summary.hasPrefix("lost the connection to ") == true)
    await provider.closeAll()
  }

  @Test("rekeying does not interrupt a transfer")
  func rekey() async throws {
    let server = try SSHServer(config: ["RekeyLimit 1M"])
    let provider = SSHShellProvider(local: server.local)
    let shell = try await provider.shell(to: server.host())
    let text = String(repeating: "0123456789abcde\n", count: 300_000)
    let output = try await shell.run(Command("wc -c", input: .text(text), become: .never))
    #expect(output.output.contains("4800000"))
    let back = try await shell.run(
      Command("yes 0123456789abcde | head -n 200000", become: .never))
    #expect(back.output.utf8.count == 3_200_000)
    await provider.closeAll()
  }
}
