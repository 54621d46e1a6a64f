import Testing

@testable import HelixApp

@Suite("rounds of secrets-encrypt rotate-keys")
struct RotationRoundsTests {
  @Test(
    "key rotation stops repeating plan and apply once a plan has no changes", arguments: [1, 4, 7])
  func finishes(_ last: Int) async throws {
    var rounds = 0
    try await ApplyRun.repeatUntilFinished {
      rounds += 1
      return rounds == last
    }
    #expect(rounds == last)
  }

  @Test("key rotation exits as partly applied if changes remain after the maximum number of rounds")
  func unfinished() async {
    let failure = await #expect(throws: Failure.self) {
      try await ApplyRun.repeatUntilFinished { false }
    }
    #expect(failure?.status == .partlyApplied)
  }
}
