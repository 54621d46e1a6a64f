import HelixModel
import Synchronization
import TestSupport
import Testing

@testable import HelixRun

/// A clock whose `sleep` advances the time and returns immediately.
final class EagerClock: RunClock {
  private let time = Mutex(Duration.zero)

  var now: Duration { time.withLock { $0 } }
  var wallTime: Int64 { 1_795_239_932_120 }

  func sleep(for duration: Duration) async throws {
    try Task.checkCancellation()
    time.withLock { $0 += duration }
  }
}

/// A clock on which timeouts never fire.
///
/// Sleeps of up to ten seconds return immediately, and longer sleeps block.
final class NoTimeoutClock: RunClock {
  private let time = Mutex(Duration.zero)

  var now: Duration { time.withLock { $0 } }
  var wallTime: Int64 { 1_795_239_932_120 }

  func sleep(for duration: Duration) async throws {
    guard duration > .seconds(10) else {
      try Task.checkCancellation()
      return time.withLock { $0 += duration }
    }
    try await Task.sleep(for: .seconds(3600))
  }
}

/// A clock that the test advances manually.
final class ManualClock: RunClock {
  private struct Sleeper {
    let id: Int
    let end: Duration
    let continuation: CheckedContinuation<Void, any Error>
  }

  private struct State {
    var now = Duration.zero
    var lastSleeperID = 0
    var sleepers: [Sleeper] = []
    var cancelledIDs: Set<Int> = []
  }

  private let state = Mutex(State())

  var now: Duration { state.withLock { $0.now } }
  var wallTime: Int64 { 1_795_239_932_120 }

  func sleep(for duration: Duration) async throws {
    let id = state.withLock { state in
      state.lastSleeperID += 1
      return state.lastSleeperID
    }
    try await withTaskCancellationHandler {
      try await withCheckedThrowingContinuation { continuation in
        let isOver = state.withLock { state in
          guard !state.cancelledIDs.contains(id) else { return true }
          let end = state.now + duration
          state.sleepers.append(Sleeper(id: id, end: end, continuation: continuation))
          return false
        }
        if isOver { continuation.resume(throwing: CancellationError()) }
      }
    } onCancel: {
      let sleeper = state.withLock { state in
        state.cancelledIDs.insert(id)
        return state.sleepers.removeFirst { $0.id == id }
      }
      sleeper?.continuation.resume(throwing: CancellationError())
    }
  }

  /// Advances the time and resumes the tasks whose sleep has elapsed.
  func advance(by duration: Duration) {
    let over = state.withLock { state in
      state.now += duration
      let over = state.sleepers.filter { $0.end <= state.now }
      state.sleepers.removeAll { $0.end <= state.now }
      return over
    }
    for sleeper in over { sleeper.continuation.resume() }
  }

  var sleeperCount: Int { state.withLock { $0.sleepers.count } }

  /// Waits until at least `count` tasks are sleeping.
  func waitForSleepers(_ count: Int) async {
    #expect(await eventually { self.state.withLock { $0.sleepers.count } >= count })
  }
}

extension Array {
  fileprivate mutating func removeFirst(where matches: (Element) -> Bool) -> Element? {
    firstIndex(where: matches).map { remove(at: $0) }
  }
}
