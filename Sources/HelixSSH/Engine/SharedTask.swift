import Dispatch
import Glibc

/// Makes something for all who ask for it meanwhile: they get the same one, or the same error.
///
/// It lives in an actor, and works there.
final class SharedTask<Value: Sendable> {
  private var making: Task<Void, Never>?
  private var waiting: [Promise<Value>] = []

  /// What the attempt under way makes, or a new one; whoever is cancelled leaves it to the others.
  func value(
    isolation: isolated (any Actor) = #isolation, _ make: @escaping () async throws -> Value
  ) async throws -> Value {
    let answer = Promise<Value>()
    waiting.append(answer)
    if making == nil {
      making = Task {
        _ = isolation
        await finish(make)
      }
    }
    return try await answer.value()
  }

  private func finish(_ make: () async throws -> Value) async {
    let result: Result<Value, any Error>
    do {
      result = .success(try await make())
    } catch {
      result = .failure(error)
    }
    making = nil
    let answers = waiting
    waiting = []
    for answer in answers { answer.settle(result) }
  }

  /// Cancels the attempt under way and waits until it has ended.
  func cancel() async {
    making?.cancel()
    await making?.value
  }
}

/// The queue on which calls that may block run: name resolution and files.
private let blockingQueue = DispatchQueue(
  label: "helix.ssh.blocking", qos: .userInitiated, attributes: .concurrent)

/// Runs a blocking call away from the event loops and from Swift's own threads.
func blocking<Value: Sendable>(_ call: @escaping @Sendable () -> Value) async -> Value {
  await withCheckedContinuation { continuation in
    blockingQueue.async { continuation.resume(returning: call()) }
  }
}

/// State that several threads share, behind a pthread mutex.
///
/// Not `Synchronization.Mutex`: the thread sanitizer does not see it on Linux.
// @unchecked: 'state' is only touched between lock and unlock of 'mutex'.
final class Lock<State>: @unchecked Sendable {
  private let mutex: UnsafeMutablePointer<pthread_mutex_t>
  private var state: State

  init(_ state: sending State) {
    self.state = state
    mutex = .allocate(capacity: 1)
    mutex.initialize(to: pthread_mutex_t())
    pthread_mutex_init(mutex, nil)
  }

  deinit {
    pthread_mutex_destroy(mutex)
    mutex.deallocate()
  }

  /// Runs the body while no other thread can; the body must not block or call out.
  func withLock<Result>(_ body: (inout State) -> sending Result) -> sending Result {
    pthread_mutex_lock(mutex)
    defer { pthread_mutex_unlock(mutex) }
    return body(&state)
  }
}

/// A result that several parties may settle, the first one winning, and one task waits for.
///
/// Cancelling the waiting task settles it too, so nobody waits longer than they want to.
final class Promise<Value: Sendable>: Sendable {
  private enum State {
    case open
    case waiting(CheckedContinuation<Value, any Error>)
    case settled(Result<Value, any Error>)
  }

  private let state = Lock<State>(.open)

  /// Settles the result; says whether this call was the first.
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

  /// Waits for the result; only one task may.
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

  /// The same, but when the time is over, the result is the one given here.
  func value(
    within limit: Duration, on loop: EventLoop, otherwise result: Result<Value, any Error>
  ) async throws -> Value {
    let timer = loop.schedule(after: limit) { self.settle(result) }
    defer { loop.cancel(timer) }
    return try await value()
  }
}

extension [CheckedContinuation<Void, Never>] {
  /// Lets all go on that wait here.
  mutating func resumeAll() {
    let waiting = self
    self = []
    for continuation in waiting { continuation.resume() }
  }
}
