import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// Cluster nodes that are missing from the inventory, which a plan reports but never removes.
struct UndeclaredNodes: Resource {
  let server: K3sNode

  private var cluster: K3sCluster { server.cluster }
  var address: ResourceAddress { ResourceAddress(.cluster, kind: "undeclared-nodes") }
  var requiredFacts: [FactQuery] { cluster.facts.clusterState }

  func names(_ facts: inout FactReader) throws(Diagnostic) -> [String] {
    let clusterState = try ClusterState.read(server, &facts)
    let declared = cluster.lostNodes.names.union(cluster.members.map(\.nodeName))
      .union(clusterState.misnamedNodes.keys)
    return clusterState.nodes
      .filter { !declared.contains($0.key) && $0.value.pool == nil }.keys.sorted()
  }

  func undeclared(_ facts: inout FactReader) -> [ResourceAddress: String] {
    let addresses = ((try? names(&facts)) ?? []).map {
      ResourceAddress(.cluster, kind: "node", name: $0)
    }
    return Dictionary(uniqueKeysWithValues: addresses.map { ($0, "node is not in the inventory") })
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let names = try names(&facts)
    let list = shortList(names)
    let verb = names.count == 1 ? "is" : "are"
    return .unchanged(
      reason: "not managed: \(list)",
      warning: Diagnostic(
        "\(list) \(verb) in cluster \(cluster.name) but not in the inventory",
        reason: "helix-infra does not compare or change nodes that are not in the inventory",
        remedy:
          "add the host to the inventory, which a running node also needs for its removal; then, or once it is NotReady, remove it with:"
          + " \(.remove([names[0]]))",
        severity: .warning))
  }
}
