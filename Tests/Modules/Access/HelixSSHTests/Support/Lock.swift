import Synchronization

/// A `Mutex` that tasks and threads can capture.
final class Lock<State: Sendable>: Sendable {
  private let mutex: Mutex<State>

  init(_ state: State) { mutex = Mutex(state) }

  func withLock<Result: Sendable>(_ body: (inout State) -> Result) -> Result {
    mutex.withLock { body(&$0) }
  }
}
