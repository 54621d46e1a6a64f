import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// A target's group of agents for stateless pods, scaled by the upstream cluster-autoscaler.
struct ElasticGroup: Sendable {
  /// The prefix of the node group's name, and the suffix of the Auto Scaling group's name.
  static let name = "elastic"
  /// The label and taint key of elastic nodes.
  ///
  /// The taint keeps volumes off these nodes, unless a pod with a claim tolerates it.
  static let key = "helix.infra/elastic"
  /// The name of the autoscaler's Kubernetes objects.
  ///
  /// It must differ from the name of the Linode autoscaler, which may exist in the same cluster.
  static let autoscaler = "cluster-autoscaler-aws"
  /// The description of the join tokens.
  static let tokenDescription = "helix-elastic-group"

  let target: FailoverTarget
  let minimum: Int

  /// Returns nil if the target has no elastic group.
  init?(_ target: FailoverTarget) {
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
  func autoscalerObjects(minor: Int, onServers: Bool) -> ManifestValue {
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

  static func deleteJoinTokensInstruction(_ api: KubernetesAPI) -> Instruction {
    .run(
      titled: "delete earlier join tokens of the elastic group",
      renderScript(.deleteElasticTokens(description: tokenDescription, kubectl: api.kubectl)))
  }

  /// Returns the phase that deletes the autoscaler and the join token; nil if the cluster has no autoscaler.
  static func autoscalerRemovalPhase(
    from objects: ClusterObjects, reason: String = "this site has no elastic group"
  ) -> PhaseChange? {
    let own = ObjectName(namespace: AutoscalerObjects.namespace, name: autoscaler)
    guard objects.pausableObjects.contains(where: { $0.kind == .deployment && $0.name == own })
    else {
      return nil
    }
    // The Deployment is deleted last, because the next run uses it to detect an incomplete removal.
    let types = "rolebinding,role,clusterrolebinding,clusterrole,serviceaccount,deployment"
    return PhaseChange(
      type: "autoscaler", title: "delete the autoscaler of the former site", host: objects.api.host,
      fields: [FieldChange("Deployment \(own)", before: "restored")],
      reason: reason,
      instructions: [
        deleteJoinTokensInstruction(objects.api),
        objects.api.run(
          ["-n", own.namespace, "delete", types, own.name, "--ignore-not-found"],
          titled: "delete \(own)"),
      ])
  }
}

extension ClusterObjects {
  /// Returns an error if Velero's node agent would not run on the elastic nodes of a target.
  func nodeAgentProblem(for target: AWSSpec.Target) -> Diagnostic? {
    guard target.autoscale != nil, let schedule = target.restore?.veleroSchedule else { return nil }
    let name = ObjectName(namespace: schedule.namespace, name: "node-agent")
    guard let agent = pausableObjects.first(where: { $0.kind == .daemonSet && $0.name == name }),
      !agent.toleratedKeys.contains(where: ["", ElasticGroup.key].contains)
    else { return nil }
    // For the backup failure, see `BackupPodVolumes` in vmware-tanzu/velero pkg/podvolume/backupper.go.
    return Diagnostic(
      "DaemonSet \(name) does not tolerate the taint \(ElasticGroup.key)",
      reason:
        "a pod with an emptyDir on an elastic node would fail every backup, also the final one of a failback",
      remedy: "give the node agent the toleration { key: \(ElasticGroup.key), operator: Exists }",
      at: target.name.location)
  }
}
