import HelixModel
package import HelixPlan

/// The number of machines in a deployed stack, regardless of the platform that aws.yaml specifies.
package struct StackUsage: Sendable, Hashable {
  package let name: String
  /// Whether the stack has the cluster's tag, which a manually deployed stack lacks.
  package let isOwned: Bool
  /// The total desired capacity of the stack's Auto Scaling groups, plus the number of running ECS tasks.
  ///
  /// The desired capacity includes stopped instances.
  package let machines: Int
  /// The desired capacity of an EC2 target's elastic group.
  var elasticMachines = 0

  private var summary: String { machines == 0 ? name : "\(name) (in use)" }

  /// Returns the fact that lists the stacks of a cluster in a region.
  package static func fact(cluster: String, region: String) -> Fact<[StackUsage]> {
    let prefix = StackTemplate.name(cluster, "")
    return Fact<[StackUsage]>(
      "aws-stacks:\(region)",
      command: .awsStacksFact(prefix: prefix, awsCLI: .awsCLI(region: region)),
      parse: { (answer) throws(Diagnostic) in
        let answers = try AWSCommand.parseResponses(answer, count: 3).map { $0.list ?? [] }
        return answers[0].compactMap { (stack: YAMLNode) -> StackUsage? in
          let isOwned = AWSTags(stack)["helix-cluster"] == cluster
          guard let name = stack.mapping?["name"]?.text, isOwned || name.hasPrefix(prefix) else {
            return nil
          }
          let count = StackUsage.machineCount(of: name, groups: answers[1], ecsClusters: answers[2])
          let elastic = answers[1].filter {
            $0.mapping?["name"]?.text == "\(name)-\(ElasticGroup.name)"
          }
          return StackUsage(
            name: name, isOwned: isOwned, machines: count,
            elasticMachines: StackUsage.machineCount(of: name, groups: elastic, ecsClusters: []))
        }
      }, summary: { $0.map(\.summary).sorted().joined(separator: " ") })
  }

  private static func machineCount(of stack: String, groups: [YAMLNode], ecsClusters: [YAMLNode])
    -> Int
  {
    // EKS node groups are identified by the `eks:cluster-name` tag. An ECS cluster is named after its stack.
    let names: [String] = ["servers", "agents", ElasticGroup.name].map { "\(stack)-\($0)" }
    var parts: [YAMLNode] = ecsClusters.filter { $0.mapping?["name"]?.text == stack }
    parts += groups.filter { (group: YAMLNode) -> Bool in
      let name: String = group.mapping?["name"]?.text ?? ""
      return names.contains(name) || AWSTags(group)["eks:cluster-name"] == stack
    }
    let sizes: [Int] = parts.compactMap { $0.mapping?["size"]?.scalarText.flatMap { Int($0) } }
    return sizes.reduce(0, +)
  }
}

extension StackState.PlannedChange {
  /// Whether the change deletes a resource together with its instances or tasks.
  var deletesMachines: Bool {
    let types = [
      "AWS::AutoScaling::AutoScalingGroup", "AWS::EKS::Cluster", "AWS::EKS::Nodegroup",
      "AWS::ECS::Cluster",
    ]
    return (action == "Remove" || isReplaced) && types.contains(type)
  }
}
