package import HelixCluster
package import HelixModel
package import HelixPlan
import HelixRollout
package import HelixSpec

extension RestartRequest {
  /// Returns the resources of the k3s role for the selected nodes, each of which has the request as a reason to restart.
  package func rollingRestart(of spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let call = RoleCall(
      role: K3sRole.role.name, hosts: hosts.sorted(), given: [K3sRole.role.name],
      location: spec.name.location)
    let phases = try K3sPhases(call, inventory: inventory, operation: .restart(self))
    return completing(phases.resources, on: phases.nodes)
  }

  /// Returns a rollout with the checks of the request and the deletion of its records.
  package func completing(_ rollout: [any Resource], on nodes: [K3sNode]) -> [any Resource] {
    let checks = RestartChecks(mode: mode, nodes: nodes)
    let cleanup = RestartRecordCleanup(
      hosts: nodes.map(\.host), dependencies: Dependency.on(rollout.map(\.address)))
    return rollout + [checks, cleanup]
  }
}

/// Refuses a requested restart that would install or upgrade k3s, and reports the nodes that a resumed run skips.
///
/// It follows the rollout, because it inspects the planned changes.
private struct RestartChecks: Resource {
  let mode: RestartRequest.Mode
  let nodes: [K3sNode]

  var address: ResourceAddress { ResourceAddress(.cluster, kind: "node-restart") }

  var requiredFacts: [FactQuery] {
    var queries: [FactQuery] = nodes.first?.cluster.facts.clusterState ?? []
    for node in nodes {
      queries.append(FactQuery(K3sHostState.fact, on: node.host))
      queries.append(FactQuery(InstalledBinary.fact, on: node.host))
      queries += node.restartQueries
    }
    return queries
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    var skipped: [HostName] = []
    for node in nodes where facts.isReachable(node.host) {
      if let diagnostic = try refusal(of: node, &facts) { return .refused(diagnostic) }
      if try !node.isRestartRequested(&facts),
        facts.changing(ClusterState.service(node.host)) == nil
      {
        skipped.append(node.host)
      }
    }
    return .unchanged(
      reason: "the \(mode.rawValue) does not install or upgrade k3s",
      warning: skipped.isEmpty ? nil : resumeWarning(skipped))
  }

  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) throws(Diagnostic) -> Goal? {
    let names = shortList(nodes.map(\.host.rawValue))
    return Goal(
      reached: "The \(mode.rawValue) of \(names) is complete.",
      incomplete: "The \(mode.rawValue) is incomplete.")
  }

  private func refusal(of node: K3sNode, _ facts: inout FactReader) throws(Diagnostic)
    -> Diagnostic?
  {
    let clusterState = try ClusterState.read(node, &facts)
    // In any other state, such as after a failover, the node's own resources report the cause.
    guard clusterState.ca != nil || clusterState.isNew else { return nil }
    guard clusterState.isMember(node.role, try facts.read(K3sHostState.fact, on: node.host)) else {
      return clusterState.restartRefusal(ofUnjoined: node)
    }
    if let diagnostic = try replacedBinaryError(of: node, clusterState, &facts) {
      return diagnostic
    }
    guard mode == .restart else { return nil }
    let isUpgraded = try UpgradeRound.read(node, &facts).changes[node.host] != nil
    let isReplaced = facts.changing(K3sArtifact.kind, on: node.host).contains(
      where: \.change.needsRestart)
    let isOnlyReinstalled = try Reinstallation.read(node, &facts)?.precedesUpgrade == false
    guard isUpgraded || isReplaced && !isOnlyReinstalled else { return nil }
    return Diagnostic(
      "\(node.host) has a pending k3s upgrade",
      reason: "node restart does not change the k3s version",
      remedy: "set k3s.version to the running version, or upgrade, which also restarts k3s:"
        + " \(.apply)", at: node.place)
  }

  /// Returns an error if k3s would start with a newer version, without the order and the checks of an upgrade.
  private func replacedBinaryError(
    of node: K3sNode, _ clusterState: ClusterState, _ facts: inout FactReader
  ) throws(Diagnostic) -> Diagnostic? {
    guard try facts.read(K3sHostState.fact, on: node.host).unit(node.role).isActive,
      let running = clusterState.nodes[node.name]?.version
    else { return nil }
    let installed = try NodeBinary.read(node, &facts).startingVersion
    guard installed != running else { return nil }
    let tool: Remedy =
      node.cluster.isUpgradedExternally ? "the tool that manages upgrades" : "\(.apply)"
    return Diagnostic(
      "the k3s binary on \(node.host) is not the running version \(running)",
      reason: installed.map { "the \(mode.rawValue) would start \($0)" }
        ?? "\(K3sPaths.binary) is missing or reports no version, so k3s may not start",
      remedy: "restore the binary of \(running), or complete the upgrade with \(tool)",
      at: node.place)
  }

  private func resumeWarning(_ skipped: [HostName]) -> Diagnostic {
    Diagnostic(
      "resuming an incomplete \(mode.rawValue): skipping \(shortList(skipped.map(\.rawValue)))",
      reason: "the same command \(mode.rawValue)ed these nodes within the last 24 hours",
      remedy: "to \(mode.rawValue) them again, repeat the command once it has completed, or select"
        + " only those nodes", severity: .warning)
  }
}

/// Deletes the records of a complete restart, so that the same command restarts the nodes again.
private struct RestartRecordCleanup: Resource {
  let hosts: [HostName]
  let dependencies: [Dependency]

  var address: ResourceAddress { ResourceAddress(.cluster, kind: "restart-progress") }
  var requiredFacts: [FactQuery] { [] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    var steps: [Step] = []
    for host in hosts {
      // Only the first step waits for the whole rollout, which keeps the number of edges linear.
      steps.append(
        step(
          "clear-\(host)", "clear the progress record on \(host)", on: host,
          after: steps.prefix(1).map(\.id), [.run(script: "rm -f \(RestartRequest.recordPath)")]))
    }
    return .change(
      ResourceChange(.update, reason: "cleared after the last node", steps: steps))
  }

  func isTriggeredChange(_ change: ResourceChange, _ facts: FactReader) -> Bool { true }
}
