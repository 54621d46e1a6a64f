import HelixModel
package import HelixPlan
import HelixSpec

// The changes that only accompany another change. What an interrupted run left pending is a difference of its own.

extension K3sService {
  /// A restart for files that this run changes; a k3s that is stopped or unhealthy is a difference of its own.
  package func isConsequence(_ change: ResourceChange, _ facts: FactReader) -> Bool {
    // Only restarts have canary steps.
    guard change.canarySteps != nil else { return false }
    var facts = facts
    let changes = parts.flatMap { facts.changing($0.address.kind, on: node.host) }
    return changes.contains { $0.change.needsRestart }
      || (try? ServiceFiles.changing(on: node.host, &facts))?.isEmpty == false
  }
}

extension K3sDrain {
  func isConsequence(_ change: ResourceChange, _ facts: FactReader) -> Bool { true }
}

extension K3sUncordon {
  func isConsequence(_ change: ResourceChange, _ facts: FactReader) -> Bool {
    facts.changing(node.address(K3sDrain.kind)) != nil
  }
}

extension ClusterSnapshot {
  package func isConsequence(_ change: ResourceChange, _ facts: FactReader) -> Bool { true }
}

extension PackageLists {
  package func isConsequence(_ change: ResourceChange, _ facts: FactReader) -> Bool { true }
}

extension BeforeHook {
  package func isConsequence(_ change: ResourceChange, _ facts: FactReader) -> Bool { true }
}

extension AfterHook {
  package func isConsequence(_ change: ResourceChange, _ facts: FactReader) -> Bool {
    facts.changing(NodeHooks.before(node.host, hooks.purpose)) != nil
  }
}

extension BeforeAllHook {
  package func isConsequence(_ change: ResourceChange, _ facts: FactReader) -> Bool { true }
}

extension AfterAllHook {
  package func isConsequence(_ change: ResourceChange, _ facts: FactReader) -> Bool {
    change.hook != nil
  }
}
