import Glibc
import HelixModel

/// The clock used by a run, which tests can replace.
package protocol RunClock: Sendable {
  /// The monotonic time since an arbitrary, fixed origin.
  var now: Duration { get }
  /// Milliseconds since 1970.
  var wallTime: Int64 { get }
  /// - Throws: `CancellationError` if the task is cancelled while sleeping.
  func sleep(for duration: Duration) async throws
}

/// The system's monotonic and wall clocks.
package struct SystemClock: RunClock {
  private let start = ContinuousClock.now

  package init() {}

  package var now: Duration { ContinuousClock.now - start }

  package var wallTime: Int64 {
    var time = timespec()
    clock_gettime(CLOCK_REALTIME, &time)
    return Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000
  }

  package func sleep(for duration: Duration) async throws {
    try await ContinuousClock().sleep(for: duration)
  }
}

extension Duration {
  var inMilliseconds: Int64 {
    let (seconds, attoseconds) = components
    return seconds * 1000 + attoseconds / 1_000_000_000_000_000
  }

  /// The duration in seconds, with the millisecond precision that run records need.
  package var seconds: Double { Double(inMilliseconds) / 1000 }
}

/// Runs `work` with a timeout.
///
/// - Throws: `TimeLimitReached` if the timeout expires first; the work is cancelled and awaited.
func withTimeout<Value: Sendable>(
  _ limit: Duration, clock: any RunClock, _ work: @escaping @Sendable () async throws -> Value
) async throws -> Value {
  try await withThrowingTaskGroup(of: Value?.self) { group in
    group.addTask { try await work() }
    group.addTask {
      try await clock.sleep(for: limit)
      return nil
    }
    defer { group.cancelAll() }
    guard let first = try await group.next(), let value = first else { throw TimeLimitReached() }
    return value
  }
}

/// The error thrown when a timeout expires.
struct TimeLimitReached: Error {}

/// Returns an unpredictable hex string, for output delimiters and temporary file names.
package func randomNonce() -> String {
  var generator = SystemRandomNumberGenerator()
  return (0..<4).map { _ in
    String(UInt32.random(in: .min ... .max, using: &generator), radix: 16).zeroPadded(to: 8)
  }.joined()
}
