import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite(
  "persistent SSH connections", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(3)))
struct PersistentMasterTests {
  let server: SSHServer
  let runs: PersistentRuns

  init() throws {
    server = try SSHServer(config: ["MaxStartups 200"])
    runs = try PersistentRuns()
  }

  @Test("a second run reuses the connection without logging in", arguments: TransportChoice.both)
  func reuse(transport: TransportChoice) async throws {
    let host = try server.host(transport: transport)
    #expect(try await runs.complete(runs.start(server), on: host) == 1)
    #expect(try await runs.complete(runs.start(server), on: host) == 0)
    #expect(server.log.ranges(of: "Accepted publickey").count == 1)
    #expect(runs.events.count { if case .openSSHFallback = $0 { true } else { false } } == 0)
    let listed = try await runs.connections().list()
    #expect(listed.map(\.host) == ["h1"])
    #expect(listed.map(\.target) == ["\(NSUserName())@[127.0.0.1]:\(server.port)"])
    #expect(try runs.masterPIDs().count == 1)
    try await runs.connections().closeAll()
    #expect(try await runs.connections().list().isEmpty)
    #expect(runs.fileNames.isEmpty)
    #expect(await eventually { server.log.contains("Disconnected from user") })
  }

  @Test("concurrent runs share one login")
  func concurrentStart() async throws {
    let host = try server.host()
    try await withThrowingTaskGroup(of: Void.self) { group in
      for _ in 0..<14 { group.addTask { try await runs.complete(runs.start(server), on: host) } }
      try await group.waitForAll()
    }
    #expect(server.log.ranges(of: "Accepted publickey").count == 1)
    try await runs.connections().closeAll()
  }

  @Test(
    "a login recreates the connection's record file if another process deletes it concurrently")
  func recordRemovedDuringLogin() async throws {
    let host = try server.host()
    try await runs.complete(runs.start(server), on: host)
    let name = try #require(runs.fileNames.first { $0.hasSuffix(PersistentMaster.recordSuffix) })
    let recordPath = "\(runs.directory)/\(name)"
    await PersistentMaster(recordPath: recordPath).stop()
    try #require(await eventually { runs.sockets.isEmpty })

    // Simulate `connections --close`, which deletes the record file while holding its lock.
    let lock = open(recordPath, O_RDWR | O_CLOEXEC)
    defer { close(lock) }
    try #require(flock(lock, LOCK_EX | LOCK_NB) == 0)
    async let logins = runs.complete(runs.start(server), on: host)
    try #require(await eventually { try descriptorCount(of: recordPath) == 2 })
    try #require(unlink(recordPath) == 0 && flock(lock, LOCK_UN) == 0)

    #expect(try await logins == 1)
    #expect(try await runs.connections().list().map(\.host) == ["h1"])
    try await runs.connections().closeAll()
    #expect(runs.fileNames.isEmpty)
  }

  /// Returns the number of descriptors that this process has open for a file.
  private func descriptorCount(of path: String) throws -> Int {
    let file = URL(filePath: path).resolvingSymlinksInPath().path
    return try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").count {
      (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/\($0)")) == file
    }
  }

  @Test("a persistent connection expires only after the run that uses it has ended", .long)
  func expiry() async throws {
    let run = runs.start(server, keep: .seconds(3))
    let shell = try await run.shell(to: server.host())
    try await Task.sleep(for: .seconds(5))
    #expect(try await shell.run(Command("true", become: .never)).status == 0)
    #expect(runs.events.logins == 1)
    await run.closeAll()
    #expect(try await eventually { try await runs.connections().list().isEmpty })
  }

  @Test("reconnects after the ControlMaster process is killed")
  func killedMaster() async throws {
    let run = runs.start(server)
    let shell = try await run.shell(to: server.host())
    kill(try #require(try runs.masterPIDs().first), SIGKILL)
    #expect(try await eventually { try await runs.connections().list().isEmpty })
    #expect(
      try await shell.run(Command("echo on", become: .never, effect: .query)).output == "on\n")
    #expect(runs.events.logins == 2)
    await run.closeAll()
    try await runs.connections().closeAll()
  }

  @Test("verifies the host key again when a closed shell is reopened")
  func newLogin() async throws {
    let run = runs.start(server)
    let host = try server.host()
    let shell = try await run.shell(to: host)
    let line = "[\(server.address)]:\(server.port) \(server.publicKey())\n"
    try server.folder.write("@revoked \(line)\(line)", to: "known_hosts")
    #expect(try await shell.run(Command("echo on", become: .never)).output == "on\n")
    await shell.close()
    let error = await #expect(throws: Diagnostic.self) { try await runs.complete(run, on: host) }
    #expect(error?.summary == "the host key is revoked")
  }

  @Test("a login with invalid credentials or host keys cannot reuse a persistent connection")
  func refusedLogins() async throws {
    let good = try server.host()
    try await runs.complete(runs.start(server), on: good)
    let otherKey = try makeKey(in: server.folder, "other")
    var pinned = good
    pinned.connection.hostKey = Located(server.folder.text(of: "other.pub"), at: good.location)
    let refused = [
      try server.host(key: otherKey), try server.host(user: "helix-no-such-user"), pinned,
      try server.host(knownHosts: server.folder.write("", to: "empty")),
    ]
    for host in refused {
      await #expect(throws: Diagnostic.self, "\(host.connection)") {
        try await runs.complete(runs.start(server), on: host)
      }
    }
    #expect(try await runs.complete(runs.start(server), on: good) == 0)
    // Replace the key file with a different key.
    try #require(rename(otherKey, server.userKey) == 0)
    await #expect(throws: Diagnostic.self) { try await runs.complete(runs.start(server), on: good) }
    try await runs.connections().closeAll()
  }

  @Test(
    "opens a separate connection when the host key policy, ControlPersist time or route differs")
  func separateMasters() async throws {
    let host = try server.host()
    #expect(try await runs.complete(runs.start(server), on: host) == 1)
    #expect(try await runs.complete(runs.start(server, policy: .acceptNew), on: host) == 1)
    #expect(try await runs.complete(runs.start(server, keep: .seconds(121)), on: host) == 1)
    for jumpHost in [try SSHServer(), try SSHServer()] {
      let behind = try self.host(behind: jumpHost, key: jumpHost.userKey)
      #expect(try await runs.complete(runs.start(server), on: behind) == 1)
      // No new login is needed, because the jump host's ssh process also outlived the first run.
      #expect(try await runs.complete(runs.start(server), on: behind) == 0)
      let refused = try self.host(behind: jumpHost, key: server.userKey)
      let error = await #expect(throws: Diagnostic.self) {
        try await runs.complete(runs.start(server), on: refused)
      }
      let message = "\(error?.summary ?? "") \(error?.reason ?? "")"
      #expect(message.contains("jump host"))
    }
    #expect(try await runs.connections().list().count == 5)
    try await runs.connections().closeAll()
  }

  private func host(behind jumpHost: SSHServer, key: String) throws -> HelixModel.Host {
    let config = try server.folder.write(
      """
      Host door
        HostName \(jumpHost.address)
        Port \(jumpHost.port)
        IdentityFile \(key)
        IdentitiesOnly yes
        UserKnownHostsFile \(try jumpHost.knownHosts())

      """, to: "ssh_config")
    var host = try server.host(options: ["ProxyJump=door"])
    host.connection.sshArguments += ["-F", config].map { Located($0, at: host.location) }
    return host
  }

  @Test(
    "uses non-persistent connections for hosts that need libssh2",
    arguments: ["password", "transport: libssh2", "PATH"])
  func nonPersistentHosts(cause: String) async throws {
    var hosts = try ["h1", "h2"].map {
      try server.host($0, transport: cause == "transport: libssh2" ? .libssh2 : .auto)
    }
    for index in hosts.indices where cause == "password" {
      hosts[index].connection.password = SecretValue("unused")
    }
    let run = runs.start(server, path: cause == "PATH" ? runs.runtimeDirectory : "/usr/bin:/bin")
    #expect(try await runs.complete(run, on: hosts[0], hosts[1]) == 2)
    let notes = runs.events.all.compactMap { event -> String? in
      if case .notPersistent(_, let reason) = event { reason } else { nil }
    }
    #expect(notes.map { $0.contains(cause) } == [true])
    #expect(runs.fileNames.isEmpty)
  }

  @Test(
    "prompts for a passphrase once across hosts and runs",
    arguments: [["sesame"], ["mistyped", "sesame"]])
  func passphrase(answers: [String]) async throws {
    let key = try makeKey(in: server.folder, "locked", passphrase: "sesame")
    try LoginHarness(server).authorize(key)
    let (first, second) = (try server.host("h1", key: key), try server.host("h2", key: key))
    let prompter = ScriptedPrompter(answers)
    #expect(try await runs.complete(runs.start(server, prompter: prompter), on: first, second) == 2)
    #expect(try await runs.complete(runs.start(server, prompter: prompter), on: first, second) == 0)
    #expect(prompter.questions.count == answers.count)
    try await runs.connections().closeAll()
  }

  @Test("a ProxyCommand can still write to stderr after the run that started it has ended")
  func proxyLogsLater() async throws {
    let directory = server.folder.path
    let proxy = try server.folder.write(
      """
      (until [ -e \(directory)/go ]; do sleep 0.1; done; echo late >&2 && : >\(directory)/logged) >/dev/null &
      exec busybox nc \(server.address) \(server.port)
      """, to: "proxy")
    try await runs.complete(
      runs.start(server), on: server.host(options: ["ProxyCommand=sh \(proxy)"]))
    try server.folder.write("", to: "go")
    #expect(await eventually { FileManager.default.fileExists(atPath: "\(directory)/logged") })
    try await runs.connections().closeAll()
  }

  @Test("rejects a socket directory that is not private", arguments: ["mode", "symlink"])
  func exposedDirectory(fault: String) async throws {
    if fault == "mode" {
      mkdir(runs.directory, 0o700)
      chmod(runs.directory, 0o755)
    } else {
      symlink(runs.runtimeDirectory, runs.directory)
    }
    try "".write(toFile: "\(runs.directory)/a.host", atomically: false, encoding: .utf8)
    let error = await #expect(throws: Diagnostic.self) {
      try await runs.complete(runs.start(server), on: server.host())
    }
    #expect(error?.summary == "cannot store SSH control sockets in \(runs.directory)")
    await #expect(throws: Diagnostic.self) { try await runs.connections().list() }
    await #expect(throws: Diagnostic.self) { try await runs.connections().closeAll() }
    #expect(!server.log.contains("Accepted"))
  }
}
