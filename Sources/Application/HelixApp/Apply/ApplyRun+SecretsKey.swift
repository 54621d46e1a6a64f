import HelixK3sOps
import HelixModel

extension ApplyRun {
  /// Rotates the key that encrypts Secrets, in one round for each stage of the rotation.
  package func rotateSecretsKey() async throws {
    var round = self
    var rotation = RotateSecretsKey(isNew: true)
    try await Self.repeatUntilFinished {
      round.operation = rotation
      let (plan, digest) = try await round.run()
      rotation = rotation.next(after: plan)
      // Approving the first round approves them all.
      round.approvedDigest = digest
      round.settings.autoApprove = true
      return plan.pending.isEmpty
    }
  }

  /// Runs rounds until one returns true: at most three stages, a repair before each, and a final check.
  static func repeatUntilFinished(_ round: () async throws -> Bool) async throws {
    for _ in 1...7 {
      if try await round() { return }
    }
    throw Failure(
      .partlyApplied,
      Diagnostic(
        "the rotation of the encryption key has not finished",
        reason: "the servers still needed changes in the last of 7 rounds",
        remedy: "check the servers with helix-infra status, then run: helix-infra secrets-encrypt"
          + " rotate-keys"))
  }
}
