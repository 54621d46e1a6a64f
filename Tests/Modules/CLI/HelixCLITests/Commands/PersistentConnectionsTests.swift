import Foundation
import TestSupport
import Testing

/// A test fixture with a private sshd and a project whose only host is that sshd.
///
/// The project directory also serves as the home directory.
final class PersistentConnectionsFixture {
  static let sshd = "/usr/sbin/sshd"
  static let isAvailable =
    FileManager.default.isExecutableFile(atPath: sshd)
    || ProcessInfo.processInfo.environment["CI"] == "true"

  let folder: URL
  var port: Int { reservation.number }
  private let reservation: ReservedPort
  private let server: RunningProcess

  init(address: String = "127.0.0.1") throws {
    let folder = FileManager.default.temporaryDirectory
      .appendingPathComponent("helix-kept-\(UUID().uuidString.prefix(8))")
    reservation = try ReservedPort()
    let port = reservation.number
    func write(_ text: String, to name: String) throws {
      try text.write(to: folder.appendingPathComponent(name), atomically: true, encoding: .utf8)
    }
    for (name, mode) in [("", 0o700), ("run", 0o700), ("inventory", 0o755), ("playbooks", 0o755)] {
      try FileManager.default.createDirectory(
        at: folder.appendingPathComponent(name), withIntermediateDirectories: true,
        attributes: [.posixPermissions: mode])
    }
    for key in ["host", "user"] {
      let path = folder.appendingPathComponent(key).path
      let generated = try run("/usr/bin/ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", path])
      try #require(generated.status == 0, "\(generated.all)")
    }
    let hostKey = try String(contentsOf: folder.appendingPathComponent("host.pub"), encoding: .utf8)
    try write("[\(address)]:\(port) \(hostKey)", to: "known_hosts")
    try write(
      """
      Port \(port)
      ListenAddress \(address)
      PidFile \(folder.path)/sshd.pid
      StrictModes no
      UsePAM no
      PermitRootLogin yes
      HostKey \(folder.path)/host
      AuthorizedKeysFile \(folder.path)/user.pub

      """, to: "sshd_config")
    try write(
      """
      all:
        hosts:
          web-1:
            ansible_host: \(address)
            ansible_port: \(port)
            ansible_ssh_private_key_file: user
            ansible_ssh_common_args: -o UserKnownHostsFile=known_hosts

      """, to: "inventory/hosts.yaml")
    try write(
      """
      - hosts: all
        tasks:
          - ansible.builtin.file: { path: /tmp, state: directory }

      """, to: "playbooks/site.yaml")
    if geteuid() == 0 { mkdir("/run/sshd", 0o755) }
    self.folder = folder
    server = try RunningProcess(
      withPrivateHostState[0],
      withPrivateHostState.dropFirst() + [
        Self.sshd, "-D", "-e", "-f", "\(folder.path)/sshd_config",
      ])
  }

  /// Waits for the PID file, which sshd writes after it has opened its port.
  func waitUntilListening() throws {
    try #require(pollBlocking { FileManager.default.fileExists(atPath: "\(folder.path)/sshd.pid") })
  }

  /// Runs helix-infra in the project with an extra open file descriptor, as if it ran under `flock`.
  var helix: HelixCommand {
    HelixCommand(
      ["/bin/sh", "-c", #"exec "$@" 9>inherited.lock"#, "sh", helixInfra], in: folder,
      environment: [
        "PATH": "/usr/bin:/bin", "HOME": folder.path, "USER": NSUserName(),
        "XDG_RUNTIME_DIR": folder.appendingPathComponent("run").path, "HELIX_CANARY": "tweet",
        "HELIX_KEEP_CONNECTIONS": "",
      ])
  }

  /// Runs plan with a persistent connection, and retries while sshd is starting.
  func connect() throws -> ProcessResult {
    var result = try helix("plan", "--keep-connections", "60s", "--log-level", "debug")
    for _ in 0..<50 where result.all.contains("refused") {
      usleep(100_000)
      result = try helix("plan", "--keep-connections", "60s", "--log-level", "debug")
    }
    return result
  }

  /// Closes the connections, stops sshd and deletes the directory.
  func tearDown() throws {
    _ = try helix("connections", "--close")
    kill(server.pid, SIGTERM)
    _ = server.finish()
    try FileManager.default.removeItem(at: folder)
  }

  /// The process IDs of the project's SSH control masters.
  var controlMasterPIDs: [pid_t] {
    processes(startingWith: "/usr/bin/ssh -M -N -v -S \(folder.path)/run/")
  }

  func processes(startingWith commandLine: String) -> [pid_t] {
    let all = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
    return all.compactMap { pid_t($0) }.filter { text(of: $0, "cmdline").hasPrefix(commandLine) }
  }

  /// Reads a file in /proc/PID, and replaces NUL bytes with spaces.
  func text(of process: pid_t, _ name: String) -> String {
    let data = FileManager.default.contents(atPath: "/proc/\(process)/\(name)") ?? Data()
    return String(decoding: data.map { $0 == 0 ? 32 : $0 }, as: UTF8.self)
  }
}

@Suite(
  "persistent connections", .timeLimit(.minutes(3)),
  .enabled(if: PersistentConnectionsFixture.isAvailable, "sshd is not installed"))
struct PersistentConnectionsTests {
  @Test("an accepted host key is reported in one line, with its whole fingerprint")
  func newHostKey() throws {
    let fixture = try PersistentConnectionsFixture()
    defer { try? fixture.tearDown() }
    _ = try fixture.connect()
    _ = try fixture.helix("connections", "--close")
    try FileManager.default.removeItem(at: fixture.folder.appendingPathComponent("known_hosts"))
    let ran = try fixture.helix("exec", "--accept-new-host-keys", "all", "--", "true")
    let line = /web-1: warning: added the new host key .*SHA256:\S{43} to \S*known_hosts\n/
    #expect(ran.status == 0 && ran.errors.ranges(of: line).count == 1, "\(ran.all)")
    #expect(!ran.errors.contains("helix.ssh"), "\(ran.all)")
  }

  @Test("logs the fallback to the system's ssh only at debug level")
  func fallback() throws {
    let fixture = try PersistentConnectionsFixture()
    defer { try? fixture.tearDown() }
    _ = try fixture.connect()
    let hosts = fixture.folder.appendingPathComponent("inventory/hosts.yaml")
    try String(contentsOf: hosts, encoding: .utf8).replacing("-o ", with: "-o SendEnv=LANG -o ")
      .write(to: hosts, atomically: true, encoding: .utf8)
    let quiet = try fixture.helix("exec", "all", "--", "true")
    #expect(quiet.status == 0 && !quiet.errors.contains("helix.ssh"), "\(quiet.all)")
    let debug = try fixture.helix("exec", "--log-level", "debug", "all", "--", "true")
    #expect(debug.errors.contains("connecting with the system's ssh"), "\(debug.all)")
  }

  @Test("reuses the SSH control master across runs until --close")
  func reuse() throws {
    let fixture = try PersistentConnectionsFixture()
    defer { try? fixture.tearDown() }
    let first = try fixture.connect()
    #expect(first.errors.contains("connected"), "\(first.all)")
    #expect(fixture.controlMasterPIDs.count == 1)
    for master in fixture.controlMasterPIDs { try expectDetached(master, of: fixture) }

    let second = try fixture.helix("plan", "--keep-connections", "60s", "--log-level", "debug")
    #expect(second.output == first.output)
    #expect(!second.errors.contains("connected"), "\(second.all)")
    #expect(second.errors.contains("command sent"), "\(second.all)")
    let byDefault = try fixture.helix.with(["HELIX_KEEP_CONNECTIONS": "60s"])(
      "plan", "--log-level", "debug")
    #expect(!byDefault.errors.contains("connected"), "\(byDefault.all)")
    let plain = try fixture.helix("plan", "--log-level", "debug")
    #expect(plain.errors.contains("connected"), "\(plain.all)")

    let list = try fixture.helix("connections")
    #expect(list.status == 0 && list.output.contains("web-1"), "\(list.all)")
    let ended = try fixture.helix("connections", "--close")
    #expect(ended.status == 0 && ended.output.contains("closed"), "\(ended.all)")
    #expect(pollBlocking { fixture.controlMasterPIDs.isEmpty })
    #expect(try fixture.helix("connections").output == "No persistent connections.\n")
  }

  @Test("a killed SSH control master is replaced, and --keep-connections 0 closes the new one")
  func killedMaster() throws {
    let fixture = try PersistentConnectionsFixture()
    defer { try? fixture.tearDown() }
    _ = try fixture.connect()
    for master in fixture.controlMasterPIDs { kill(master, SIGKILL) }
    let next = try fixture.connect()
    #expect(next.errors.contains("connected"), "\(next.all)")
    #expect(fixture.controlMasterPIDs.count == 1)
    let last = try fixture.helix("plan", "--keep-connections", "0", "--log-level", "debug")
    #expect(last.errors.contains("connected"), "\(last.all)")
    #expect(try fixture.helix("connections").output == "No persistent connections.\n")
  }

  @Test("killing a run stops its remote command but not the control master")
  func killedRun() throws {
    let fixture = try PersistentConnectionsFixture()
    defer { try? fixture.tearDown() }
    _ = try fixture.connect()
    let masters = fixture.controlMasterPIDs
    let sleep = "sleep 600.\(UInt32.random(in: 1_000_000...9_999_999))"
    let run = try fixture.helix.start(["exec", "all", "--keep-connections", "60s", "--", sleep])
    #expect(pollBlocking { !fixture.processes(startingWith: sleep).isEmpty || !run.isRunning })
    kill(run.pid, SIGKILL)
    let result = run.finish()
    #expect(result.status == 128 + SIGKILL, "\(result.all)")
    #expect(pollBlocking { fixture.processes(startingWith: sleep).isEmpty })
    #expect(masters.count == 1 && fixture.controlMasterPIDs == masters)
  }

  /// Checks that the control master inherited no variable or open file from the run that started it.
  private func expectDetached(_ master: pid_t, of fixture: PersistentConnectionsFixture) throws {
    let environment = fixture.text(of: master, "environ")
    #expect(environment.contains("HOME=") && !environment.contains("tweet"))
    #expect(getsid(master) == master)
    let files = FileManager.default
    let sockets = try files.attributesOfItem(atPath: "\(fixture.folder.path)/run/helix-infra")
    #expect(sockets[.posixPermissions] as? Int == 0o700)
    let links = try files.contentsOfDirectory(atPath: "/proc/\(master)/fd").compactMap { name in
      try? files.destinationOfSymbolicLink(atPath: "/proc/\(master)/fd/\(name)")
    }
    // Expect exactly one pipe, which is the control master's log. The run's own output goes to files.
    let others = links.filter { !$0.hasPrefix("socket:") && $0 != "/dev/null" }
    #expect(others.count == 1 && others.allSatisfy { $0.hasPrefix("pipe:") }, "\(links)")
  }
}
