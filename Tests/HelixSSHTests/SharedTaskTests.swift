import Testing

@testable import HelixSSH

@Suite("shared tasks", .timeLimit(.minutes(1)))
struct SharedTaskTests {
  /// Produces sequential numbers from a shared task that waits until `open` is called.
  private actor Maker {
    struct Broken: Error {}

    private let attempt = SharedTask<Int>()
    private(set) var asked = 0
    private(set) var made = 0
    private let gate = Promise<Void>()

    func number() async throws -> Int {
      asked += 1
      return try await attempt.value {
        self.assertIsolated()
        self.made += 1
        try await self.gate.value()
        return self.made
      }
    }

    func open(_ result: Result<Void, any Error>) { gate.settle(result) }

    func cancel() async { await attempt.cancel() }
  }

  private func ask(_ maker: Maker, _ count: Int) async throws -> [Task<Int, any Error>] {
    let tasks = (0..<count).map { _ in Task { try await maker.number() } }
    while await maker.asked < count { await Task.yield() }
    return tasks
  }

  @Test("runs once for concurrent callers, and again for a later caller")
  func once() async throws {
    let maker = Maker()
    let tasks = try await ask(maker, 10)
    await maker.open(.success(()))
    for task in tasks { #expect(try await task.value == 1) }
    #expect(try await maker.number() == 2)
  }

  @Test("propagates an error to all callers")
  func failure() async throws {
    let maker = Maker()
    let tasks = try await ask(maker, 10)
    await maker.open(.failure(Maker.Broken()))
    for task in tasks { await #expect(throws: Maker.Broken.self) { try await task.value } }
    #expect(await maker.made == 1)
  }

  @Test("continues when one caller is cancelled, and stops when the task is cancelled")
  func cancellation() async throws {
    let maker = Maker()
    let tasks = try await ask(maker, 2)
    tasks[0].cancel()
    await #expect(throws: CancellationError.self) { try await tasks[0].value }
    await maker.cancel()
    await #expect(throws: CancellationError.self) { try await tasks[1].value }
    #expect(await maker.made == 1)
  }
}
