import Dispatch
import Synchronization

/// Shares one task among concurrent callers, so that they all receive the same value or error.
///
/// An instance is confined to one actor, and runs the task on that actor.
final class SharedTask<Value: Sendable> {
  private var task: Task<Void, Never>?
  private var waiters: [Promise<Value>] = []

  /// Returns the result of the shared task, starting the task if it is not running.
  ///
  /// Cancelling a caller does not cancel the task.
  func value(
    isolation: isolated (any Actor) = #isolation, _ make: @escaping () async throws -> Value
  ) async throws -> Value {
    let answer = Promise<Value>()
    waiters.append(answer)
    if task == nil {
      task = Task {
        _ = isolation
        await runAndNotifyWaiters(make)
      }
    }
    return try await answer.value()
  }

  private func runAndNotifyWaiters(_ make: () async throws -> Value) async {
    let result: Result<Value, any Error>
    do {
      result = .success(try await make())
    } catch {
      result = .failure(error)
    }
    task = nil
    let answers = waiters
    waiters = []
    for answer in answers { answer.settle(result) }
  }

  /// Cancels the running task and waits for it to finish.
  func cancel() async {
    task?.cancel()
    await task?.value
  }
}

/// The queue for blocking calls, such as name resolution and file I/O.
private let blockingQueue = DispatchQueue(
  label: "helix.ssh.blocking", qos: .userInitiated, attributes: .concurrent)

/// Runs a blocking call outside the event loops and the cooperative thread pool.
func blocking<Value: Sendable>(_ call: @escaping @Sendable () -> Value) async -> Value {
  await withCheckedContinuation { continuation in
    blockingQueue.async { continuation.resume(returning: call()) }
  }
}

/// A one-shot result that a single task awaits; the first call to `settle` determines the value.
///
/// Cancelling the waiting task settles the promise with `CancellationError`.
final class Promise<Value: Sendable>: Sendable {
  private enum State {
    case open
    case waiting(CheckedContinuation<Value, any Error>)
    case settled(Result<Value, any Error>)
  }

  private let state = Mutex<State>(.open)

  /// Sets the result; returns false if it was already set.
  @discardableResult
  func settle(_ result: Result<Value, any Error>) -> Bool {
    let (first, waiter) = state.withLock {
      state -> (Bool, CheckedContinuation<Value, any Error>?) in
      switch state {
      case .settled: return (false, nil)
      case .open:
        state = .settled(result)
        return (true, nil)
      case .waiting(let waiter):
        state = .settled(result)
        return (true, waiter)
      }
    }
    waiter?.resume(with: result)
    return first
  }

  /// Waits for the result; only one task may call this method.
  func value() async throws -> Value {
    try await withTaskCancellationHandler {
      try await withCheckedThrowingContinuation { continuation in
        let settled = state.withLock { state -> Result<Value, any Error>? in
          if case .settled(let result) = state { return result }
          state = .waiting(continuation)
          return nil
        }
        if let settled { continuation.resume(with: settled) }
      }
    } onCancel: {
      settle(.failure(CancellationError()))
    }
  }

  /// Waits for the result; on timeout, `otherwise` determines the result.
  func value(
    within limit: Duration, on loop: EventLoop, otherwise result: Result<Value, any Error>
  ) async throws -> Value {
    let timer = loop.schedule(after: limit) { self.settle(result) }
    defer { loop.cancel(timer) }
    return try await value()
  }
}

extension [CheckedContinuation<Void, Never>] {
  /// Resumes and removes all continuations.
  mutating func resumeAll() {
    let waiting = self
    self = []
    for continuation in waiting { continuation.resume() }
  }
}
