import Glibc
package import HelixModel
import HelixSystem

/// A connection that stays open between runs.
package struct PersistentConnection: Hashable, Sendable {
  package var host: HostName
  /// The login target as `user@address`, including the port if it is not 22.
  package var target: String
  /// The time since the login.
  package var age: Duration
  /// The time since the last command.
  package var idle: Duration
}

/// The private directory with the control sockets of a user's persistent connections.
package struct PersistentConnections: Sendable {
  let environment: OpenSSHEnvironment

  /// The connections of the current user.
  package init() { self.init(environment: .current) }

  init(environment: OpenSSHEnvironment) { self.environment = environment }

  /// Returns the open connections, sorted by host.
  ///
  /// - Throws: a `Diagnostic` when the directory is not private.
  package func list() async throws -> [PersistentConnection] {
    let paths = try await recordPaths()
    let all = await blocking { paths.compactMap { PersistentMaster(recordPath: $0).connection } }
    return all.sorted { ($0.host, $0.target) < ($1.host, $1.target) }
  }

  /// Closes all persistent connections.
  ///
  /// - Throws: a `Diagnostic` when the directory is not private.
  package func closeAll() async throws {
    let masters = try await recordPaths()
    await withTaskGroup(of: Void.self) { group in
      for recordPath in masters {
        group.addTask { await PersistentMaster(recordPath: recordPath).remove() }
      }
    }
  }

  private func recordPaths() async throws -> [String] {
    try await blocking {
      Result {
        let directory = directory
        let names = LocalFile.names(in: directory).filter {
          $0.hasSuffix(PersistentMaster.recordSuffix)
        }
        if !names.isEmpty { try Self.requirePrivate(directory) }
        return names.map { "\(directory)/\($0)" }
      }
    }.get()
  }
}

// MARK: - The directory

extension PersistentConnections {
  /// The socket directory, which is normally `$XDG_RUNTIME_DIR/helix-infra`.
  ///
  /// If the runtime directory is unset or not private, a directory in /tmp is used instead.
  private var directory: String {
    if let runtime = environment["XDG_RUNTIME_DIR"], runtime.hasPrefix("/"),
      Self.permissionProblem(of: runtime) == nil
    {
      return "\(runtime)/helix-infra"
    }
    return "/tmp/helix-infra-\(geteuid())"
  }

  /// Creates the directory if it is missing, and returns its path.
  ///
  /// This method performs blocking I/O.
  func prepareDirectory() throws(Diagnostic) -> String {
    let directory = directory
    mkdir(directory, 0o700)
    try Self.requirePrivate(directory)
    return directory
  }

  private static func requirePrivate(_ directory: String) throws(Diagnostic) {
    guard let exposure = permissionProblem(of: directory) else { return }
    throw Diagnostic(
      "cannot store SSH control sockets in \(directory)",
      reason: "\(exposure), so other users could use the connections",
      remedy: "remove the directory, or set XDG_RUNTIME_DIR to a directory that you own with mode"
        + " 700")
  }

  /// Returns the reason that a directory is not private, or nil if it is private.
  ///
  /// Other users could use or replace the sockets in a non-private directory.
  private static func permissionProblem(of path: String) -> String? {
    var status = stat()
    guard lstat(path, &status) == 0 else { return SystemError.current.reason }
    guard status.st_mode & S_IFMT == S_IFDIR else { return "the path is not a directory" }
    guard status.st_uid == geteuid() else {
      return "the directory is owned by UID \(status.st_uid)"
    }
    let mode = status.st_mode & 0o777
    return mode & 0o077 == 0 ? nil : "the directory has mode \(String(mode, radix: 8))"
  }
}
