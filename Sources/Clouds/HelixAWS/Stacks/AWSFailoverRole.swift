import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// The built-in role that keeps the stacks of failover targets deployed and scaled to zero.
package enum AWSFailoverRole: BuiltInRole {
  package static let role = RoleSpec(name: "helix.infra.aws_failover")

  package static func resources(
    for call: RoleCall, inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    let cluster = try call.clusterSpec(in: inventory, for: role).name.value
    guard let spec = inventory.aws else { throw Diagnostics(noTargetsError(call)) }
    let targets = try spec.targets.map { (target) throws(Diagnostics) in
      try stack(of: target, cluster, spec)
    }
    let buckets = bucketStack(cluster, spec)
    let regions = Set(spec.targets.map(\.region.value) + [spec.region?.value].compactMap(\.self))
    let former = regions.sorted().map { region in
      RemovedTargetStacks(
        region: region, account: spec.account, cluster: cluster,
        declared: targets.map(\.template.name) + [BucketTemplate.stackName(cluster)])
    }
    var resources: [any Resource] = buckets + targets + former
    for (target, stack) in zip(spec.targets, targets) {
      let template = TargetTemplate(target: target, spec: spec, cluster: cluster)
      if let access = EKSAPIAccess(template, after: stack.address) { resources.append(access) }
    }
    return resources
  }

  static func stack(
    of target: AWSSpec.Target, _ cluster: String, _ spec: AWSSpec
  ) throws(Diagnostics) -> CloudStack {
    let template = TargetTemplate(target: target, spec: spec, cluster: cluster)
    var stack = CloudStack(
      template: template.template, ec2Template: nil, region: target.region.value,
      account: spec.account, cluster: cluster, location: target.name.location)
    if target.isSite { stack.drillVariant = template.variant(for: .drill) }
    switch target.platform {
    case .ec2:
      try requireSSHAccess(target, spec)
      stack.ec2Template = template
    case .eks:
      stack.isScaledUp = EKSState.fact(template).map({ $0.nodes > 0 }, summary: \.description)
      stack.versionSupport = template.eksVersionSupportFact
    case .ecs:
      stack.isScaledUp = ECSState.fact(template).map(
        { $0.totalTaskCount > 0 }, summary: \.description)
    }
    return stack
  }

  private static func bucketStack(_ cluster: String, _ spec: AWSSpec) -> [CloudStack] {
    guard let first = spec.buckets.first,
      let region = spec.region ?? spec.targets.first?.region
    else { return [] }
    return [
      CloudStack(
        template: BucketTemplate(buckets: spec.buckets.map(\.value), cluster: cluster).template,
        ec2Template: nil, region: region.value, account: spec.account, cluster: cluster,
        location: first.location)
    ]
  }

  /// Rejects a target that has no SSH access configured.
  ///
  /// Its machines would be billed but unusable.
  private static func requireSSHAccess(
    _ target: AWSSpec.Target, _ spec: AWSSpec
  ) throws(Diagnostics) {
    let missing =
      (spec.authorizedKeys.isEmpty
        ? [("authorized-keys", "[\"ssh-ed25519 AAAA…\"] (your public SSH keys)")] : [])
      + (spec.allowedNetworks.isEmpty
        ? [("allow", "[203.0.113.0/24] (the networks that you connect from)")] : [])
    guard !missing.isEmpty else { return }
    throw Diagnostics(
      missing.map { key, example in
        Diagnostic(
          "missing key \"\(key)\" in aws.yaml",
          reason: "helix-infra configures the instances of target \(target.name.value) over SSH",
          remedy: "add \(key): \(example)", at: target.name.location)
      })
  }

  private static func noTargetsError(_ call: RoleCall) -> Diagnostic {
    Diagnostic(
      "role \(role.name) has no failover targets", reason: "the inventory has no aws.yaml",
      remedy:
        "create aws.yaml (see docs/guides/failover-targets.md), or remove the role from the playbook",
      at: call.location)
  }
}
