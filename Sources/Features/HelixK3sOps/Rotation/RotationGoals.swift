import HelixCluster
import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

// The final status message of each rotation. A rotation is complete only when every node has restarted.

extension TokenRotation {
  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) throws(Diagnostic) -> Goal? {
    let incomplete = "The token rotation is incomplete."
    guard case .unchanged = outcome else {
      return Goal(
        reached: "The token was rotated.", incomplete: incomplete,
        notStarted: .init("The token was not rotated.") { $0 == Self.rotateStep })
    }
    if try cluster.hasNodesWithFormerToken(in: RotateToken(), &facts) {
      // Do not report a rotation here. A manually edited token file looks the same as an interrupted rotation.
      return Goal(
        reached: "All nodes now use the token in the secret \(cluster.token.rawValue), which the"
          + " cluster already had before this run.",
        incomplete: incomplete)
    }
    let next: Remedy =
      "To rotate it, store a new value in the secret \(cluster.token.rawValue), then run the same"
      + " command again."
    // Succeed if the token was rotated recently. The user may be retrying because the first result was lost.
    let observation = facts.observation
    if cluster.servers.contains(where: {
      observation.value(of: Self.recentlyRotatedFact, on: $0.host) == true
    }) {
      return .alreadyReached(
        "The token was not rotated again: the cluster switched to the current value within the"
          + " last hour.", next: next)
    }
    var goal = Goal.alreadyReached(
      "The token was not rotated: its secret has no new value.", next: next)
    goal.isFailure = true
    return goal
  }
}

extension CertificateRotation {
  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) throws(Diagnostic) -> Goal? {
    let incomplete = "The certificate rotation is incomplete."
    if case .unchanged = outcome {
      return Goal(
        reached: "The certificates were not rotated again: all were rotated within the last hour.",
        incomplete: incomplete)
    }
    let observation = facts.observation
    let isResumed = cluster.members.contains {
      observation.value(of: Self.recentlyRotatedFact, on: $0.host) == true
    }
    return Goal(
      reached: "The certificates were rotated.", incomplete: incomplete,
      notStarted: isResumed
        ? nil : .init("The certificates were not rotated.") { $0.address.kind == K3sService.kind })
  }
}

extension AuthorityRotation {
  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) throws(Diagnostic) -> Goal? {
    let incomplete = "The CA rotation is incomplete."
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    let isResumed =
      !clusterState.serversWithFormerCA.isEmpty
      || !clusterState.agentsWithFormerCA(facts.observation).isEmpty
    if isResumed {
      return Goal(
        reached: "The CA rotation that an earlier run started is complete.", incomplete: incomplete)
    }
    if case .unchanged = outcome {
      return Goal(
        reached: "The CA was not rotated again: it was rotated within the last hour.",
        incomplete: incomplete)
    }
    return Goal(
      reached: "The CA was rotated.", incomplete: incomplete,
      notStarted: .init("The CA was not rotated.") { $0 == Self.storeStep })
  }
}

extension SecretsKeyRotation {
  /// Returns the goal of the current round.
  ///
  /// The final round makes no changes and reports the result of the whole rotation.
  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) throws(Diagnostic) -> Goal? {
    let incomplete = "The rotation of the Secrets encryption key is incomplete."
    let notRotated = "The Secrets encryption key was not rotated."
    let stage = try SecretsKeyStage.read(cluster, &facts)
    if let command = stage.command(isNew: isNew), case .change(let change) = outcome,
      change.steps.contains(where: { $0.id.name == command.rawValue })
    {
      let first = StepID(address, command.rawValue)
      return Goal(
        reached: "Stage \(command.stageNumber) of 3 of the key rotation is complete.",
        incomplete: incomplete,
        notStarted: command == .prepare ? .init(notRotated) { $0 == first } : nil)
    }
    guard case .unchanged = outcome, stage.outdatedServers.isEmpty else {
      // Do not report a result yet: the rotation continues after the servers are repaired or restarted.
      return Goal(reached: nil, incomplete: incomplete)
    }
    guard stage.name == Command.reencrypt.resultingStage else {
      var goal = Goal.alreadyReached(notRotated, next: "Run the same command again to rotate it.")
      goal.isFailure = true
      return goal
    }
    return Goal(reached: "The Secrets encryption key was rotated.", incomplete: incomplete)
  }
}
