import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout

/// Defragments etcd to reclaim disk space.
///
/// A member serves no requests during defragmentation, so members are processed one at a time, with the leader last.
struct EtcdDefragmentation: Resource {
  let cluster: K3sCluster
  let location: SourceLocation?

  var address: ResourceAddress { ResourceAddress(.cluster, kind: "defragmentation") }
  var requiredFacts: [FactQuery] {
    cluster.facts.clusterState + cluster.servers.map { FactQuery(EtcdMetrics.fact, on: $0.host) }
  }

  func quorum(_ facts: inout FactReader) throws(Diagnostic) -> Quorum? {
    try ClusterState.read(cluster, for: .apply, &facts).quorum
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    if let server = clusterState.sqliteServer?.node {
      return .refused(
        Diagnostic(
          "cannot defragment, because \(server.host) uses SQLite as its datastore",
          reason: "defragmentation applies only to etcd",
          remedy: "no action is needed: SQLite reuses the space of deleted data",
          at: server.member.place))
    }
    var members: [(server: K3sCluster.Member, etcd: EtcdMetrics)] = []
    // Include unhealthy servers, because a member that has exceeded its quota is unhealthy but still responds.
    for server in cluster.servers where clusterState.unreachableServers[server.host] == nil {
      if let etcd = try facts.read(EtcdMetrics.fact, on: server.host) {
        members.append((server, etcd))
      }
    }
    guard !members.isEmpty else {
      return .refused(
        Diagnostic(
          "no etcd member of cluster \(cluster.name) is responding",
          reason: "only a running member can be defragmented",
          remedy: "start the servers; check them with: \(.status)"))
    }
    members = members.filter { !$0.etcd.isLeader } + members.filter(\.etcd.isLeader)
    let steps = inOrder(
      members.map { [defragmentStep($0.server, isLast: $0.server == members.last?.server)] })
    return .change(
      ResourceChange(
        .update,
        fields: members.map { server, etcd in
          FieldChange(
            "etcd on \(server.host)", before: etcd.databaseBytes.map(Self.mebibyteText),
            after: etcd.usedBytes.map { "about \(Self.mebibyteText($0))" })
        }, reason: "requested", steps: steps))
  }

  private static func mebibyteText(_ bytes: Int) -> String { "\(bytes >> 20) MiB" }

  private func defragmentStep(_ server: K3sCluster.Member, isLast: Bool) -> Step {
    let node = cluster.node(server, .server, at: location ?? cluster.version.location, for: .apply)
    let healthy = HealthGate(node: node).etcdIsHealthy
    let script = renderScript(.etcdDefragment(isLast: isLast))
    return step(
      server.nodeName, "defragment etcd on \(server.host)", on: server.host,
      [
        .run(titled: "defragment etcd", script),
        .wait(isLast ? healthy : Self.toleratingNoSpace(healthy)),
      ], quorumCost: .voter(server.host), healthyVoterOnSuccess: server.host, timeout: 660)
  }

  /// Relaxes a health check so that it also passes while a NOSPACE alarm is active.
  ///
  /// The alarm can persist until all members are defragmented. Listing alarms goes through Raft, so a response proves
  /// that the member is part of the quorum.
  private static func toleratingNoSpace(_ healthy: Wait) -> Wait {
    var wait = healthy
    wait.script = renderScript(
      """
      \(ScriptLibrary.etcdAlarms)
      [ -z "$(helix_full_members)" ] || exit 0
      \(ScriptLibrary.serverHealth)
      helix_datastore_is_healthy
      """)
    return wait
  }
}
