private import CHelixSystem
import Glibc
package import HelixModel

/// Starts a program of this machine with the descriptors that it is given and none of ours beside.
package struct ProcessLauncher {
  /// What one of the program's descriptors is.
  package enum Stream {
    case descriptor(Int32)
    /// The same as here.
    case inherited
    /// `/dev/null`.
    case nothing
  }

  /// POSIX_SPAWN_SETSID, which glibc's headers show only to GNU sources.
  private static let ownSession: Int16 = 0x80

  private let program: String
  private let arguments: [String]
  private let environment: [String]
  private let streams: [Stream]
  private let hasOwnSession: Bool

  /// - Parameters:
  ///   - program: Looked for in `PATH` unless it has a slash.
  ///   - arguments: The program's own name for itself comes first.
  ///   - environment: `NAME=value`.
  ///   - streams: The program's descriptors, from 0 on.
  ///   - hasOwnSession: With a session of its own, neither the terminal nor its Ctrl-C reaches it.
  package init(
    program: String, arguments: [String], environment: [String], streams: [Stream],
    hasOwnSession: Bool
  ) {
    self.program = program
    self.arguments = arguments
    self.environment = environment
    self.streams = streams
    self.hasOwnSession = hasOwnSession
  }

  /// Starts it; whoever does so must wait for its end.
  ///
  /// - Returns: The process.
  package func run() throws(SystemError) -> Int32 {
    // An ignored SIGCHLD is inherited, and makes the kernel discard exit statuses: wait(2), NOTES.
    signal(SIGCHLD, SIG_DFL)
    var actions = fileActions()
    defer { posix_spawn_file_actions_destroy(&actions) }
    var attributes = attributes()
    defer { posix_spawnattr_destroy(&attributes) }
    let argv = arguments.map { strdup($0) } + [nil]
    let envp = environment.map { strdup($0) } + [nil]
    defer { for text in argv + envp { free(text) } }
    var id: Int32 = 0
    let code = posix_spawnp(&id, program, &actions, &attributes, argv, envp)
    guard code == 0 else { throw SystemError(code: code) }
    return id
  }

  private func fileActions() -> posix_spawn_file_actions_t {
    var actions = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    for (stream, number) in zip(streams, Int32(0)...) {
      switch stream {
      case .descriptor(let descriptor):
        posix_spawn_file_actions_adddup2(&actions, descriptor, number)
      case .inherited: continue
      case .nothing: posix_spawn_file_actions_addopen(&actions, number, "/dev/null", O_RDWR, 0)
      }
    }
    // Ours all close on exec; this is for those of whoever started us.
    posix_spawn_file_actions_addclosefrom_np(&actions, Int32(streams.count))
    return actions
  }

  private func attributes() -> posix_spawnattr_t {
    var attributes = posix_spawnattr_t()
    posix_spawnattr_init(&attributes)
    // Our threads block signals, and a child would go on doing so.
    var signals = sigset_t()
    sigemptyset(&signals)
    posix_spawnattr_setsigmask(&attributes, &signals)
    sigfillset(&signals)
    posix_spawnattr_setsigdefault(&attributes, &signals)
    let flags = Int16(POSIX_SPAWN_SETSIGMASK) | Int16(POSIX_SPAWN_SETSIGDEF)
    posix_spawnattr_setflags(&attributes, hasOwnSession ? flags | Self.ownSession : flags)
    return attributes
  }
}

/// The exit status out of what `waitpid` tells: 128 + n when signal n ended the process.
package func exitStatus(_ status: Int32) -> Int {
  let signal = Int(status & 0x7f)
  return signal == 0 ? Int(status >> 8) & 0xff : 128 + signal
}

/// Why the system refused something.
package struct SystemError: Error, Hashable, Sendable {
  package let code: Int32

  package init(code: Int32) { self.code = code }

  /// What the last call of this thread failed with.
  package static var current: SystemError { SystemError(code: errno) }

  package var reason: String { String(cString: strerror(code)).lowercased() }

  /// The error for people, about this machine.
  package func diagnostic(_ summary: String, remedy: String? = nil) -> Diagnostic {
    Diagnostic(summary, reason: reason, remedy: remedy, at: .host(.controller, address: nil))
  }
}
