import Foundation
import TestSupport
import Testing

/// An sshd of our own, a project with one host on it, and a home for whoever runs the program.
private final class ConnectionDaemonFixture {
  static let sshd = "/usr/sbin/sshd"
  static let isPossible =
    FileManager.default.isExecutableFile(atPath: sshd)
    || ProcessInfo.processInfo.environment["CI"] == "true"

  let folder: URL
  private let server: RunningProcess

  init() throws {
    let folder = FileManager.default.temporaryDirectory
      .appendingPathComponent("helix-kept-\(UUID().uuidString.prefix(8))")
    let port = Int.random(in: 20_000..<30_000)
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
      let made = try run("/usr/bin/ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", path])
      try #require(made.status == 0, "\(made.all)")
    }
    let hostKey = try String(contentsOf: folder.appendingPathComponent("host.pub"), encoding: .utf8)
    try write("[127.0.0.1]:\(port) \(hostKey)", to: "known_hosts")
    try write(
      """
      Port \(port)
      ListenAddress 127.0.0.1
      PidFile none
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
            ansible_host: 127.0.0.1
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
    server = try RunningProcess(Self.sshd, ["-D", "-e", "-f", "\(folder.path)/sshd_config"])
  }

  /// Runs the program in the project.
  func helix(_ arguments: String..., keepingByDefault time: String = "") throws -> ProcessResult {
    try run(
      "/usr/bin/env", Self.withoutTracing + [helixInfra] + arguments, in: folder,
      environment: [
        "PATH": "/usr/bin:/bin", "HOME": folder.path, "USER": NSUserName(),
        "XDG_RUNTIME_DIR": folder.appendingPathComponent("run").path, "HELIX_CANARY": "tweet",
        "HELIX_KEEP_CONNECTIONS": time,
      ])
  }

  /// Root may look into every process; without these rights, only into those that let their user.
  private static let withoutTracing =
    geteuid() == 0 ? ["setpriv", "--bounding-set", "-sys_ptrace,-sys_admin,-perfmon"] : []

  /// What a process of the same user, with the same rights, may read of another one's memory.
  func look(into process: pid_t) throws -> ProcessResult {
    try run("/usr/bin/env", Self.withoutTracing + ["cat", "/proc/\(process)/environ"])
  }

  /// A process that hides nothing, and has the rights of ours.
  func openProcess() throws -> RunningProcess {
    try RunningProcess("/usr/bin/env", Self.withoutTracing + ["sleep", "60"])
  }

  /// Ends everything.
  func end() throws {
    kill(server.pid, SIGTERM)
    _ = server.finish()
    try FileManager.default.removeItem(at: folder)
  }

  /// The process numbers of our daemons.
  var daemons: [pid_t] {
    let all = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
    return all.compactMap { pid_t($0) }.filter { process in
      self.text(of: process, "cmdline").contains("keep-connections")
        && self.text(of: process, "environ").contains(folder.path)
    }
  }

  /// A file of a process in /proc, its zeros made spaces.
  func text(of process: pid_t, _ name: String) -> String {
    let data = FileManager.default.contents(atPath: "/proc/\(process)/\(name)") ?? Data()
    return String(decoding: data.map { $0 == 0 ? 32 : $0 }, as: UTF8.self)
  }
}

@Suite(
  "persistent connections", .timeLimit(.minutes(2)),
  .enabled(if: ConnectionDaemonFixture.isPossible, "sshd is not installed"),
  .enabled(if: geteuid() == 0, "only root can inspect the daemon in /proc"))
struct PersistentConnectionsTests {
  @Test("the next plan does not log in; the daemon has nothing of its run, and stops on --close")
  func keeping() throws {
    let fixture = try ConnectionDaemonFixture()
    defer { try? fixture.end() }
    var first = try fixture.helix("plan", "--keep-connections", "60s", "--log-level", "debug")
    // sshd may still be starting.
    for _ in 0..<50 where first.all.contains("refused") {
      usleep(100_000)
      first = try fixture.helix("plan", "--keep-connections", "60s", "--log-level", "debug")
    }
    #expect(first.errors.contains("connected"), "\(first.all)")
    let second = try fixture.helix("plan", "--keep-connections", "60s", "--log-level", "debug")
    #expect(second.output == first.output)
    #expect(!second.errors.contains("connected"), "\(second.all)")
    #expect(second.errors.contains("command sent"), "\(second.all)")
    let byDefault = try fixture.helix("plan", "--log-level", "debug", keepingByDefault: "60s")
    #expect(!byDefault.errors.contains("connected"), "\(byDefault.all)")
    let plain = try fixture.helix("plan", "--log-level", "debug")
    #expect(plain.errors.contains("connected"), "\(plain.all)")

    let daemons = fixture.daemons
    #expect(daemons.count == 1)
    for daemon in daemons { try look(at: daemon, of: fixture) }
    let list = try fixture.helix("connections")
    #expect(list.output.contains("web-1"), "\(list.all)")
    let ended = try fixture.helix("connections", "--close")
    #expect(ended.output.contains("closed"), "\(ended.all)")
    #expect(waited { fixture.daemons.isEmpty })
    #expect(try fixture.helix("connections").output == "No persistent connections.\n")
  }

  @Test("a killed daemon is replaced, and --keep-connections 0 stops the new one")
  func killing() throws {
    let fixture = try ConnectionDaemonFixture()
    defer { try? fixture.end() }
    for _ in 0..<50 where fixture.daemons.isEmpty {
      _ = try fixture.helix("plan", "--keep-connections", "60s")
    }
    for daemon in fixture.daemons { kill(daemon, SIGKILL) }
    var next = try fixture.helix("plan", "--keep-connections", "60s", "--log-level", "debug")
    for _ in 0..<50 where next.all.contains("refused") {
      usleep(100_000)
      next = try fixture.helix("plan", "--keep-connections", "60s", "--log-level", "debug")
    }
    #expect(next.errors.contains("connected"), "\(next.all)")
    #expect(fixture.daemons.count == 1)
    let last = try fixture.helix("plan", "--keep-connections", "0", "--log-level", "debug")
    #expect(last.errors.contains("connected"), "\(last.all)")
    #expect(waited { fixture.daemons.isEmpty })
  }

  /// Nothing of the run that started it is in the daemon's hands, and nothing of it can be dumped.
  private func look(at daemon: pid_t, of fixture: ConnectionDaemonFixture) throws {
    #expect(fixture.text(of: daemon, "cmdline") == "helix-infra keep-connections ")
    #expect(!fixture.text(of: daemon, "environ").contains("tweet"))
    #expect(getsid(daemon) == daemon)
    let files = FileManager.default
    #expect(try files.destinationOfSymbolicLink(atPath: "/proc/\(daemon)/cwd") == "/")
    let limits = fixture.text(of: daemon, "limits")
    let cores = limits.split(separator: "\n").first { $0.hasPrefix("Max core file size") }
    #expect(cores?.split(separator: " ").dropFirst(4).prefix(2) == ["0", "0"])
    // What cannot be dumped belongs to root in /proc, and cannot be looked into.
    var status = stat()
    stat("/proc/\(daemon)/environ", &status)
    #expect(status.st_uid == 0)
    #expect(try fixture.look(into: daemon).status != 0)
    let open = try fixture.openProcess()
    // It has to give its rights up first.
    #expect(try waited { try fixture.look(into: open.pid).status == 0 })
    kill(open.pid, SIGKILL)
    _ = open.finish()
    let descriptors = try files.contentsOfDirectory(atPath: "/proc/\(daemon)/fd")
    let links = descriptors.compactMap { name in
      try? files.destinationOfSymbolicLink(atPath: "/proc/\(daemon)/fd/\(name)")
    }
    let foreign = links.filter { link in
      !["socket:", "anon_inode:", "/dev/null"].contains { link.hasPrefix($0) }
    }
    #expect(foreign.isEmpty)
  }
}
