import HelixCluster
import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

/// Uninstalls k3s from one host.
struct Uninstallation: Resource {
  let cluster: K3sCluster
  let host: HostName
  let role: K3sNodeRole
  let after: [ResourceAddress]

  var address: ResourceAddress { ResourceAddress(host: host, kind: "k3s-removal") }
  var dependencies: [Dependency] { Dependency.on(after) }
  var requiredFacts: [FactQuery] {
    cluster.facts.clusterState
      + [FactQuery(K3sHostState.fact, on: host), FactQuery(InstalledBinary.fact, on: host)]
  }

  func outcome(
    whenUnreachable failure: Diagnostic, _ facts: inout FactReader
  ) throws(Diagnostic) -> ComparisonOutcome {
    .refused(
      Diagnostic(
        "cannot uninstall k3s: \(host) is unreachable",
        reason: failure.summary,
        remedy:
          "bring the host back online or, if it is permanently lost, skip it with --lost \(host)",
        at: .host(host, address: nil)))
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let state = try facts.read(K3sHostState.fact, on: host)
    guard try facts.read(InstalledBinary.fact, on: host) != nil || state.hasK3s else {
      return .unchanged(reason: "k3s is not installed")
    }
    let clusterState = try ClusterState.read(cluster, &facts)
    let member = cluster.members(role).first { $0.host == host }
    if let layout = member.flatMap({ clusterState.unsupportedLayout(for: $0, role, state) }) {
      return .refused(layout)
    }
    if case .inconsistent(let diagnostic) = clusterState.status { return .refused(diagnostic) }
    if let foreign = clusterState.foreignClusterError(of: host, state) { return .refused(foreign) }
    let data = role == .server ? "the cluster's data, its snapshots" : "k3s"
    return .change(
      ResourceChange(
        .delete, fields: [FieldChange("k3s", before: "installed")],
        reason: "cluster \(cluster.name) is being reset",
        disruption: "deletes \(data) and the local volumes on \(host)",
        steps: [
          step(
            "uninstall", "uninstall k3s on \(host)", on: host,
            [NodeScripts.uninstallInstruction(role)])
        ]))
  }
}
