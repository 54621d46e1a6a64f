import Glibc
import HelixModel
import HelixSystem

/// A temporary directory for a master's control socket, accessible only to the current user.
struct PrivateFolder: Sendable {
  /// The length limit for the parent directory's path.
  ///
  /// A socket path must fit in 108 bytes, including the temporary suffix that ssh appends.
  private static let parentPathLengthLimit = 80

  let path: String

  /// The master's control socket.
  var socket: String { "\(path)/s" }
  var knownHosts: String { "\(path)/known_hosts" }
  /// The paths of the askpass script and its two named pipes.
  var askPassProgram: String { "\(path)/ask" }
  var promptPipePath: String { "\(path)/question" }
  var answerPipePath: String { "\(path)/answer" }

  /// Creates the directory.
  ///
  /// This method and the methods below perform blocking I/O.
  static func make(runtimeFolder: String?) -> Result<PrivateFolder, SystemError> {
    let places = [runtimeFolder, "/tmp"].compactMap { $0 }
      .filter { $0.hasPrefix("/") && $0.utf8.count < parentPathLengthLimit }
    var failure = SystemError(code: ENOENT)
    for place in places {
      var template = Array("\(place)/helix-ssh-XXXXXX".utf8CString)
      guard mkdtemp(&template) == nil else {
        return .success(
          PrivateFolder(
            path: String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self))
        )
      }
      failure = .current
    }
    return .failure(failure)
  }

  /// Writes a known_hosts file that contains the pinned key and the revoked keys.
  func write(
    _ key: HostKey, revoking revoked: [KnownHosts.KnownKey], _ name: String
  ) -> Result<Void, SystemError> {
    let lines = [("", key)] + revoked.map { ("@revoked ", $0.key) }
    let text = lines.map { "\($0)\(name) \($1.algorithm) \(Base64.encode($1.blob))\n" }
    return Result { () throws(SystemError) in
      try LocalFile.create(knownHosts, text.joined().utf8)
    }
  }

  /// Creates the askpass script and its named pipes.
  func writeAskPass() -> Result<Void, SystemError> {
    for pipe in [promptPipePath, answerPipePath] where mkfifo(pipe, 0o600) != 0 {
      return .failure(.current)
    }
    return Result { () throws(SystemError) in
      try LocalFile.create(askPassProgram, AskPassServer.script.utf8, mode: 0o700)
    }
  }

  /// Removes the directory and its files.
  ///
  /// The removal is not recursive, because ssh creates no subdirectories.
  func remove() {
    for name in LocalFile.names(in: path) { unlink("\(path)/\(name)") }
    rmdir(path)
  }
}
