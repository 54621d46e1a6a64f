import HelixKubernetes
import HelixModel
package import HelixPlan
import HelixSpec

/// The schedules that scale a target to zero if its drill is killed.
///
/// A failover uses the same groups, so the schedules' role may only change a group that has `tag`. Removing the tag
/// needs no permission that a failover lacks. See docs/design/failover.md#the-deadline-of-a-drill.
package struct DrillDeadline {
  package static let tag = "helix-drill"
  /// The logical ID of the schedules' role.
  package static let role = "DrillDeadlineRole"
  /// The time from the last sign of life to the deadline, in seconds.
  package static let delay = 3600

  /// An Auto Scaling group, an EKS node group or an ECS service.
  package struct Group: Sendable {
    package let name: String
    package let arn: String
    package let isTagged: Bool
  }

  package let template: TargetTemplate

  package init(template: TargetTemplate) {
    self.template = template
  }

  private var awsCLI: ScriptLibrary { .awsCLI(region: template.target.region.value) }

  package var groupsFact: Fact<[Group]> {
    Fact<[Group]>(
      "aws-scalable:\(template.name)", command: groupsScript,
      parse: { (answer) throws(Diagnostic) in
        let found: [YAMLNode] = try AWSCommand.parseResponses(answer, count: 0)
        return found.flatMap { $0.list ?? [$0] }.compactMap(\.mapping).map {
          Group(
            name: $0["name"]?.text ?? "", arn: $0["arn"]?.text ?? "",
            isTagged: $0["isTagged"]?.value != .bool(false))
        }
      }, summary: { "\($0.count(where: \.isTagged)) tagged" })
  }

  private var groupsScript: Script {
    .awsScalableFact(
      platform: template.target.platform.rawValue, stack: template.name, tag: Self.tag,
      awsCLI: awsCLI)
  }

  package func scheduleInstructions(for groups: [Group]) -> [Instruction] {
    groups.map { .run(titled: "schedule the stop of \($0.name)", scheduleScript(for: $0)) }
  }

  /// Returns the instructions that allow the schedules to change the groups.
  package func tagInstructions(for groups: [Group]) -> [Instruction] {
    groups.map { awsInstruction("tag \($0.name)", tagCommand(for: $0)) }
  }

  /// Returns the instructions that revoke the schedules' access, delete them, and confirm that no tag is left.
  package func removalInstructions(for groups: [Group]) -> [Instruction] {
    guard !groups.isEmpty else { return [] }
    // A stalled drill can set a tag after its removal, so each failed confirmation removes the tags again.
    let isRemoved: String = renderScript(
      """
      groups=$(\(renderScript(groupsScript))
      ) && ! printf '%s' "$groups" | grep -q '"isTagged": [^f]' && exit
      \(awsCLI)
      \(groups.map { "\(untagCommand(for: $0)) || true" }.joined(separator: "\n"))
      false
      """)
    // AWS may report a tag late, so every group is untagged. An error blocks the failover only while a tag is reported.
    let removals: [Instruction] = groups.map {
      .run(titled: "untag \($0.name)", untagScript(for: $0) + ($0.isTagged ? "" : " || true"))
    }
    // A schedule has no effect without the tag, so a denial or an outage of the scheduler must not block a failover.
    let deletions: [Instruction] = groups.filter(\.isTagged).map {
      awsInstruction(
        "delete the schedule of \($0.name)",
        "aws scheduler delete-schedule --name \(scheduleName(of: $0)) 2>/dev/null || true")
    }
    return removals + deletions + [
      .wait(Wait.onEC2("AWS reports no deadline", script: isRemoved, timeout: 300, interval: 1))
    ]
  }

  /// Returns the script that sets a group's deadline.
  ///
  /// It never adds the tag, so it cannot affect a failover.
  package func scheduleScript(for group: Group) -> String {
    // The elastic nodes stop later, because cluster-autoscaler on a fixed node would start new ones.
    let isElastic: Bool =
      template.target.platform == .eks && group.name.hasPrefix(ElasticGroup.name)
    let request = stopRequest(for: group)
    return renderScript(
      .awsSchedule(
        name: scheduleName(of: group), delay: Self.delay + (isElastic ? 900 : 0),
        operation: request.operation, input: request.input.json, stack: template.name,
        role: Self.role, awsCLI: awsCLI))
  }

  /// Returns a name of at most 64 characters (botocore's description of CreateSchedule).
  private func scheduleName(of group: Group) -> String {
    "\(template.name.prefix(48))-drill-\(shortDigest("\(template.name)/\(group.name)").prefix(8))"
  }

  /// Returns the request that scales a group to zero.
  ///
  /// The parameters of a universal target start with a capital letter, also those of EKS and ECS.
  private func stopRequest(for group: Group) -> (operation: String, input: ManifestValue) {
    let name: ManifestValue = .text(group.name)
    let cluster: ManifestValue = .text(template.name)
    switch template.target.platform {
    case .ec2:
      return (
        "autoscaling:updateAutoScalingGroup",
        ["AutoScalingGroupName": name, "MinSize": .number(0), "DesiredCapacity": .number(0)]
      )
    case .eks:
      let sizes: ManifestValue = ["MinSize": .number(0), "DesiredSize": .number(0)]
      return (
        "eks:updateNodegroupConfig",
        ["ClusterName": cluster, "NodegroupName": name, "ScalingConfig": sizes]
      )
    case .ecs:
      return (
        "ecs:updateService", ["Cluster": cluster, "Service": name, "DesiredCount": .number(0)]
      )
    }
  }

  private func tagCommand(for group: Group) -> String {
    let resource: String = "--resource-arn \(shellQuoted(group.arn))"
    return switch template.target.platform {
    case .ec2:
      "aws autoscaling create-or-update-tags --tags \(groupTag(of: group)),Value=\(template.name),PropagateAtLaunch=false"
    case .eks: "aws eks tag-resource \(resource) --tags \(Self.tag)=\(template.name)"
    case .ecs: "aws ecs tag-resource \(resource) --tags key=\(Self.tag),value=\(template.name)"
    }
  }

  package func untagScript(for group: Group) -> String {
    renderScript("\(awsCLI)\n\(untagCommand(for: group))")
  }

  private func untagCommand(for group: Group) -> String {
    let arguments: String = "--resource-arn \(shellQuoted(group.arn)) --tag-keys \(Self.tag)"
    return switch template.target.platform {
    case .ec2: "aws autoscaling delete-tags --tags \(groupTag(of: group))"
    case .eks: "aws eks untag-resource \(arguments)"
    case .ecs: "aws ecs untag-resource \(arguments)"
    }
  }

  private func groupTag(of group: Group) -> String {
    "ResourceId=\(shellQuoted(group.name)),ResourceType=auto-scaling-group,Key=\(Self.tag)"
  }

  private func awsInstruction(_ title: String, _ command: String) -> Instruction {
    .run(titled: title, renderScript("\(awsCLI)\n\(command)"))
  }
}

extension TargetTemplate {
  /// The role of the schedules of `DrillDeadline`.
  var drillDeadlineRole: [StackTemplate.Resource] {
    let action: String =
      switch target.platform {
      case .ec2: "autoscaling:UpdateAutoScalingGroup"
      case .eks: "eks:UpdateNodegroupConfig"
      case .ecs: "ecs:UpdateService"
      }
    let statement: String = """
      Action: \(action)
      Resource: "*"
      Condition:
        StringEquals:
          aws:ResourceTag/\(DrillDeadline.tag): \(name)
      """
    return role(
      DrillDeadline.role, service: "scheduler.amazonaws.com",
      policies: [("stop", policy([statement]))])
  }
}
