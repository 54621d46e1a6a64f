import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout

/// The remaining hops of a multi-version upgrade over SSH, each of which needs its own run.
struct RemainingUpgrades: Resource {
  let cluster: K3sCluster

  var address: ResourceAddress { UpgradePath.address }
  var location: SourceLocation? { cluster.version.location }
  var requiredFacts: [FactQuery] { cluster.facts.clusterState }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let round = try UpgradeRound.read(cluster, &facts)
    guard let hop = round.hop, !hop.isLast else {
      return .unchanged(reason: "no further upgrades are pending")
    }
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    var diagnostic = hop.deferral(at: cluster.version.location)
    let left = nodesStillOutdated(after: hop, round, clusterState)
    guard !left.isEmpty else { return .deferred(diagnostic) }
    let reasons = left.map { "\($0.name) runs \($0.version) and is not upgraded in this run" }
    diagnostic.reason = reasons.joined(separator: "; ")
    diagnostic.remedy =
      "bring \(left.map(\.name).joined(separator: ", ")) back online, or remove each from the"
      + " inventory and delete its node"
    return .deferred(diagnostic)
  }

  /// Returns the nodes that will still be outdated after this run, blocking the next hop.
  private func nodesStillOutdated(
    after hop: UpgradePath.Hop, _ round: UpgradeRound, _ clusterState: ClusterState
  ) -> [(name: String, version: K3sVersion)] {
    cluster.members.compactMap { member in
      guard let version = clusterState.nodes[member.nodeName]?.version, version < hop.to,
        round.changes[member.host] == nil || !cluster.managedHosts.contains(member.host)
      else { return nil }
      return (member.nodeName, version)
    }
  }
}

extension RemainingUpgrades {
  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) throws(Diagnostic) -> Goal? {
    let round = try UpgradeRound.read(cluster, &facts)
    guard let hop = round.hop else { return nil }
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    let behind = cluster.members.filter { member in
      round.changes[member.host] != nil
        || clusterState.nodes[member.nodeName]?.version.map { $0 < hop.to } == true
    }
    guard !behind.isEmpty else { return nil }
    let checks = cluster.managedServers.map {
      ResourceAddress(host: $0.host, kind: ComponentCheck.kind)
    }
    var goal = hop.goal(resources: behind.map { ClusterState.service($0.host) } + checks)
    // The goal cannot be reached if an outdated node has no planned service change.
    if behind.contains(where: { facts.changing(ClusterState.service($0.host)) == nil }) {
      goal.isAttainable = false
    }
    return goal
  }
}
