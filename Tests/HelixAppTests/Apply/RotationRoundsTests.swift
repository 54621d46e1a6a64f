import Testing

@testable import HelixApp

@Suite("rounds of secrets-encrypt rotate-keys")
struct RotationRoundsTests {
  @Test("stops after the first round without changes", arguments: [1, 4, 7])
  func finishes(_ last: Int) async throws {
    var rounds = 0
    try await ApplyRun.repeatUntilFinished {
      rounds += 1
      return rounds == last
    }
    #expect(rounds == last)
  }

  @Test("exits as partly applied when the last round still has changes")
  func unfinished() async {
    let failure = await #expect(throws: Failure.self) {
      try await ApplyRun.repeatUntilFinished { false }
    }
    #expect(failure?.status == .partlyApplied)
  }
}
