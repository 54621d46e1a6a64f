import HelixCluster
import HelixModel
import HelixPlan
import HelixPreflight
import HelixRollout
import HelixSpec

/// The labels and taints of a node, as configured by `node-label` and `node-taint`.
///
/// k3s applies taints only at registration and labels only at startup, so this resource changes them through the API.
/// A node annotation lists the labels and taints managed by helix-infra. Managed entries are removed when they are no
/// longer configured. Unmanaged entries are preserved.
struct K3sLabelsAndTaints: Resource {
  static let kind = "k3s-node"
  let node: K3sNode
  /// The labels and taints of all nodes of the cluster.
  let fact: Fact<[String: LiveLabelsAndTaints]?>

  var address: ResourceAddress { node.address(Self.kind) }
  var location: SourceLocation? { node.location }
  var dependencies: [Dependency] {
    Dependency.on([node.address(K3sPreflight.kind)])
      + Dependency.on([service] + (node.role == .server ? [] : api.serverServices), .selected)
  }

  private var service: ResourceAddress { node.address(K3sResourceType.service) }
  private var api: ClusterAPI { ClusterAPI(cluster: node.cluster, operation: node.operation) }
  private var wanted: LabelsAndTaints { Self.wanted(node) }

  static func wanted(_ node: K3sNode) -> LabelsAndTaints {
    LabelsAndTaints(node.cluster.inventorySettings(of: node.host, node.role))
  }

  /// Returns a single fact that reads the labels and taints of every node in the cluster.
  static func fact(of cluster: K3sCluster) -> Fact<[String: LiveLabelsAndTaints]?> {
    let wanted = cluster.nodes(at: cluster.version.location, for: .apply).map {
      ($0.name, Self.wanted($0))
    }
    return LiveLabelsAndTaints.fact(Dictionary(wanted, uniquingKeysWith: { first, _ in first }))
  }

  var requiredFacts: [FactQuery] {
    api.requiredFacts + [
      FactQuery(K3sHostState.fact, on: node.host), FactQuery(InstalledBinary.fact, on: node.host),
    ]
      + node.cluster.servers.map { FactQuery(fact, on: $0.host) } + NodeSettings.facts(of: node)
  }

  /// The live labels and taints of all nodes, read once per plan.
  private struct LiveNodes: Sendable {
    var nodes: [String: LiveLabelsAndTaints]
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let wanted = wanted
    let unconfigured = ComparisonOutcome.unchanged(reason: "no labels or taints are configured")
    switch try api.availability(&facts) {
    case .unavailable(let diagnostic): return wanted.isEmpty ? unconfigured : .deferred(diagnostic)
    case .starting(let host):
      guard !wanted.isEmpty else { return unconfigured }
      let isNew = try ClusterState.read(node, &facts).isNew
      return isNew ? .change(changeForNewNode(on: host)) : .deferred(stoppedClusterDeferral)
    case .available(let host):
      guard let update = try Self.update(of: node, &facts) else {
        return wanted.isEmpty ? unconfigured : .change(changeForNewNode(on: host))
      }
      if !update.fields.isEmpty { return .change(change(update, on: host)) }
      guard !wanted.isEmpty else { return unconfigured }
      let lost = update.lostTaints.map { "; \($0) is not restored" }.joined()
      return .unchanged(
        reason: "labels and taints are up to date\(lost)", warning: warning(update, host))
    }
  }

  /// Returns a node's label and taint changes, or nil if the node is not registered in a running cluster.
  private static func update(
    of node: K3sNode, _ facts: inout FactReader
  ) throws(Diagnostic) -> LabelsAndTaintsUpdate? {
    let clusterState = try ClusterState.read(node, &facts)
    guard let server = clusterState.runningServers.first else { return nil }
    let view = try facts.sharedView(LiveNodes.self) { (facts) throws(Diagnostic) in
      guard let nodes = try facts.read(fact(of: node.cluster), on: server.host) else {
        throw Diagnostic("the Kubernetes API did not return the node list")
      }
      return LiveNodes(nodes: nodes)
    }
    guard let live = view.nodes[node.name] else { return nil }
    let state = try facts.read(K3sHostState.fact, on: node.host)
    if !clusterState.isMember(node.role, state) {
      // Ignore a stale Node object, because it will be deleted before the host joins.
      let machine = try facts.read(MachineFacts.fact, on: node.host)
      guard clusterState.canReuseNodeObject(of: node, state, machine) else { return nil }
    }
    let declared = wanted(node)
    // If the host's settings cannot be read, assume that they contain all declared taints.
    var configured = declared
    if !declared.taints.isEmpty, let settings = try EffectiveSettings.read(node, &facts) {
      configured = LabelsAndTaints(settings.all)
    }
    return LabelsAndTaintsUpdate(from: live, to: declared, configured: configured)
  }
}

// MARK: - Order

extension K3sLabelsAndTaints {
  /// Returns dependencies on the taint updates that must be applied before a node's config.yaml changes.
  ///
  /// A server waits for the updates of all nodes, because the updates need its API.
  static func taintUpdateDependencies(before node: K3sNode, _ facts: inout FactReader)
    -> [Dependency]
  {
    let nodes =
      node.role == .server ? node.cluster.nodes(at: node.location, for: node.operation) : [node]
    let early = nodes.filter { earlyUpdate(of: $0, &facts) != nil }.map { $0.address(kind) }
    return Dependency.on(early, .succeededIfChanged)
      + Dependency.on(early.filter { $0.host == node.host }, .planned)
  }

  private static func earlyUpdate(
    of node: K3sNode, _ facts: inout FactReader
  ) -> LabelsAndTaintsUpdate? {
    // Ignore errors. A node outside this run has no facts, and any other node reports errors in `compare`.
    guard !wanted(node).taints.keys.allSatisfy(\.isRestorable), facts.isReachable(node.host),
      let update = try? update(of: node, &facts), update.mustPrecedeConfigChange
    else { return nil }
    return update
  }
}

// MARK: - Changes

extension K3sLabelsAndTaints {
  /// The time to wait for evicted pods to be replaced, in seconds.
  private static let replacementTimeout = 300

  private func changeForNewNode(on server: HostName) -> ResourceChange {
    var change = ResourceChange(
      .create, fields: LabelsAndTaintsUpdate.fields(from: LabelsAndTaints(), to: wanted),
      reason: "the node is not in the cluster yet", steps: [])
    runAfterService(LabelsAndTaintsUpdate(registering: wanted), on: server, in: &change)
    return change
  }

  private func change(
    _ update: LabelsAndTaintsUpdate, on server: HostName
  ) -> ResourceChange {
    var change = ResourceChange(
      .update, fields: update.fields, reason: update.reason,
      disruption: update.evictsPods
        ? "evicts the pods on \(node.name) that do not tolerate the new taint" : nil,
      warnings: [warning(update, server)].compactMap(\.self), steps: [])
    guard update.mustPrecedeConfigChange else {
      runAfterService(update, on: server, in: &change)
      return change
    }
    let index = node.cluster.nodes(at: node.location, for: .apply).prefix { $0.host != node.host }
      .count
    change.steps = [
      updateStep(update, on: server, wait: update.evictsPods ? Self.replacementTimeout : 0)
    ]
    change.dependencies =
      Dependency.on([service], .planned)
      + Dependency.on([BeforeAllHook.address], .succeededIfChanged)
    // Pass `isHealthy: false` to avoid waiting for resumed hooks. Those hooks run only after config.yaml is written.
    change.rollout = RolloutPosition(
      group: "taints", index: index, concurrency: 1, isHealthy: false)
    return change
  }

  /// Schedules the update to run after the node's k3s service has started.
  ///
  /// A server is updated through its own API, so that it does not depend on another server.
  private func runAfterService(
    _ update: LabelsAndTaintsUpdate, on server: HostName, in change: inout ResourceChange
  ) {
    let host = node.role == .server ? node.host : server
    change.steps = [updateStep(update, on: host, wait: 0)]
    change.dependencies = Dependency.on(
      ([service] + api.serverServices.filter { $0.host == host }).uniqued())
  }

  private func updateStep(_ update: LabelsAndTaintsUpdate, on host: HostName, wait: Int) -> Step {
    let title = "label and taint \(node.name)"
    let script = update.script(for: node.name, wait: wait)
    return step("mark", title, on: host, [.run(titled: title, script)], timeout: 120 + wait)
  }
}

// MARK: - Diagnostics

extension K3sLabelsAndTaints {
  private var stoppedClusterDeferral: Diagnostic {
    Diagnostic(
      "cannot compare the labels and taints of \(node.name) until cluster \(node.cluster.name) is running",
      reason: "the current values must be read from the Kubernetes API",
      remedy: "apply this plan, then run \(.apply)",
      at: .resource(address))
  }

  private func warning(_ update: LabelsAndTaintsUpdate, _ server: HostName) -> Diagnostic? {
    let taints = update.unexplainedLostTaints.map(wanted.flag).joined(separator: " ")
    guard !taints.isEmpty else { return nil }
    return Diagnostic(
      "node \(node.name) lacks the taint \(taints), which is not restored",
      reason:
        "the settings on its host already have the taint, so a controller may have removed it",
      remedy: "to set it and evict the pods that do not tolerate it, run:"
        + " \(.kubectl("taint node \(node.name) \(taints)", on: server))",
      at: node.place, severity: .warning)
  }
}
