private import CHelixSystem
import Glibc
package import HelixModel

/// Spawns a local process that inherits only the specified file descriptors.
package struct ProcessLauncher {
  /// The target of one of the child's file descriptors.
  package enum Stream {
    case descriptor(Int32)
    /// The parent's descriptor with the same number.
    case inherited
    /// `/dev/null`.
    case nothing
  }

  /// POSIX_SPAWN_SETSID, which glibc defines only with `_GNU_SOURCE`.
  private static let newSessionFlag: Int16 = 0x80

  private let program: String
  private let arguments: [String]
  private let environment: [String]
  private let streams: [Stream]
  private let hasOwnSession: Bool

  /// - Parameters:
  ///   - program: The executable, which is looked up in `PATH` unless it contains a slash.
  ///   - arguments: The arguments, including `argv[0]`.
  ///   - environment: The variables, as `NAME=value`.
  ///   - streams: The child's file descriptors, starting at 0.
  ///   - hasOwnSession: Whether to start a new session, which detaches the child from the terminal and from Ctrl-C.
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

  /// Spawns the process and returns its PID; the caller must reap it.
  package func run() throws(SystemError) -> Int32 {
    // Reset SIGCHLD in case the parent ignored it, which would make the kernel discard exit statuses. See wait(2),
    // NOTES.
    signal(SIGCHLD, SIG_DFL)
    var actions = fileActions()
    defer { posix_spawn_file_actions_destroy(&actions) }
    var attributes = spawnAttributes()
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
    // Close descriptors inherited from our parent. Descriptors opened by this process are already close-on-exec.
    posix_spawn_file_actions_addclosefrom_np(&actions, Int32(streams.count))
    return actions
  }

  private func spawnAttributes() -> posix_spawnattr_t {
    var attributes = posix_spawnattr_t()
    posix_spawnattr_init(&attributes)
    // Reset the signal mask, so that the child does not inherit the signals blocked by our threads.
    var signals = sigset_t()
    sigemptyset(&signals)
    posix_spawnattr_setsigmask(&attributes, &signals)
    sigfillset(&signals)
    posix_spawnattr_setsigdefault(&attributes, &signals)
    let flags = Int16(POSIX_SPAWN_SETSIGMASK) | Int16(POSIX_SPAWN_SETSIGDEF)
    posix_spawnattr_setflags(&attributes, hasOwnSession ? flags | Self.newSessionFlag : flags)
    return attributes
  }
}

/// Converts a `waitpid` status to an exit status, which is 128 + n if signal n terminated the process.
package func exitStatus(_ status: Int32) -> Int {
  let signal = Int(status & 0x7f)
  return signal == 0 ? Int(status >> 8) & 0xff : 128 + signal
}

/// The `errno` value of a failed system call.
package struct SystemError: Error, Hashable, Sendable {
  package let code: Int32

  package init(code: Int32) { self.code = code }

  /// The calling thread's current `errno`.
  package static var current: SystemError { SystemError(code: errno) }

  package var reason: String { String(cString: strerror(code)).lowercased() }

  /// Returns a diagnostic for the local machine with this error as its reason.
  package func diagnostic(_ summary: String, remedy: Remedy? = nil) -> Diagnostic {
    Diagnostic(summary, reason: reason, remedy: remedy, at: .host(.controller, address: nil))
  }
}
