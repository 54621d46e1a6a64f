import HelixCluster
import HelixPlan
import HelixSpec

/// The decision to start, restart or wait for k3s on a node, with the reason.
struct RestartDecision {
  enum Kind {
    /// k3s is not running, and the node is not a member yet.
    case start
    /// The node is a member, and k3s is stopped.
    case resume
    /// k3s is running, and its files have changed or are about to.
    case restart
    /// k3s is running, but the node is not yet healthy or fully joined.
    case wait
  }

  let kind: Kind
  let reason: String
  let field: FieldChange

  private init(_ kind: Kind, _ reason: String, _ field: FieldChange) {
    self.kind = kind
    self.reason = reason
    self.field = field
  }

  /// Creates the decision, or returns nil if no action is needed.
  init?(_ node: K3sNode, _ context: NodeContext, restartReasons: [String]) {
    let unit = context.state.unit(node.role)
    if unit.isActive || unit.isStarting {
      let reasons = Self.reasons(
        node, context.state, context.clusterState, restartReasons: restartReasons)
      if !reasons.isEmpty {
        self.init(
          .restart, reasons.joined(separator: "; "),
          FieldChange("process", before: "running", after: "restarted"))
      } else if let pendingCondition = Self.pendingCondition(unit, node, context) {
        let pendingCheck =
          context.state.hasUnverifiedFiles
          ? "; the health check of a change by an interrupted run has not finished" : ""
        self.init(
          .wait, pendingCondition + pendingCheck,
          FieldChange("node", before: "not ready", after: "ready"))
      } else if context.state.hasUnverifiedFiles {
        self.init(
          .wait, "a run was interrupted before the node passed its health check with the new files",
          FieldChange("files", before: "unverified", after: "verified"))
      } else {
        return nil
      }
    } else {
      let field = FieldChange("state", before: unit.activeState, after: "active")
      self.init(
        context.membership.isMember ? .resume : .start, Self.startReason(unit, node, context), field
      )
    }
  }

  /// The reasons to restart a running k3s.
  static func reasons(
    _ node: K3sNode, _ state: K3sHostState, _ clusterState: ClusterState, restartReasons: [String]
  ) -> [String] {
    // A Node stays Ready for most of a minute after its kubelet has exited.
    let unit: K3sHostState.Unit = state.unit(node.role)
    let isHealthy: Bool =
      clusterState.isHealthy(node, state) && !unit.isStarting && unit.crashLoop == nil
    guard state.hasUnverifiedFiles, restartReasons.isEmpty, !isHealthy else {
      return restartReasons
    }
    return ["the node is unhealthy after a change by an interrupted run"]
  }

  private static func startReason(
    _ unit: K3sHostState.Unit, _ node: K3sNode, _ context: NodeContext
  ) -> String {
    switch context.membership {
    case .initialise: "no cluster exists yet, so this server initializes it"
    case .join(let point): "joins the cluster through \(point.server)"
    case .member:
      "the node is a cluster member, but \(unit.name) is \(unit.activeState)"
        + (unit.crashLoop == nil ? "" : " after a crash loop")
        + (context.clusterState.runningServers.isEmpty
          ? "; no server is responding, so existing members are only started" : "")
    }
  }

  /// Describes what prevents a running node from being healthy and fully joined, if anything.
  private static func pendingCondition(
    _ unit: K3sHostState.Unit, _ node: K3sNode, _ context: NodeContext
  ) -> String? {
    if unit.crashLoop != nil { return "\(unit.name) is in a crash loop" }
    let awaitsAddOn =
      node.role == .agent
      && context.clusterState.nodes[node.name].map(node.cluster.mayAwaitAddOn) == true
    if unit.isStarting, !awaitsAddOn { return "\(unit.name) is still starting" }
    if !unit.isEnabled {
      return "\(unit.name) is not enabled, so it would not start after a reboot"
    }
    if context.state.etcdIsLearner { return "the server is not a voting etcd member yet" }
    if node.role == .server,
      context.clusterState.runningServers.first(where: { $0.host == node.host }) == nil
    {
      let part = context.state.datastore == .sqlite ? "API" : "API or etcd"
      return "k3s is running, but its \(part) is not responding"
    }
    guard !context.clusterState.runningServers.isEmpty else { return nil }
    guard let live = context.clusterState.nodes[node.name] else {
      return "the node is not registered yet"
    }
    if live.isVoter == false { return "the server is not a voting etcd member yet" }
    return live.isReady || !node.cluster.providesNetwork ? nil : "the node is not ready"
  }

  var isRestart: Bool { kind == .restart }

  var action: Action { kind == .start ? .create : .update }
}
