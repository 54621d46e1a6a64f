package import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// A target's group of agents for stateless pods, scaled by the upstream cluster-autoscaler.
package struct ElasticGroup: Sendable {
  /// The prefix of the node group's name, and the suffix of the Auto Scaling group's name.
  package static let name = "elastic"
  /// The label and taint key of elastic nodes.
  ///
  /// The taint keeps volumes off these nodes, unless a pod with a claim tolerates it.
  package static let key = AgentPools.elasticLabel
  /// The name of the autoscaler's Kubernetes objects.
  package static let autoscaler = AgentPools.elasticAutoscaler
  /// The description of the join tokens.
  package static let tokenDescription = "helix-elastic-group"

  package let target: FailoverTarget
  package let minimum: Int

  /// Returns nil if the target has no elastic group.
  package init?(_ target: FailoverTarget) {
    guard let limits = target.target.autoscale else { return nil }
    self.target = target
    minimum = limits.lowerBound
  }

  /// Returns the tags by which cluster-autoscaler finds the groups of a cluster.
  static func discoveryTags(of cluster: String) -> [String] {
    ["k8s.io/cluster-autoscaler/enabled", "k8s.io/cluster-autoscaler/\(cluster)"]
  }

  /// Returns the autoscaler's objects for a Kubernetes minor version.
  ///
  /// EC2 targets must set `onServers`, because the IAM role's credentials are available only on a server's host
  /// network.
  package func autoscalerObjects(minor: Int, onServers: Bool) -> ManifestValue {
    let spec = target.target
    var objects = AutoscalerObjects(
      name: Self.autoscaler, minor: minor, location: spec.name.location)
    objects.port = 8086
    // On EKS, these tags also match the fixed node group. The autoscaler cannot resize that group, because its minimum
    // size equals its maximum size.
    let tags = Self.discoveryTags(of: target.template.name)
    objects.flags = [
      "--cloud-provider=aws", "--node-group-auto-discovery=asg:tag=\(tags.joined(separator: ","))",
      "--address=127.0.0.1:\(objects.port)", "--leader-elect-resource-name=\(Self.autoscaler)",
      "--status-config-map-name=\(Self.autoscaler)-status",
    ]
    objects.containerFields = [
      ("env", [["name": "AWS_REGION", "value": .text(spec.region.value)]])
    ]
    if onServers { objects.podFields = ControlPlanePods.placement }
    let items = objects.all.map { ManifestValue.node(YAMLNode(.mapping($0.body), at: $0.location)) }
    return ["apiVersion": "v1", "kind": "List", "items": .list(items)]
  }
}
