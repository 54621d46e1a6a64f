import HelixModel
import HelixRun
import Synchronization

/// A clock whose sleeps return immediately.
final class InstantClock: RunClock {
  private let elapsed = Mutex(Duration.zero)
  let wallTime: Int64 = 1_795_239_932_120

  var now: Duration { elapsed.withLock { $0 } }

  func sleep(for duration: Duration) async throws {
    try Task.checkCancellation()
    elapsed.withLock { $0 += duration }
  }
}
