import HelixCluster
import HelixModel

// MARK: - Interrupted runs

extension HealthChecks {
  /// The warnings about work left unfinished by an interrupted run.
  ///
  /// There are no warnings while a run holds the lock, because that run may still finish the work.
  var unfinishedWorkWarnings: [Diagnostic] {
    guard report.lock?.state != .live, let clusterState = statusFacts.clusterState else {
      return []
    }
    return [
      clusterState.unfinishedCARotation ?? outdatedAgentCAWarning(clusterState),
      clusterState.unfinishedSecretsKeyRotation,
      pendingAfterHooksWarning, pendingAfterAllHookWarning,
    ].compactMap { $0?.asWarning }
  }

  /// Returns a warning for agents that keep using the replaced CA until they restart.
  private func outdatedAgentCAWarning(_ clusterState: ClusterState) -> Diagnostic? {
    let agents = statusFacts.cluster.agents.map(\.host).filter {
      clusterState.isFormerCA(statusFacts.hosts[$0]?.state?.agentCA)
    }
    guard !agents.isEmpty else { return nil }
    return Diagnostic(
      "the old CA is still in use on \(agents.map(\.rawValue).joined(separator: ", "))",
      reason: "k3s would fail to restart there, because its token contains the hash of the old CA",
      remedy: "run \(.apply) to switch to the new CA")
  }

  private var pendingAfterHooksWarning: Diagnostic? {
    let nodes = statusFacts.liveNodes.filter { $0.value.pendingHooks != nil }.keys.sorted()
    guard !nodes.isEmpty else { return nil }
    return Diagnostic(
      "rollout.hooks.after has not run yet for \(nodes.joined(separator: ", "))",
      reason: "a run was interrupted or failed while the node was out of service",
      remedy: remedy(.node, on: nodes))
  }

  private var pendingAfterAllHookWarning: Diagnostic? {
    let nodes = statusFacts.liveNodes.filter(\.value.hasPendingAfterAll).keys.sorted()
    guard !nodes.isEmpty else { return nil }
    return Diagnostic(
      "rollout.hooks.after-all has not run yet",
      reason: "a run ended before the hook, or a node has not become ready again",
      remedy: remedy(.all, on: nodes))
  }

  private func remedy(_ mark: HookAnnotation, on nodes: [String]) -> Remedy {
    statusFacts.cluster.rollout.hasHooks
      ? "run \(.apply) with the same playbooks; the hook runs when all nodes are ready"
      : "cluster.yaml no longer defines the hook; run its commands manually, then run: "
        + kubectl("annotate node \(nodes.joined(separator: " ")) \(mark.rawValue)-")
  }
}
