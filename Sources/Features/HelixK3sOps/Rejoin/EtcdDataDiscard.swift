import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// Stops k3s on a server and moves its etcd data aside, so that the server joins as a new member.
struct EtcdDataDiscard: NodeResource {
  static let kind = K3sResourceType.rejoin
  let node: K3sNode

  var ownFacts: [FactQuery] { NodeSettings.facts(of: node) }

  private var backupPath: String { "\(node.dataDirectory.etcd)-before-rejoin-TIME" }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(node, &facts)
    if let refusal = try refusal(clusterState, &facts) { return .refused(refusal) }
    let state = try facts.read(K3sHostState.fact, on: node.host)
    let former = try node.formerAddress(&facts)
    let discard = Instruction.run(
      titled: "stop k3s and move the etcd data aside",
      renderScript(.rejoinDiscard))
    return .change(
      ResourceChange(
        .replace,
        fields: [
          state.datastore == nil
            ? FieldChange("etcd data", note: "is already absent")
            : FieldChange("etcd data", before: node.dataDirectory.etcd, after: backupPath)
        ],
        reason: former.map { "\(node.host) no longer has the address \($0)" } ?? "requested",
        disruption: "stops k3s on \(node.host) until it has copied the data of the other servers;"
          + " its containers keep running, and its volumes are kept",
        dependencies: Dependency.on([ClusterState.service(node.host)], .planned),
        warnings: warnings(former, clusterState),
        steps: [
          step(
            "discard", "stop k3s and move the etcd data aside on \(node.host)", on: node.host,
            (state.etcdIsHealthy == true ? [.run(script: EtcdLeadership.transferScript)] : [])
              + [discard],
            // Use `.membership` instead of `.voter`, because the join requires all other members to be healthy.
            quorumCost: .membership, timeout: 300)
        ]))
  }

  private func warnings(_ former: String?, _ clusterState: ClusterState) -> [Diagnostic] {
    var warnings: [Diagnostic] = []
    if let former, node.cluster.endpoint == former {
      warnings.append(
        Diagnostic(
          "k3s.endpoint is the former address of \(node.host)",
          reason: "nodes and the kubeconfig keep using that address",
          remedy:
            "after the rejoin, change k3s.endpoint in cluster.yaml and run: \(.apply)",
          severity: .warning))
    }
    if node.cluster.rollout.hasHooks, clusterState.runningServers.contains(node.member) {
      warnings.append(
        Diagnostic(
          "rollout hooks do not run for the rejoin of \(node.host)",
          reason: "a hook that waits for a healthy cluster would block the repair",
          remedy: "run the hooks manually if the server needs them", severity: .warning))
    }
    return warnings
  }

  func goal(_ outcome: ComparisonOutcome, _ facts: inout FactReader) throws(Diagnostic) -> Goal? {
    guard case .change = outcome else { return nil }
    let hasData = try facts.read(K3sHostState.fact, on: node.host).datastore != nil
    return Goal(
      resources: [address, ClusterState.service(node.host)],
      reached: "\(node.host) has rejoined etcd.",
      next: hasData ? "Its old etcd data is in \(backupPath), which you can delete." : nil,
      incomplete: "The rejoin of \(node.host) did not complete.")
  }
}
