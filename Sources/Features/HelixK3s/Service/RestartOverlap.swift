import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// Decides whether a node's restart may coincide with that of a node of the other role; see `CanaryOverlap`.
///
/// It lists what is known to be safe, so a new k3s flag or a new reason to restart keeps the strict order.
struct RestartOverlap {
  let node: K3sNode
  let context: NodeContext
  /// The resource types of the parts that need the restart.
  let changedParts: [String]
  /// Whether k3s restarts for a reason other than those parts and `node restart`.
  let hasOtherReasons: Bool

  /// The unit, the environment and `k3s.files` are omitted, because they can change any setting.
  private static let safeParts: Set<String> = [K3sConfig.kind, K3sRegistries.kind, K3sImages.kind]

  /// The settings of a server that agents do not depend on.
  ///
  /// An agent fetches many server-only settings once, at its start, from any server (k3s pkg/agent/config/config.go,
  /// `controlConfig` in `get`). It could keep the old values of a server that has not restarted yet.
  private static let safeServerKeys: Set<String> = {
    let addressPrefixes = [
      "bind-address", "flannel-", "node-external-", "node-internal-", "node-ip", "vpn-",
    ]
    let localPrefixes = ["etcd-", "kube-controller-", "kube-scheduler-", "write-kubeconfig"]
    let flags = K3sFlags.all.filter { flag in
      flag.applies(to: .agent)
        ? !addressPrefixes.contains { flag.name.hasPrefix($0) }
        : localPrefixes.contains { flag.name.hasPrefix($0) }
    }
    return Set(flags.map(\.name))
  }()

  func role(_ facts: inout FactReader) throws(Diagnostic) -> CanaryOverlap.Role? {
    guard isPlainRollout, isPlainRestart, apiStaysAvailable else { return nil }
    switch node.role {
    case .agent: return usesAllServers ? .following : nil
    case .server: return try changesOnlySafeKeys(&facts) ? .leading : nil
    }
  }

  /// Hooks may rely on the order, and the restart of another node could fail a check and cause a false rollback.
  private var isPlainRollout: Bool {
    !context.round.mayChangeVersions && node.operation.rotation == nil
      && !node.cluster.rollout.hasHooks && node.cluster.rollout.checks.isEmpty
  }

  private var isPlainRestart: Bool {
    Self.safeParts.isSuperset(of: changedParts)
      && !hasOtherReasons
      && !context.state.hasUnverifiedFiles && context.clusterState.isHealthy(node, context.state)
  }

  /// The agent needs the API to start and to pass its health check.
  private var apiStaysAvailable: Bool {
    let state = context.clusterState
    let votes = state.tracker.votes
    return votes.voters.count >= 3 && votes.healthyVoters.count == votes.voters.count
      && state.runningServers.count == node.cluster.servers.count
  }

  /// Without its load balancer, an agent cannot fail over from a server that restarts.
  private var usesAllServers: Bool {
    node.cluster.inventorySettings(of: node.host, .agent)["disable-apiserver-lb"] == nil
  }

  private func changesOnlySafeKeys(_ facts: inout FactReader) throws(Diagnostic) -> Bool {
    guard changedParts.contains(K3sConfig.kind) else { return true }
    guard let installed = try facts.read(InstalledConfig.fact, on: node.host).settings else {
      return false
    }
    let wanted = try NodeSettings(node, context.membership.joinConfig, &facts).settings(.written)
    return try K3sConfigComparison(node: node, context: context, fingerprints: facts.fingerprints)
      .areEquivalent(installed.without(Self.safeServerKeys), wanted.without(Self.safeServerKeys))
  }
}
