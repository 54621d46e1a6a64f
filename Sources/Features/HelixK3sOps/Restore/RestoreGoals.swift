import HelixCluster
package import HelixModel
package import HelixPlan

// The final status messages of `etcd restore` and `apply --lost`.

extension SnapshotRestore {
  package func goal(
    _ outcome: ComparisonOutcome, _ facts: inout FactReader
  ) throws(Diagnostic) -> Goal? {
    // A failover reports its own outcome.
    guard part == .whole else { return nil }
    let reached = "The snapshot was restored."
    let failed = "The restore did not complete."
    guard restartsContainers else {
      return Goal(
        resources: [address], reached: reached,
        next: "The other servers are stopped. To rejoin them, run: helix-infra apply",
        incomplete: failed)
    }
    var remaining: [String] = []
    // The kubeconfig may be outdated, because the snapshot can contain a different CA.
    if cluster.kubeconfig != nil { remaining.append("update the local kubeconfig") }
    if !cluster.agents.isEmpty {
      remaining.append("restart the containers of any agent that was not reached")
    }
    let next: String? =
      remaining.isEmpty ? nil : "To \(remaining.joined(separator: " and ")), run: helix-infra apply"
    return Goal(
      resources: [address], reached: reached, next: next,
      // Suggest `apply`, because repeating the restore would discard all writes since the server started.
      incomplete: "The snapshot was restored, but not all containers were restarted."
        + " To continue, run: helix-infra apply",
      notStarted: Goal.NotStartedMessage(failed) { $0.name == Self.readRestoreTimeStepName })
  }
}

extension QuorumRecovery {
  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) throws(Diagnostic) -> Goal? {
    guard case .change(let change) = outcome,
      let server = change.steps.first(where: { $0.id.name == SnapshotRestore.resetStep })?.host
    else { return nil }
    return Goal(
      resources: [address], reached: "Quorum is restored on \(server).",
      next: "To remove the lost nodes and make the remaining changes, run: helix-infra apply"
        + lostNodeNames.map { " --lost \(shellQuoted($0))" }.joined(),
      incomplete: "The recovery of quorum did not complete.")
  }
}

extension NodeRemoval {
  /// Returns the combined goal for all lost nodes if this is the last removal in the run.
  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) throws(Diagnostic) -> Goal? {
    guard isLost, name == allNodesToRemove.last else { return nil }
    let hosts = allNodesToRemove.map { name in
      cluster.members.first { $0.nodeName == name }?.host ?? HostName(name)
    }
    let removals = hosts.map { ResourceAddress(host: $0, kind: address.kind) }
      .filter { facts.changing($0) != nil }
    let declared = (cluster.lostNodes.servers + cluster.lostNodes.agents).map(\.rawValue)
    let next =
      declared.isEmpty
      ? nil
      : "Before the next apply, remove or replace \(declared.joined(separator: ", ")) in the inventory."
    guard !removals.isEmpty else {
      // The recovery of quorum may have deleted the nodes already.
      guard case .unchanged = outcome else { return nil }
      return .alreadyReached(
        "The cluster no longer has \(allNodesToRemove.joined(separator: ", ")).", next: next)
    }
    let names = removals.map(\.scope.name).joined(separator: ", ")
    return Goal(
      resources: removals, reached: "Removed \(names) from the cluster.", next: next,
      incomplete: "The removal of \(names) did not complete.")
  }
}
