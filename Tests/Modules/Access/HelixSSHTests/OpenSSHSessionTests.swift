import Foundation
import HelixModel
import HelixSystem
import TestSupport
import Testing

@testable import HelixSSH

@Suite(
  "OpenSSH sessions", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(2)))
struct OpenSSHSessionTests {
  let server: SSHServer
  let provider: SSHShellProvider
  let events = EventLog()

  init() throws {
    server = try SSHServer(config: ["MaxStartups 200"])
    provider = SSHShellProvider(local: server.local, report: events.add)
  }

  private func shell(_ server: SSHServer? = nil) async throws -> any Shell {
    try await provider.shell(to: (server ?? self.server).host(transport: .ssh))
  }

  @Test("treats exit status 255 as an ordinary command status")
  func status255() async throws {
    let output = try await shell().run(Command("exit 255", become: .never))
    #expect(output.status == 255)
    await provider.closeAll()
  }

  @Test("twenty concurrent commands share one ControlMaster process", arguments: [10, 2])
  func manyCommands(sessions: Int) async throws {
    let server = try SSHServer(config: ["MaxSessions \(sessions)"])
    let shell = try await shell(server)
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
    await provider.closeAll()
  }

  @Test("suggests checking MaxSessions when no session can be opened")
  func noSessions() async throws {
    let server = try SSHServer(config: ["MaxSessions 0"])
    let shell = try await shell(server)
    let error = await #expect(throws: Diagnostic.self) {
      try await shell.run(Command("true", become: .never))
    }
    #expect(error?.remedy == "check MaxSessions in the host's sshd_config")
    await provider.closeAll()
  }

  @Test("sends the sudo password at the prompt, before the command's input")
  func sudoPassword() async throws {
    let folder = try ScratchFolder()
    // Like sudo, the script prompts on stderr and reads the password from stdin.
    try folder.program(
      """
      #!/bin/sh
      [ "$1 $2 $4 $5 $6" = '-S -p -u root --' ] || exit 9
      printf %s "$3" >&2
      read -r word
      [ "$word" = hunter2 ] || { echo 'Sorry, try again.' >&2; printf %s "$3" >&2; read -r x; exit 1; }
      shift 6
      exec "$@"
      """, "sudo")
    let server = try SSHServer(environment: ["PATH=\(folder.path):/usr/bin:/bin"])
    var host = try server.host(user: NSUserName(), transport: .ssh)
    for (password, status) in [("hunter2", 0), ("wrong", 128 + 9)] {
      host.connection.becomeMethod.password = SecretValue(password)
      let link = HostLink(
        try SSHSettings(host, local: server.local, policy: .strict), keyStore: KeyStore(),
        limiter: ConnectionLimiter(), report: { _ in })
      let result = try await link.run(
        RemoteRequest(
          command: "cat",
          escalation: PrivilegeEscalation(method: .sudo, user: "root", password: .init(password)),
          input: .bytes(Array("in\n".utf8)), limit: .seconds(30)))
      #expect(result.status == status)
      #expect(result.output.text == (status == 0 ? "in\n" : ""))
      if status != 0 { #expect(result.becomeProblem == .passwordRefused) }
      await link.close()
    }
  }

  @Test("reports a killed ControlMaster process, and starts a new one for the next command")
  func killedMaster() async throws {
    let shell = try await shell()
    let mark = server.folder.file("begun")
    let task = Task { try await shell.run(Command("touch \(mark); sleep 20", become: .never)) }
    #expect(await eventually { FileManager.default.fileExists(atPath: mark) })
    for master in try masterPIDs(server) { kill(master, SIGKILL) }
    let error = await #expect(throws: Diagnostic.self) { try await task.value }
    #expect(error?.summary.hasSuffix("closed the connection during the session") == true)
    #expect(try await shell.run(Command("echo again", become: .never)).output == "again\n")
    for master in try masterPIDs(server) { kill(master, SIGKILL) }
    try await Task.sleep(for: .milliseconds(200))
    #expect(try await shell.run(Command("echo unnoticed", become: .never)).output == "unnoticed\n")
    #expect(events.logins == 3)
    await provider.closeAll()
  }

  @Test("a closed session leaks no processes, directories or descriptors")
  func noLeaksAfterClose() async throws {
    let folder = try ScratchFolder()
    let settings = try SSHSettings(
      server.host(transport: .ssh), local: server.local, policy: .strict)
    var environment = OpenSSHEnvironment.current
    environment["XDG_RUNTIME_DIR"] = folder.path
    for _ in 0..<3 {
      let session = OpenSSHSession(settings, loop: .next(), environment: environment)
      _ = try await session.logIn(KeyStore())
      let request = RemoteRequest(
        command: "cat", input: .bytes(Array("x".utf8)), limit: .seconds(30))
      #expect(try await session.run(request) {}.output.text == "x")
      #expect(try masterPIDs(server).count == 1)
      #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path).count == 1)
      await session.close()
      #expect(try masterPIDs(server).isEmpty)
      #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path).isEmpty)
      // Filter by path, because concurrent tests also open and close sockets.
      #expect(try openSockets(named: folder.path).isEmpty)
    }
  }

  @Test("stops the ControlMaster process and removes its directory when the parent process dies")
  func orphanedMaster() async throws {
    let folder = try ScratchFolder()
    let settings = try SSHSettings(
      server.host(transport: .ssh), local: server.local, policy: .strict)
    var environment = OpenSSHEnvironment.current
    environment["XDG_RUNTIME_DIR"] = folder.path
    let session = OpenSSHSession(settings, loop: .next(), environment: environment)
    _ = try await session.logIn(KeyStore())
    await session.closeWatchdogPipe()
    #expect(await eventually { await session.failure != nil })
    #expect(try masterPIDs(server).isEmpty)
    #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path).isEmpty)
    await session.close()
  }

  /// Returns the PIDs of the masters that are connected to a server.
  private func masterPIDs(_ server: SSHServer) throws -> [Int32] {
    try runLocally("/usr/bin/pgrep", "-f", "^[^ ]*ssh -M .* Port=\(server.port) ")
      .split(separator: "\n").compactMap { Int32($0) }
  }

  /// Returns the lines of /proc/net/unix that contain a path.
  private func openSockets(named path: String) throws -> [Substring] {
    try String(contentsOfFile: "/proc/net/unix", encoding: .utf8).split(separator: "\n")
      .filter { $0.contains(path) }
  }
}
