import HelixK3sOps
import HelixModel

extension ApplyRun {
  /// Rotates the Secrets encryption key, with one plan-and-apply round per rotation stage.
  package func rotateSecretsKey() async throws {
    var round = self
    var rotation = RotateSecretsKey(isNew: true)
    try await Self.repeatUntilFinished {
      round.operation = rotation
      let (plan, digest) = try await round.run()
      rotation = rotation.next(after: plan)
      // Approval of the first round also covers the later rounds.
      round.approvedDigest = digest
      round.settings.autoApprove = true
      return plan.pendingChanges.isEmpty
    }
  }

  /// Calls `round` until it returns true, up to seven times.
  ///
  /// The limit allows for three stages, a repair before each stage, and a final check.
  static func repeatUntilFinished(_ round: () async throws -> Bool) async throws {
    for _ in 1...7 {
      if try await round() { return }
    }
    throw Failure(
      .partlyApplied,
      Diagnostic(
        "the rotation of the encryption key has not finished",
        reason: "the servers still needed changes in the last of 7 rounds",
        remedy: "check the servers with \(.status), then run: \(.rotateSecretsKey)"))
  }
}
