package import HelixCluster
package import HelixModel
package import HelixSpec

extension K3sCluster {
  /// Returns the upgrade settings for a role, if cluster.yaml selects the SSH strategy.
  package func upgradePlan(for role: K3sNodeRole) -> UpgradeSpec.PlanSpec? {
    upgrade.flatMap { $0.strategy == .ssh ? $0.plan(for: role) : nil }
  }

  /// Returns how many agents may restart at once, based on their current version.
  func agentConcurrency(from running: K3sVersion?) -> Int {
    upgrade?.agents.concurrency ?? Self.defaultAgentConcurrency(from: running, to: version.value)
  }

  /// Returns the resources that complete the rollout on a host.
  package func lastRolloutResources(of host: HostName, _ role: K3sNodeRole) -> [ResourceAddress] {
    [ClusterState.service(host)]
      + (cordonsDuringUpgrade(role)
        ? [ResourceAddress(host: host, kind: K3sResourceType.uncordon)] : [])
      + (rollout.hasHooks ? [HookPurpose.restart.afterHookAddress(on: host)] : [])
  }

  /// Returns whether nodes of a role are cordoned during their upgrade.
  package func cordonsDuringUpgrade(_ role: K3sNodeRole) -> Bool {
    upgradePlan(for: role).map { $0.cordon || $0.drain != nil } ?? false
  }
}
