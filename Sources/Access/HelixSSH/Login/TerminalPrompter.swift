private import CLibSSH2
import Dispatch
import Glibc
package import HelixModel

/// Prompts the user on the controlling terminal or through `SSH_ASKPASS`.
package final class TerminalPrompter: Prompter {
  private let terminal: String
  private let askpass: AskPass
  private let interrupt: @Sendable () -> Void
  /// A dedicated serial queue, so that prompts appear one at a time and do not block other work.
  private let queue = DispatchQueue(label: "helix.ssh.prompter", qos: .userInitiated)

  /// Creates a prompter that uses this process's terminal and askpass environment variables.
  package convenience init() { self.init(terminal: "/dev/tty", askpass: AskPass()) }

  /// - Parameters:
  ///   - terminal: The terminal's path.
  ///   - askpass: The askpass configuration.
  ///   - interrupt: The Ctrl-C handler, called after the terminal is restored.
  init(
    terminal: String, askpass: AskPass,
    interrupt: @escaping @Sendable () -> Void = { kill(getpid(), SIGINT) }
  ) {
    self.terminal = terminal
    self.askpass = askpass
    self.interrupt = interrupt
  }

  package func ask(_ question: String) async throws(PromptFailure) -> SecretValue {
    try await ask(question, isHidden: true)
  }

  /// Whether a terminal or an askpass program is available.
  package var canAsk: Bool {
    SecretTerminal(path: terminal) != nil || askpass.program(hasTerminal: false) != nil
  }

  /// Prompts for a line of input, which is echoed unless `isHidden` is set.
  package func ask(
    _ question: String, isHidden: Bool
  ) async throws(PromptFailure) -> SecretValue {
    guard let stop = CancellationSignal() else { throw .unavailable }
    let answer = await withTaskCancellationHandler {
      await withCheckedContinuation { continuation in
        queue.async {
          continuation.resume(returning: self.readAnswer(question, isHidden: isHidden, stop))
        }
      }
    } onCancel: {
      stop.cancel()
    }
    return try answer.get()
  }

  /// Prompts for a secret and blocks the calling thread; returns nil if there is no answer.
  package func askAndWait(_ question: String) -> SecretValue? {
    guard let stop = CancellationSignal() else { return nil }
    return try? queue.sync { readAnswer(question, isHidden: true, stop) }.get()
  }

  private func readAnswer(
    _ question: String, isHidden: Bool, _ stop: CancellationSignal
  ) -> Result<SecretValue, PromptFailure> {
    guard !stop.isCancelled else { return .failure(.declined) }
    let terminal = SecretTerminal(path: terminal)
    if let program = askpass.program(hasTerminal: terminal != nil) {
      return AskPass.run(program, question, stop)
    }
    guard let terminal else { return .failure(.unavailable) }
    switch terminal.ask(question, isHidden: isHidden, stop) {
    case .typed(let answer): return .success(answer)
    case .endOfInput: return .failure(.declined)
    case .interrupted:
      interrupt()
      return .failure(.declined)
    }
  }
}

/// Cancels a blocking wait from another thread.
final class CancellationSignal: Sendable {
  let descriptor: Int32

  init?() {
    descriptor = eventfd(0, Int32(EFD_CLOEXEC | EFD_NONBLOCK))
    if descriptor < 0 { return nil }
  }

  deinit { close(descriptor) }

  func cancel() {
    var one: UInt64 = 1
    _ = write(descriptor, &one, MemoryLayout<UInt64>.size)
  }

  var isCancelled: Bool {
    var event = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
    return poll(&event, 1, 0) > 0
  }

  /// Blocks until a descriptor is readable; returns false if cancelled.
  func waitReadable(_ other: Int32) -> Bool {
    var events = [
      pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0),
      pollfd(fd: other, events: Int16(POLLIN), revents: 0),
    ]
    while poll(&events, 2, -1) < 0, errno == EINTR {}
    return events[0].revents == 0 && events[1].revents != 0
  }
}

/// Prompts the local user for a secret.
package protocol Prompter: Sendable {
  /// Prompts the user and returns the answer; concurrent prompts are serialized.
  ///
  /// - Parameter question: A single line, displayed verbatim.
  /// - Returns: The answer without the trailing newline.
  /// - Throws: A `PromptFailure` when there is no answer. Cancelling the task cancels the prompt.
  func ask(_ question: String) async throws(PromptFailure) -> SecretValue
}

/// The reason that a prompt returned no answer.
package enum PromptFailure: Error, Hashable, Sendable {
  /// Neither a terminal nor an askpass program is available.
  case unavailable
  /// The user dismissed the prompt, or the run was stopped.
  case declined
}
