package import HelixModel
package import HelixPlan

/// How a comparison treats values that helix-infra derives itself and that a running node lacks.
///
/// A new version of helix-infra must not restart a cluster, so these values wait for a restart that has
/// another reason.
package enum Corrections {
  case written, postponed
}

/// A file of a node that may need corrections.
package protocol CorrectableResource: ServicePart {
  /// False if written and postponed corrections always have the same outcome.
  var mayNeedCorrections: Bool { get }
  func outcome(
    _ corrections: Corrections, _ facts: inout FactReader
  ) throws(Diagnostic) -> PartOutcome
}

extension CorrectableResource {
  package var requiredFacts: [FactQuery] {
    node.cluster.facts.clusterState + [FactQuery(K3sHostState.fact, on: node.host)]
      + (mayNeedCorrections ? K3sService(node: node).ownFacts : ownFacts)
  }

  package func decidePart(_ facts: inout FactReader) throws(Diagnostic) -> PartOutcome {
    let corrected = try outcome(.written, &facts)
    if case .unchanged = corrected.comparison { return corrected }
    guard mayNeedCorrections, try K3sService(node: node).keepsRunning(&facts) else {
      return corrected
    }
    return try outcome(.postponed, &facts)
  }
}

extension K3sService {
  /// Whether the node is a running member that has no reason to restart other than corrections.
  fileprivate func keepsRunning(_ facts: inout FactReader) throws(Diagnostic) -> Bool {
    let clusterState = try ClusterState.read(node.cluster, &facts)
    let state = try facts.read(K3sHostState.fact, on: node.host)
    guard state.unit(node.role).isRunning, clusterState.isMember(node.role, state) else {
      return false
    }
    for part in parts {
      if let file = part as? any CorrectableResource {
        if try file.outcome(.postponed, &facts).needsRestart { return false }
      } else if try part.partOutcome(&facts).needsRestart {
        return false
      }
    }
    let changing = try maintenance(&facts)
    return RestartDecision.reasons(node, state, clusterState, changing: changing).isEmpty
  }
}
