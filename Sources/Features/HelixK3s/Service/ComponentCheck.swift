import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// Records the available packaged components before a server is upgraded over SSH.
struct ComponentBaseline: K3sResource {
  static let kind = "k3s-component-baseline"
  let node: K3sNode

  var dependencies: [Dependency] {
    dependencies(on: node.prerequisites.filter { $0 != address && $0.kind != K3sDrain.kind })
      + Dependency.on([node.address(ComponentCheck.kind)], .selected)
  }

  var ownFacts: [FactQuery] { K3sService(node: node).ownFacts }

  func compareUncached(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let round = try UpgradeRound.read(node, &facts)
    guard let from = round.changes[node.host],
      case .change(let restart) = try K3sService(node: node).compare(&facts)
    else { return .unchanged(reason: "the server is not upgraded") }
    if try ImageRepair.isPlanned(around: node, &facts) {
      return .unchanged(reason: "the pending check of another server follows the rollout")
    }
    var change = ResourceChange(
      .update, fields: [FieldChange("packaged components", after: "recorded")],
      reason: "upgrade from \(from) to \(round.target)",
      dependencies: Dependency.on([ClusterState.service(node.host)], .planned),
      steps: [
        step(
          "record", "record the available packaged components", on: node.host,
          [PackagedComponents(on: node.host).recordBaseline])
      ])
    change.rollout = restart.rollout
    return .change(change)
  }

  func outcome(
    whenUnreachable failure: Diagnostic, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome { .unchanged(reason: "the server is not upgraded") }

  func isTriggeredChange(_ change: ResourceChange, _ facts: FactReader) -> Bool { true }
}

/// Checks the packaged components after a server is upgraded over SSH.
///
/// Later runs repeat the check until it passes. A repeated check blocks only upgrades. Where possible, the check runs
/// after the other changes, because they may fix the failure.
struct ComponentCheck: K3sResource {
  static let kind = "k3s-components"
  let node: K3sNode

  private var baseline: ComponentBaseline { ComponentBaseline(node: node) }
  var dependencies: [Dependency] { dependencies(on: [baseline.address]) }
  var ownFacts: [FactQuery] { baseline.ownFacts }

  func compareUncached(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if case .change(let recording) = try baseline.compare(&facts) {
      // Run the check even after a rollback, because a rollback also replaces the components.
      var change = self.checkChange(
        "after the server's upgrade",
        after: Dependency.on(lastResources([node.member], .server), .finished))
      change.rollout = recording.rollout
      return .change(change)
    }
    let clusterState = try ClusterState.read(node, &facts)
    let willRun =
      clusterState.runningServers.contains(node.member)
      || facts.changing(ClusterState.service(node.host)) != nil
    guard clusterState.states[node.host]?.hasPendingComponentCheck == true, willRun,
      node.operation.rotation == nil
    else { return .unchanged(reason: "no upgrade to check") }
    return .change(try repeatedCheck(clusterState, &facts))
  }

  private func repeatedCheck(
    _ clusterState: ClusterState, _ facts: inout FactReader
  ) throws(Diagnostic) -> ResourceChange {
    let cluster = node.cluster
    let upgrades = try UpgradeRound.read(node, &facts).changes
    let isRepair = try ImageRepair.isPlanned(around: node, &facts)
    let precedesAgents = !isRepair && !upgrades.isEmpty
    let precedesServers = !isRepair && cluster.servers.contains { upgrades[$0.host] != nil }
    let servers = lastResources(precedesServers ? [node.member] : cluster.servers, .server)
    let agents = lastResources(precedesAgents ? [] : cluster.agents, .agent)
    let order = isRepair ? "; it runs last, because this run changes how nodes get images" : ""
    var change = self.checkChange(
      "the check has not passed since the server's upgrade\(order)",
      after: Dependency.on(servers + agents, .succeededIfChanged))
    if isRepair, !upgrades.isEmpty { change.warnings.append(lateCheckWarning) }
    if precedesServers {
      change.rollout = clusterState.rolloutDependencies(of: node).position
      // Mark the server as unhealthy so that it is not chosen as the canary. A canary must restart.
      change.rollout?.isHealthy = false
    }
    return change
  }

  private var lateCheckWarning: Diagnostic {
    Diagnostic(
      "the remaining nodes are upgraded before the packaged components are checked again",
      reason: "a node gets new registries, images or environment only with its upgrade; if CoreDNS"
        + " is still unavailable, pods that are drained or restarted may not start",
      remedy: "to try the repair on the upgraded server alone, add: --limit \(node.host)",
      at: node.place, severity: .warning)
  }

  private func lastResources(_ members: [K3sCluster.Member], _ role: K3sNodeRole)
    -> [ResourceAddress]
  {
    members.flatMap { node.cluster.lastRolloutResources(of: $0.host, role) }
  }

  private func checkChange(_ reason: String, after dependencies: [Dependency]) -> ResourceChange {
    ResourceChange(
      .update, fields: [FieldChange("packaged components", after: "checked")], reason: reason,
      dependencies: dependencies,
      steps: [PackagedComponents(on: node.host).check(StepID(address, "check"))])
  }

  func outcome(
    whenUnreachable failure: Diagnostic, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome { .unchanged(reason: "the server is not upgraded") }

  func isTriggeredChange(_ change: ResourceChange, _ facts: FactReader) -> Bool {
    facts.changing(baseline.address) != nil
  }

  /// Returns the component checks that must pass before an agent is upgraded.
  ///
  /// Servers need no such dependencies, because the rollout order already makes them wait.
  static func requiredChecks(
    by change: ResourceChange, of node: K3sNode, _ facts: inout FactReader
  ) throws(Diagnostic) -> [Dependency] {
    guard change.rollout?.group == "agents",
      change.dependencies.targets(.finished).isEmpty,
      try UpgradeRound.read(node, &facts).changes[node.host] != nil,
      try !ImageRepair.isPlanned(around: node, &facts)
    else { return [] }
    let checks = node.cluster.managedServers.map { ResourceAddress(host: $0.host, kind: kind) }
    return Dependency.on(checks, .succeededIfChanged)
  }
}

/// Detects whether this run changes how nodes get their images, which may fix a failed component check.
///
/// The failing pod may be on any node, and a node receives new files only with its upgrade. The check must therefore
/// run after the whole rollout, or it would block the fix.
private struct ImageRepair: Sendable {
  let exists: Bool

  private static let kinds = [
    K3sRegistries.kind, K3sImages.kind, K3sEnvironment.kind, K3sFiles.kind,
  ]

  static func isPlanned(
    around node: K3sNode, _ facts: inout FactReader
  ) throws(Diagnostic) -> Bool {
    let cluster = node.cluster
    let states = try ClusterState.read(node, &facts).states
    let upgrades = try UpgradeRound.read(node, &facts).changes
    let repair = try facts.sharedView(ImageRepair.self) { (facts) throws(Diagnostic) in
      for server in cluster.servers
      where states[server.host]?.hasPendingComponentCheck == true && upgrades[server.host] == nil {
        let service = K3sService(node: node.server(server))
        for part in service.parts where Self.kinds.contains(part.address.kind) {
          // Ignore errors, because no facts were collected for servers outside this run.
          if case .change? = try? part.compare(&facts) { return ImageRepair(exists: true) }
        }
      }
      return ImageRepair(exists: false)
    }
    return repair.exists
  }
}
