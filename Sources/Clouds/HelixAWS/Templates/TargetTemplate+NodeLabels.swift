import HelixModel
import HelixSpec

extension TargetTemplate {
  /// Returns the script that publishes the `KEY=VALUE` labels of elastic nodes as tags of their group.
  ///
  /// cluster-autoscaler reads them while the group is empty (cloudprovider/aws/aws_manager.go,
  /// `extractLabelsFromAsg`). They are not in the stack, because they must change together with the join script.
  /// The agents' taints are omitted, because a startup taint such as Cilium's would prevent every scale-up.
  package func nodeLabelScript(_ labels: [String]) -> String {
    let prefix = "k8s.io/cluster-autoscaler/node-template/label/"
    let group = groupName(ElasticGroup.name)
    var values: [String: String] = [:]
    for label in labels {
      let parts = label.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      let key: String = prefix + String(parts[0])
      // One longer key would fail the whole request (botocore's description of TagKey).
      if key.count <= 128 { values[key] = parts.count == 2 ? String(parts[1]) : "" }
    }
    let tags: [String] = values.sorted { $0.key < $1.key }.map { key, value in
      """
      {"ResourceId": \(quoted(group)), "ResourceType": "auto-scaling-group", \
      "Key": \(quoted(key)), "Value": \(quoted(value)), "PropagateAtLaunch": false}
      """
    }
    let list: String = "[\(tags.joined(separator: ", "))]"
    return renderScript(
      .awsLabelGroup(
        group: group, prefix: prefix, tags: list, awsCLI: .awsCLI(region: target.region.value)))
  }
}
