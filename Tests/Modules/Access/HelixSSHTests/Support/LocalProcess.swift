import Foundation
import HelixModel

@testable import HelixSSH

/// A child process for tests.
///
/// Foundation's `Process` is not used, because it detects an exit when a descriptor closes. A long-lived sshd could
/// inherit that descriptor and block other tests.
///
/// The process is reaped immediately, because a zombie would prevent Swift Testing's exit tests from detecting the exit
/// of their child processes.
final class LocalProcess: Sendable {
  private let id: pid_t
  private let hasEnded = Lock(false)
  private let exitSemaphore = DispatchSemaphore(value: 0)

  /// - Parameters:
  ///   - command: The program's path and its arguments.
  ///   - log: The file that receives the program's output.
  /// - Throws: A `Diagnostic` when the program cannot be started.
  init(_ command: [String], log: String) throws {
    var actions = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    defer { posix_spawn_file_actions_destroy(&actions) }
    posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0)
    posix_spawn_file_actions_addopen(&actions, 1, log, O_WRONLY | O_CREAT | O_TRUNC, 0o600)
    posix_spawn_file_actions_adddup2(&actions, 1, 2)
    // Close inherited descriptors, because the child may outlive the tests. `timeout` below limits the child's
    // lifetime.
    for descriptor: Int32 in 3..<256 { posix_spawn_file_actions_addclose(&actions, descriptor) }
    // Clear the signal mask, which the child would otherwise inherit from Swift's threads.
    var attributes = posix_spawnattr_t()
    posix_spawnattr_init(&attributes)
    defer { posix_spawnattr_destroy(&attributes) }
    var none = sigset_t()
    sigemptyset(&none)
    posix_spawnattr_setsigmask(&attributes, &none)
    posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK))
    let command = ["/usr/bin/timeout", "900"] + command
    var arguments = command.map { strdup($0) } + [nil]
    defer { for argument in arguments { free(argument) } }
    var id: pid_t = 0
    let code = posix_spawn(&id, command[0], &actions, &attributes, &arguments, environ)
    guard code == 0 else { throw Diagnostic("cannot start \(command[0]): error \(code)") }
    self.id = id
    Thread.detachNewThread { [id, hasEnded, exitSemaphore] in
      var info = siginfo_t()
      while waitid(P_PID, id_t(id), &info, WEXITED | WNOWAIT) != 0, errno == EINTR {}
      hasEnded.withLock { hasEnded in
        var status: Int32 = 0
        waitpid(id, &status, 0)
        hasEnded = true
      }
      exitSemaphore.signal()
    }
  }

  var isRunning: Bool { !hasEnded.withLock { $0 } }

  /// Sends SIGTERM if the process is still running.
  func terminate() {
    hasEnded.withLock { hasEnded in
      if !hasEnded { kill(id, SIGTERM) }
    }
  }

  /// Blocks until the process exits.
  func wait() {
    exitSemaphore.wait()
    exitSemaphore.signal()
  }
}
