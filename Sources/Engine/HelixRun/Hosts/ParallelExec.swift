package import HelixModel
import Synchronization

/// Runs commands on many hosts independently, up to a parallelism limit.
package struct ParallelExec: Sendable {
  /// The outcome of the command on one host.
  package enum Outcome: Sendable, Hashable {
    case ended(CommandOutput)
    /// The command could not be sent, or the connection was lost before it exited.
    case unreachable(Diagnostic)
  }

  /// The result for one host.
  package struct Answer: Sendable, Hashable {
    package var host: HostName
    package var outcome: Outcome
    /// The duration, including the login but not the time in the queue.
    package var seconds: Double
    /// The output of a command that timed out.
    package var partialOutput: CommandOutput?

    package init(host: HostName, outcome: Outcome, seconds: Double) {
      self.host = host
      self.outcome = outcome
      self.seconds = seconds
    }
  }

  private let shells: HostShells
  private let parallelism: Int
  private let clock: any RunClock

  package init(shells: HostShells, parallelism: Int, clock: any RunClock = SystemClock()) {
    self.shells = shells
    self.parallelism = max(1, parallelism)
    self.clock = clock
  }

  /// Runs each host's command and calls `each` as results arrive.
  ///
  /// A stop request cancels running commands and starts no new ones. Hosts that did not finish have no result.
  package func run(
    _ commands: [(host: HostName, command: Command)], stop: StopRequest = StopRequest(),
    each: (Answer) async -> Void
  ) async {
    await withTaskGroup(of: LoopEvent.self) { group in
      var waiting = commands[...]
      var running = 0
      func beginNext() {
        guard !stop.isRequested, let (host, command) = waiting.popFirst() else { return }
        running += 1
        group.addTask { .ended(await answer(of: host, to: command)) }
      }
      group.addTask {
        await stop.waitForRequest()
        return .stopRequested
      }
      for _ in 0..<parallelism { beginNext() }
      while running > 0, let event = await group.next() {
        guard case .ended(let answer) = event else {
          group.cancelAll()
          continue
        }
        running -= 1
        if let answer { await each(answer) }
        beginNext()
      }
      group.cancelAll()
    }
  }
}

extension ParallelExec {
  /// An event that wakes the scheduling loop.
  private enum LoopEvent: Sendable {
    /// A command finished; the result is nil if it was cancelled.
    case ended(Answer?)
    case stopRequested
  }

  /// Runs a command on one host; returns nil if the task was cancelled.
  package func answer(of host: HostName, to command: Command) async -> Answer? {
    let start = clock.now
    let outcome: Outcome
    let partial = Mutex<CommandOutput?>(nil)
    var command: Command = command
    command.onTimeout = { output in partial.withLock { $0 = output } }
    do {
      outcome = .ended(try await shells.shell(to: host).run(command))
    } catch {
      if Task.isCancelled { return nil }
      outcome = .unreachable(shells.connectionError(of: host, error))
    }
    var answer = Answer(host: host, outcome: outcome, seconds: (clock.now - start).seconds)
    answer.partialOutput = partial.withLock { $0 }
    return answer
  }
}

/// One host's result in a parallel query.
///
/// This is a class because optimised Swift 6.3 builds corrupt a tuple that contains a `Result` when a task group's
/// child returns it.
final class HostAnswer<Value: Sendable>: Sendable {
  let host: HostName
  let value: Value

  init(_ host: HostName, _ value: Value) {
    self.host = host
    self.value = value
  }
}
