import HelixModel
import HelixPlan

/// An EKS target as AWS reports it, without its Kubernetes API.
struct EKSState: Sendable {
  /// The value of the cluster's tag while it may have restored namespaces.
  enum Use: String, Sendable {
    case restoring
    case restored
  }

  static let useTag = "helix-use"

  /// The cluster's ARN; nil if the cluster does not exist.
  var arn: String?
  var use: Use?
  /// The number of pending and running instances in all node groups.
  var nodes = 0
  /// The number of pending and running instances in the fixed group.
  var fixedNodes = 0
  /// The public addresses of the running fixed nodes.
  var addresses: [String] = []

  var siteState: ClusterRecord.SiteState {
    use == nil ? .gone : addresses.isEmpty ? .down : .running
  }

  /// The machines for the checks of the cluster record; a cluster in use counts as one stopped machine.
  var machines: TargetMachines { TargetMachines(stage: nil, all: [], stopped: use == nil ? 0 : 1) }

  static func fact(_ template: TargetTemplate) -> Fact<EKSState> {
    Fact<EKSState>(
      "aws-eks:\(template.name)",
      command: renderScript(
        PackageResources.eks_state_fact_sh, ["cluster": template.name],
        using: [.awsCLI(region: template.target.region.value)]),
      parse: { (answer) throws(Diagnostic) in
        let answers = try AWSCommand.answers(answer, count: 2)
        let (cluster, instances) = (answers[0].mapping, answers[1].list ?? [])
        let fixed = instances.filter {
          AWSTags($0)["eks:nodegroup-name"]?.hasPrefix(TargetTemplate.fixedNodes) == true
        }
        let running = fixed.filter { $0.mapping?["state"]?.text == "running" }
        // An unknown value must not look like an unused cluster.
        let use = cluster?["tags"]?.mapping?[useTag]?.text.map { Use(rawValue: $0) ?? .restoring }
        return EKSState(
          arn: cluster?["arn"]?.text, use: use, nodes: instances.count,
          fixedNodes: fixed.count,
          addresses: running.compactMap { $0.mapping?["address"]?.text }.sorted())
      }, summary: { "\($0.use?.rawValue ?? "unused"), \($0.nodes) nodes" })
  }
}

extension FailoverTarget {
  var eksState: Fact<EKSState> { EKSState.fact(template) }

  /// The fact with a warning if the target's Kubernetes version is no longer in standard support.
  var eksSupport: Fact<Diagnostic?> {
    let version = target.version
    // Versions of the CLI from before 2025 have only `status`, such as "standard-support".
    return Fact<Diagnostic?>(
      "aws-eks-support:\(version?.value ?? "")",
      command: """
        \(ScriptLibrary.awsCLI(region: target.region.value))
        helix_aws eks describe-cluster-versions --cluster-versions \(shellQuoted(version?.value ?? "")) \\
          --query 'clusterVersions[0].versionStatus || clusterVersions[0].status'
        """,
      parse: { (answer) throws(Diagnostic) in
        let status = try AWSCommand.answers(answer, count: 1)[0].text?.lowercased() ?? ""
        guard let version, !status.hasPrefix("standard") else { return nil }
        let isExtended = status.hasPrefix("extended")
        return Diagnostic(
          "Kubernetes \(version.value) is "
            + (isExtended ? "out of standard support at EKS" : "not supported by EKS"),
          reason: isExtended
            ? "extended support costs more, and ends with an automatic upgrade"
            : "EKS creates no cluster of this version",
          remedy:
            "set a version in standard support; upgrade an existing cluster by one minor version at a time",
          at: version.location, severity: .warning)
      }, summary: { $0?.summary ?? "supported" })
  }
}
