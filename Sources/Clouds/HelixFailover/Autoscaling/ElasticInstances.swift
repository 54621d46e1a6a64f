import HelixAWS
import HelixClusterRecord
import HelixModel
import HelixPlan
import HelixSpec
import HelixVolumes

/// The instances of an EC2 target's elastic group, whose IDs are also their node names.
struct ElasticInstances: Sendable {
  let template: TargetTemplate
  var count = 0
  var stopped: [String] = []

  private var region: String { template.target.region.value }

  static func fact(_ template: TargetTemplate) -> Fact<ElasticInstances> {
    Fact<ElasticInstances>(
      "aws-elastic-instances:\(template.name)",
      command: """
        \(ScriptLibrary.awsCLI(region: template.target.region.value))
        helix_aws ec2 describe-instances --filters Name=instance-state-name,Values=pending,running,stopping,stopped \\
          Name=tag:aws:autoscaling:groupName,Values=\(template.groupName(ElasticGroup.name)) \\
          --query 'Reservations[].Instances[].[State.Name, InstanceId]'
        """,
      parse: { (answer) throws(Diagnostic) in
        let rows: [YAMLNode] = try AWSCommand.parseResponses(answer, count: 1)[0].list ?? []
        let stopped = rows.compactMap(\.list).filter { $0.first?.text?.hasPrefix("stop") == true }
        return ElasticInstances(
          template: template, count: rows.count,
          stopped: stopped.compactMap { $0.last?.text }.sorted())
      }, summary: { "\($0.count) instances" })
  }

  /// Returns the stopped instances whose volumes the cluster may not list.
  ///
  /// cluster-autoscaler would terminate these as unregistered or unneeded.
  func stranded(nodes: Set<String>, _ disks: ClusterRecord.DiskState?) -> [String] {
    stopped.filter { disks == .stranded || !nodes.contains($0) }
  }

  /// Returns the phase that starts the other stopped instances; nil if there are none.
  func startPhase(except stranded: [String]) -> PhaseChange? {
    let starts = stopped.filter { !stranded.contains($0) }.map { (id: String) -> Instruction in
      .run(
        titled: "start \(id)",
        renderScript(
          """
          \(ScriptLibrary.awsCLI(region: region))
          aws ec2 wait instance-stopped --instance-ids \(shellQuoted(id)) &&
            aws ec2 start-instances --instance-ids \(shellQuoted(id))
          """))
    }
    guard !starts.isEmpty else { return nil }
    return PhaseChange(
      type: "elastic-group", title: "start the stopped elastic instances", host: .aws,
      reason: "their nodes may have volumes", instructions: starts)
  }

  func warning(stranded: [String]) -> Diagnostic {
    let deletions: [String] = stranded.map {
      "aws autoscaling terminate-instance-in-auto-scaling-group --region \(region)"
        + " --instance-id \(shellQuoted($0)) --should-decrement-desired-capacity"
    }
    return Diagnostic(
      "the elastic group of \(template.target.name.value) was not started",
      reason: "cluster-autoscaler would delete the stopped \(shortList(stranded)),"
        + " whose disks may have volumes that the cluster does not list",
      remedy:
        "save what you need, as described in docs/guides/failover-data.md#recover-data-from-disk-snapshots;"
        + " then repeat the failover command"
        + " without options, after deleting the instances and their data: "
        + .all(([template.elasticMinimumResetCommand] + deletions).map(FixCommand.shell)),
      severity: .warning)
  }
}

extension TargetTemplate {
  /// The command that allows the elastic group to become empty.
  var elasticMinimumResetCommand: String {
    "aws autoscaling update-auto-scaling-group --region \(target.region.value)"
      + " --auto-scaling-group-name \(groupName(ElasticGroup.name)) --min-size 0"
  }
}
