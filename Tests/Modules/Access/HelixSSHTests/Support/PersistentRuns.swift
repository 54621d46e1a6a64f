import Foundation
import HelixModel
import TestSupport

@testable import HelixSSH

/// Simulates runs that share persistent connections in a temporary runtime directory.
final class PersistentRuns: Sendable {
  let runtimeDirectory: String
  let events = EventLog()

  init() throws {
    // Keep the path short, because socket paths have a length limit.
    runtimeDirectory = "/tmp/helix-run-\(UUID().uuidString.prefix(8))"
    try FileManager.default.createDirectory(
      atPath: runtimeDirectory, withIntermediateDirectories: false,
      attributes: [.posixPermissions: 0o700])
  }

  deinit { try? FileManager.default.removeItem(atPath: runtimeDirectory) }

  var directory: String { "\(runtimeDirectory)/helix-infra" }
  var sockets: [String] { fileNames.filter { $0.hasSuffix(".mux") }.map { "\(directory)/\($0)" } }
  var fileNames: [String] {
    (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
  }

  func connections(path: String = "/usr/bin:/bin") -> PersistentConnections {
    PersistentConnections(
      environment: OpenSSHEnvironment(lines: [
        "XDG_RUNTIME_DIR=\(runtimeDirectory)", "PATH=\(path)",
      ]))
  }

  /// Returns the shell provider for a new run.
  func start(
    _ server: SSHServer, keep: Duration = .seconds(120), policy: HostKeyPolicy = .strict,
    path: String = "/usr/bin:/bin", prompter: any Prompter = ScriptedPrompter([])
  ) -> SSHShellProvider {
    SSHShellProvider(
      hostKeys: policy, local: server.local, prompter: prompter, keepFor: keep,
      in: connections(path: path), report: events.add)
  }

  /// Runs one command on each host, ends the run, and returns the number of new logins.
  @discardableResult
  func complete(_ run: SSHShellProvider, on hosts: HelixModel.Host...) async throws -> Int {
    let before = events.logins
    do {
      for host in hosts {
        let result = try await run.shell(to: host).run(Command("echo in", become: .never))
        guard result.output == "in\n" else { throw Diagnostic("unexpected result: \(result)") }
      }
    } catch {
      await run.closeAll()
      throw error
    }
    await run.closeAll()
    return events.logins - before
  }

  /// Returns the PIDs of the masters, from `ssh -O check`.
  func masterPIDs() throws -> [pid_t] {
    try sockets.compactMap { socket in
      let answer = try runLocally(SSHClient.program, "-F", "none", "-S", socket, "-O", "check", "h")
      return answer.firstMatch(of: /pid=(\d+)/).flatMap { pid_t($0.1) }
    }
  }
}
