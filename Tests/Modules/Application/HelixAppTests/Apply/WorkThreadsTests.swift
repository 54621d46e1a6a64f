import Foundation
@testable import HelixApp
import HelixRun
import Synchronization
import Testing

@Suite("the threads of a run's work")
struct WorkThreadsTests {
  /// Stands for the connections, which both the work and the renewal of the lock use.
  private actor Shared {
    func use() {}
  }

  private final class Counter: Sendable {
    let value = Atomic(0)
  }

  @Test(
    "a background task continues while more tasks than cores block or compute",
    arguments: [true, false])
  func renewalContinues(blocks: Bool) async throws {
    let (shared, renewals) = (Shared(), Counter())
    let renewal = Task {
      while true {
        try await Task.sleep(for: .milliseconds(10))
        await shared.use()
        renewals.value.add(1, ordering: .relaxed)
      }
    }
    defer { renewal.cancel() }
    let deadline = ContinuousClock.now + .seconds(30)
    let waitForRenewals = { @Sendable () -> Bool in
      let goal = renewals.value.load(ordering: .relaxed) + 5
      while renewals.value.load(ordering: .relaxed) < goal, .now < deadline {
        if blocks { usleep(1000) }
      }
      return .now < deadline
    }
    let results = try await runUnlessStopped(StopRequest()) {
      await withTaskGroup { group in
        for _ in 0...ProcessInfo.processInfo.processorCount {
          group.addTask {
            await shared.use()
            return waitForRenewals()
          }
        }
        return await group.reduce(into: Set<Bool>()) { $0.insert($1) }
      }
    }
    #expect(results == [true])
  }
}
