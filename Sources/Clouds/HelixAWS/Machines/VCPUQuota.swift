package import HelixModel
package import HelixPlan
import HelixSpec

extension FailoverTarget {
  /// The quota "Running On-Demand Standard (A, C, D, H, I, M, R, T, Z) instances", which is 5 in a new account.
  private static let quotaCode = "L-1216C47A"

  /// The fact whose value is a warning if the account's vCPU quota is too low for the target's instances.
  ///
  /// It is nil for the instance families that have their own quotas (Amazon EC2 "Instance type quotas").
  package var vCPUQuotaFact: Fact<Diagnostic?>? {
    let type = target.instanceType
    guard Self.isStandard(type.value) else { return nil }
    let servers = target.platform == .ec2 ? target.servers : 0
    let instances = servers + target.agents + (target.autoscale?.lowerBound ?? 0)
    let (name, region, stack) = (target.name.value, target.region.value, template.name)
    return Fact<Diagnostic?>(
      "aws-vcpu-quota",
      command: """
        \(ScriptLibrary.awsCLI(region: region))
        helix_aws service-quotas get-service-quota --service-code ec2 --quota-code \(Self.quotaCode) \\
          --query Quota.Value || exit
        helix_aws ec2 describe-instance-types --instance-types \(shellQuoted(type.value)) \\
          --query 'InstanceTypes[0].VCpuInfo.DefaultVCpus' || exit
        helix_aws ec2 describe-instances --filters Name=instance-state-name,Values=pending,running \\
          --query 'Reservations[].Instances[].{type: InstanceType, lifecycle: InstanceLifecycle, cpu: CpuOptions, tags: Tags}'
        """,
      parse: { (answer) throws(Diagnostic) in
        let answers = try AWSCommand.parseResponses(answer, count: 3)
        let quota = Self.wholeNumber(answers[0])
        let needed = instances * Self.wholeNumber(answers[1])
        let used = (answers[2].list ?? []).map { Self.vCPUs(of: $0, unlessIn: stack) }.reduce(0, +)
        guard needed + used > quota else { return nil }
        return Diagnostic(
          "target \(name) needs \(needed) vCPUs, but the account's quota in \(region) is \(quota)"
            + (used == 0 ? "" : ", of which other instances use \(used)"),
          reason: "a failover could not launch all \(instances) instances of \(type.value)",
          remedy: "use fewer instances, or raise the EC2 quota \(Self.quotaCode) in the Service"
            + " Quotas console", at: type.location, severity: .warning)
      }, summary: { $0?.summary ?? "sufficient" })
  }

  private static func isStandard(_ type: String) -> Bool {
    let family = String(type.prefix { $0.isLetter })
    return ["a", "c", "d", "h", "i", "im", "is", "m", "r", "t", "z"].contains(family)
  }

  private static func wholeNumber(_ node: YAMLNode?) -> Int {
    Int(Double(node?.scalarText ?? "") ?? 0)
  }

  /// Returns an instance's share of the quota; Spot instances have their own quota.
  private static func vCPUs(of instance: YAMLNode, unlessIn stack: String) -> Int {
    let tags = AWSTags(instance)
    let group: String = tags["aws:autoscaling:groupName"] ?? ""
    let isOwn: Bool =
      tags["eks:cluster-name"] == stack
      || ["servers", "agents", ElasticGroup.name].contains { group == "\(stack)-\($0)" }
    guard let fields = instance.mapping, !isOwn, fields["lifecycle"]?.text == nil,
      isStandard(fields["type"]?.text ?? "")
    else { return 0 }
    let cpu: Mapping? = fields["cpu"]?.mapping
    return wholeNumber(cpu?["CoreCount"]) * wholeNumber(cpu?["ThreadsPerCore"])
  }
}
