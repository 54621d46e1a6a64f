package import HelixCluster
package import HelixModel
package import HelixPlan
import HelixRollout

/// A k3s file whose non-urgent changes can be deferred until the node restarts for another reason.
package protocol CorrectableResource: ServicePart {
  func outcome(
    _ corrections: Corrections, _ facts: inout FactReader
  ) throws(Diagnostic) -> PartOutcome
}

extension CorrectableResource {
  package var factsIdentity: ObjectIdentifier? { K3sService(node: node).factsIdentity }

  package var requiredFacts: [FactQuery] { K3sService(node: node).requiredFacts }

  package func comparePartUncached(_ facts: inout FactReader) throws(Diagnostic) -> PartOutcome {
    let corrected = try outcome(.written, &facts)
    if case .unchanged = corrected.comparison { return corrected }
    guard try K3sService(node: node).postponesCorrections(&facts) else { return corrected }
    return try outcome(.postponed, &facts)
  }
}

extension K3sService {
  /// Returns whether to postpone corrections because the node has no other reason to restart.
  ///
  /// A stopped node normally gets its corrections before it starts. Adopted nodes are an exception, because a migration
  /// can be rolled back only as part of a restart.
  fileprivate func postponesCorrections(_ facts: inout FactReader) throws(Diagnostic) -> Bool {
    let clusterState = try ClusterState.read(node, &facts)
    let state = try node.plannedState(&facts)
    let unit = try facts.read(InstalledUnit.fact(node.role), on: node.host)
    guard state.unit(node.role).isRunning || unit.isAdopted, clusterState.isMember(node.role, state)
    else {
      return false
    }
    for part in parts {
      if let file = part as? any CorrectableResource {
        if try file.outcome(.postponed, &facts).needsRestart { return false }
      } else if try part.partOutcome(&facts).needsRestart {
        return false
      }
    }
    let changing = try otherRestartReasons(&facts)
    return RestartDecision.reasons(node, state, clusterState, restartReasons: changing).isEmpty
  }
}
