import HelixModel

/// The state of an upgrade that another tool manages.
extension UpgradeObjects {
  /// The UpgradePlans that upgrade k3s on at least one node.
  var k3sPlans: [LiveUpgradePlan] {
    plans.filter { plan in plan.upgradesK3s && nodes.contains { plan.selects($0) } }
  }

  var serverVersions: [K3sVersion] { nodes.filter(\.isServer).compactMap(\.version) }

  /// The newest version that an UpgradePlan installs or a server runs.
  var externalTarget: K3sVersion? {
    let targets = k3sPlans.compactMap {
      K3sVersion($0.desiredTarget) ?? K3sVersion(imageTag: $0.latestVersion)
    }
    return (targets + serverVersions).max()
  }

  /// The Jobs of `k3sPlans`.
  var k3sJobs: [UpgradeJob] {
    let names = Set(k3sPlans.map(\.name))
    return jobs.filter { names.contains($0.plan) }
  }
}
