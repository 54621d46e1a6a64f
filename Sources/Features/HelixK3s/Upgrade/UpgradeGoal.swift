import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixRollout

extension UpgradePath.Hop {
  /// Returns the goal of the hop, which is reached once the given resources are applied.
  package func goal(resources: [ResourceAddress]) -> Goal {
    let position = isLast ? "" : " (\(description))"
    return Goal(
      resources: resources, reached: "Upgraded to \(to)\(position).",
      next: remainingVersions.first.map { "Run apply again to upgrade to \($0)." },
      incomplete: "The upgrade to \(to)\(position) is incomplete.")
  }
}

extension RemainingUpgrades {
  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) throws(Diagnostic) -> Goal? {
    let round = try UpgradeRound.read(cluster, &facts)
    guard let hop = round.hop else { return nil }
    let clusterState = try ClusterState.read(cluster, &facts)
    let behind = cluster.members.filter { member in
      round.changes[member.host] != nil
        || clusterState.nodes[member.nodeName]?.version.map { $0 < hop.to } == true
    }
    guard !behind.isEmpty else { return nil }
    let checks = cluster.managedServers.map {
      ResourceAddress(host: $0.host, kind: ComponentCheck.kind)
    }
    var goal = hop.goal(resources: behind.map { ClusterState.service($0.host) } + checks)
    // A node that is behind although its service needs no change is not upgraded by this run.
    if behind.contains(where: { facts.changing(ClusterState.service($0.host)) == nil }) {
      goal.isAttainable = false
    }
    return goal
  }
}
