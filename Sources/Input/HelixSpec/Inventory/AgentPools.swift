package import HelixModel

/// The agents of a site that a cloud creates, and that are not inventory hosts.
package struct AgentPools: Sendable {
  package struct Pool: Sendable {
    package let name: String
    package let minimum: Int
    package let maximum: Int
  }

  /// The label key of the Nodes in a pool of the primary site.
  package static let poolLabel = "helix.infra/pool"
  /// The label and taint key of the Nodes in the elastic group of a failover target.
  package static let elasticLabel = "helix.infra/elastic"
  /// The name of cluster-autoscaler's objects at a failover target; a restored cluster may also have the primary site's.
  package static let elasticAutoscaler = "cluster-autoscaler-aws"

  /// The label key of their Nodes.
  package let label: String
  /// The name of cluster-autoscaler's Deployment; nil if every pool has a fixed size.
  package let autoscaler: String?
  package let pools: [Pool]
}

extension Inventory {
  /// The pools of the primary site, which are paused at a failover target; nil if no file declares pools.
  package var primaryPools: AgentPools? {
    guard let pools = linode?.pools else { return nil }
    return AgentPools(
      label: AgentPools.poolLabel,
      autoscaler: pools.contains(where: \.isAutoscaled) ? "cluster-autoscaler" : nil,
      pools: pools.map { .init(name: $0.name.value, minimum: $0.minimum, maximum: $0.maximum) })
  }

  /// The pools of the site that the hosts belong to; nil if it has none.
  package var sitePools: AgentPools? {
    guard isAtTarget else { return primaryPools }
    guard let site = aws?.targets.first(where: { $0.name.value == target }),
      let sizes = site.autoscale
    else { return nil }
    return AgentPools(
      label: AgentPools.elasticLabel, autoscaler: AgentPools.elasticAutoscaler,
      pools: [.init(name: site.name.value, minimum: sizes.lowerBound, maximum: sizes.upperBound)])
  }

  package var usesCloud: Bool { linode != nil || aws != nil }

  /// The secrets that the files of the clouds name.
  package var cloudSecrets: [SecretName] {
    let settings = (aws?.targets ?? []).flatMap(\.k3s.entries)
    return settings.flatMap(\.value.namedSecrets) + [linode?.token.value].compactMap(\.self)
  }
}
