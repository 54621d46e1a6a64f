import Testing

@testable import HelixSSH

@Suite("shared tasks", .timeLimit(.minutes(1)))
struct SharedTaskTests {
  /// Produces sequential numbers from a shared task that waits until `open` is called.
  private actor Counter {
    struct InjectedError: Error {}

    private let attempt = SharedTask<Int>()
    private(set) var callCount = 0
    private(set) var runCount = 0
    private let gate = Promise<Void>()

    func number() async throws -> Int {
      callCount += 1
      return try await attempt.value {
        self.assertIsolated()
        self.runCount += 1
        try await self.gate.value()
        return self.runCount
      }
    }

    func open(_ result: Result<Void, any Error>) { gate.settle(result) }

    func cancel() async { await attempt.cancel() }
  }

  private func startCallers(_ counter: Counter, _ count: Int) async throws -> [Task<Int, any Error>]
  {
    let tasks = (0..<count).map { _ in Task { try await counter.number() } }
    while await counter.callCount < count { await Task.yield() }
    return tasks
  }

  @Test("a shared task runs once for concurrent callers, and again for a later caller")
  func runsOnce() async throws {
    let counter = Counter()
    let tasks = try await startCallers(counter, 10)
    await counter.open(.success(()))
    for task in tasks { #expect(try await task.value == 1) }
    #expect(try await counter.number() == 2)
  }

  @Test("a shared task propagates its error to all callers")
  func failure() async throws {
    let counter = Counter()
    let tasks = try await startCallers(counter, 10)
    await counter.open(.failure(Counter.InjectedError()))
    for task in tasks { await #expect(throws: Counter.InjectedError.self) { try await task.value } }
    #expect(await counter.runCount == 1)
  }

  @Test("cancelling a caller does not stop a shared task, but cancelling the task does")
  func cancellation() async throws {
    let counter = Counter()
    let tasks = try await startCallers(counter, 2)
    tasks[0].cancel()
    await #expect(throws: CancellationError.self) { try await tasks[0].value }
    await counter.cancel()
    await #expect(throws: CancellationError.self) { try await tasks[1].value }
    #expect(await counter.runCount == 1)
  }
}
