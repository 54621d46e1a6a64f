import HelixAWS
import HelixApp
import HelixCluster
import HelixModel
import HelixSpec

extension Site {
  /// Returns the labels that each type of node would have at a target; empty if its inventory cannot be built.
  func nodeLabels(at target: FailoverTarget) -> [[String: String]] {
    var common: [String: String] = [:]
    for prefix in ["kubernetes.io", "beta.kubernetes.io"] {
      common["\(prefix)/os"] = "linux"
      common["\(prefix)/arch"] = target.template.isARM ? "arm64" : "amd64"
    }
    var nodes: [[String: String]] = target.target.platform == .ec2 ? k3sLabels(at: target) : [[:]]
    if target.target.autoscale != nil, var elastic = nodes.last {
      elastic[ElasticGroup.key] = "true"
      nodes.append(elastic)
    }
    return nodes.map { labels in labels.merging(common) { _, fixed in fixed } }
  }

  private func k3sLabels(at target: FailoverTarget) -> [[String: String]] {
    guard
      let hosts = try? TargetPreview(target, beside: inventory, vault: settings.vault).inventory,
      let spec = hosts.cluster,
      let cluster = try? K3sCluster(spec, inventory: hosts, managed: [])
    else { return [] }
    return cluster.members.map { member in
      let isServer = cluster.servers.contains(member)
      var labels: [String: String] = [:]
      for role in ["control-plane", "etcd", "master"] where isServer {
        labels["node-role.kubernetes.io/\(role)"] = "true"
      }
      let declared = cluster.inventorySettings(of: member.host, isServer ? .server : .agent)
      for label in declared["node-label"]?.items ?? [] {
        let key = label.prefix { $0 != "=" }
        labels[String(key)] = String(label.dropFirst(key.count + 1))
      }
      return labels
    }
  }
}
