package import HelixClusterRecord
package import HelixModel
package import HelixPlan

/// The state of an EKS target, read from AWS without using the Kubernetes API.
package struct EKSState: Sendable {
  /// The value of the cluster's usage tag.
  ///
  /// The tag is set whenever the cluster may contain restored namespaces.
  package enum UsageState: String, Sendable {
    case restoring
    case restored
  }

  package static let usageTag = "helix-use"

  /// The cluster's ARN; nil if the cluster does not exist.
  package var arn: String?
  package var usage: UsageState?
  /// The number of pending and running instances in all node groups.
  package var nodes = 0
  /// The number of pending and running instances in the fixed group.
  package var fixedNodes = 0
  /// The public addresses of the running fixed nodes.
  package var addresses: [String] = []
  /// The networks that may reach the public endpoint; nil if the cluster does not exist.
  var apiNetworks: [String]?
  var hasPublicEndpoint = true
  var hasPrivateEndpoint = false

  package var siteState: ClusterRecord.SiteState {
    usage == nil ? .gone : addresses.isEmpty ? .down : .running
  }

  /// The EKS state converted to `TargetMachines`, which is the input for validating the cluster record.
  ///
  /// An EKS cluster that is in use counts as one stopped machine.
  package var machines: TargetMachines {
    TargetMachines(stage: nil, all: [], stopped: usage == nil ? 0 : 1)
  }

  package static func fact(_ template: TargetTemplate) -> Fact<EKSState> {
    Fact<EKSState>(
      "aws-eks:\(template.name)",
      command: .eksStateFact(
        cluster: template.name, awsCLI: .awsCLI(region: template.target.region.value)),
      parse: { (answer) throws(Diagnostic) in
        let answers = try AWSCommand.parseResponses(answer, count: 2)
        let (cluster, instances) = (answers[0].mapping, answers[1].list ?? [])
        let fixed = instances.filter {
          AWSTags($0)["eks:nodegroup-name"]?.hasPrefix(TargetTemplate.fixedNodeGroupPrefix) == true
        }
        let running = fixed.filter { $0.mapping?["state"]?.text == "running" }
        // Treat an unknown tag value as `restoring`, so that the cluster is not considered unused.
        let use = cluster?["tags"]?.mapping?[usageTag]?.text.map {
          UsageState(rawValue: $0) ?? .restoring
        }
        let network: Mapping? = cluster?["network"]?.mapping
        let allowed: [String]? = network?["publicAccessCidrs"]?.list?.compactMap(\.text)
        let isPublic: Bool = network?["endpointPublicAccess"]?.value != .bool(false)
        let isPrivate: Bool = network?["endpointPrivateAccess"]?.value == .bool(true)
        return EKSState(
          arn: cluster?["arn"]?.text, usage: use, nodes: instances.count,
          fixedNodes: fixed.count,
          addresses: running.compactMap { $0.mapping?["address"]?.text }.sorted(),
          apiNetworks: allowed, hasPublicEndpoint: isPublic, hasPrivateEndpoint: isPrivate)
      }, summary: { "\($0.usage?.rawValue ?? "unused"), \($0.nodes) nodes" })
  }
}

extension FailoverTarget {
  package var eksState: Fact<EKSState> { EKSState.fact(template) }
}

extension TargetTemplate {
  /// A fact that returns a warning if the target's Kubernetes version is no longer in standard support.
  package var eksVersionSupportFact: Fact<Diagnostic?> {
    let version = target.version
    // Fall back to `status` (such as "standard-support"), because CLI versions before 2025 lack `versionStatus`.
    return Fact<Diagnostic?>(
      "aws-eks-support:\(version?.value ?? "")",
      command: """
        \(ScriptLibrary.awsCLI(region: target.region.value))
        helix_aws eks describe-cluster-versions --cluster-versions \(shellQuoted(version?.value ?? "")) \\
          --query 'clusterVersions[0].versionStatus || clusterVersions[0].status'
        """,
      parse: { (answer) throws(Diagnostic) in
        let status = try AWSCommand.parseResponses(answer, count: 1)[0].text?.lowercased() ?? ""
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
