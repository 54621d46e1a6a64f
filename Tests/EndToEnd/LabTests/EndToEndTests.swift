import Foundation
import TestSupport
import Testing

/// The parent suite of all tests that need a lab.
@Suite(
  "end-to-end tests", .dedicatedThread,
  .disabled(if: Lab.unavailableReason != nil, Comment(rawValue: Lab.unavailableReason ?? "")))
struct EndToEndTests {}

extension Trait where Self == ConditionTrait {
  static var injectsFault: Self {
    .disabled(if: Lab.isOfficialK3s, "a fault can be injected only into the stand-in")
  }
}

/// Runs each test on a dedicated thread, so that it can block on subprocesses.
///
/// The cooperative thread pool has only one thread per processor.
struct DedicatedThreadTrait: SuiteTrait, TestTrait, TestScoping {
  let isRecursive = true

  @concurrent func provideScope(
    for test: Test, testCase: Test.Case?,
    performing function: @concurrent @Sendable () async throws -> Void
  ) async throws {
    try await withTaskExecutorPreference(DedicatedThreadExecutor(), operation: function)
  }
}

extension Trait where Self == DedicatedThreadTrait {
  static var dedicatedThread: Self { Self() }
}

private final class DedicatedThreadExecutor: TaskExecutor {
  private let queue = DispatchQueue(label: "test")

  func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    queue.async { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
  }
}
