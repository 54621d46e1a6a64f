import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// Recovers etcd after most of its members were lost permanently.
///
/// Recovery runs the `SnapshotRestore` phases on the surviving server with the newest data. That server's data is used
/// in place of a snapshot.
struct QuorumRecovery: Resource {
  /// The cluster without its lost nodes.
  let cluster: K3sCluster
  let lostNodeNames: [String]
  let location: SourceLocation
  var cloudAgents: AgentPools?

  private var restore: SnapshotRestore {
    var restore = SnapshotRestore(
      cluster: cluster, name: "the data that is left", location: location)
    restore.cloudAgents = cloudAgents
    return restore
  }

  var address: ResourceAddress { restore.address }
  var requiredFacts: [FactQuery] {
    cluster.facts.clusterState + cluster.servers.map { FactQuery(Self.revisionFact, on: $0.host) }
      + cluster.lostServerQueries + restore.agentBinaryQueries
  }

  func followUpFacts(_ facts: inout FactReader) -> [FactQuery] {
    cluster.nodes(at: location, for: .apply).flatMap { NodeBinary.followUpFacts($0, &facts) }
  }

  /// A fact that reads a server's etcd revision from the metrics, which are available even without quorum.
  ///
  /// The script prints with `%.0f`, because a revision can exceed mawk's `%d` limit of 2^31 - 1.
  private static let revisionFact = Fact<Int?>(
    "k3s-etcd-revision",
    command: """
      \(ScriptLibrary.http)
      helix_http 127.0.0.1 2381 /metrics |
        awk '$1 == "etcd_debugging_mvcc_current_revision" { printf "revision %.0f\\n", $2 }'
      """,
    parse: { answer throws(Diagnostic) in
      FactLines(answer.output)["revision"].flatMap { Int($0) }
    }, summary: { _ in "etcd revision" })

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    guard clusterState.hasLostQuorum else {
      let declared = cluster.lostNodes.servers + cluster.lostNodes.agents
      let known = Set(declared.map(cluster.nodeName(of:)))
      if clusterState.isStopped, let name = cluster.lostNodes.names.subtracting(known).min() {
        return .refused(unknownRoleError(name))
      }
      return .unchanged(reason: "etcd can reach quorum without the lost nodes")
    }
    if let layout = clusterState.unsupportedLayout { return .refused(layout) }
    if let refusal = try cluster.lostServerStillRunningError(&facts) { return .refused(refusal) }
    if let host = clusterState.unreachableServers.keys.min() {
      return .refused(restore.unreachableHostError(host, clusterState.unreachableServers[host]))
    }
    var revisions: [(server: K3sCluster.Member, revision: Int?)] = []
    for server in clusterState.serversWithData {
      revisions.append((server, try facts.read(Self.revisionFact, on: server.host)))
    }
    if revisions.count > 1, let unknown = revisions.first(where: { $0.revision == nil }) {
      return .refused(unknownRevisionError(unknown.server))
    }
    let best = revisions.max { ($0.revision ?? 0) < ($1.revision ?? 0) }
    guard let server = best?.server else { return .unchanged(reason: "no server has etcd data") }
    let agents: [K3sCluster.Member] = cluster.agents.filter { facts.isReachable($0.host) }
    for node in [restore.node(server)] + agents.map({ restore.node($0, .agent) }) {
      if let refusal = try olderBinaryError(node, &facts) { return .refused(refusal) }
    }
    // The survivor may have missed writes, and no API can list the volumes.
    var change = restore.change(
      from: .init(server: server, path: nil),
      .init(
        agents: agents.map(\.host), endangeredAgents: cloudAgents)
    )
    let names = lostNodeNames.joined(separator: ", ")
    change.action = .update
    change.fields =
      [
        FieldChange("etcd", before: "no quorum", after: "\(server.host) as the only member")
      ] + VolumeImpact.unknown.fields
    change.reason = "etcd has no quorum without the permanently lost \(names)"
    change.disruption =
      "restarts etcd from the data on \(server.host); writes that reached only \(names) are lost"
      + "; \(restore.containerDisruption())"
    cloudAgents?.announceStop(in: &change, on: server.host)
    return .change(change)
  }

  /// The k3s role cannot reinstall the binary, because it defers all changes until etcd has quorum.
  private func olderBinaryError(_ node: K3sNode, _ facts: inout FactReader) throws(Diagnostic)
    -> Diagnostic?
  {
    let binary = try NodeBinary.read(node, &facts)
    guard let version = binary.replacement else { return nil }
    return Diagnostic(
      binary.mismatch(on: node.host),
      reason: "the recovery of etcd starts k3s again, which would downgrade the node",
      remedy: "copy the binary of \(version) to \(K3sPaths.binary) on \(node.host), then run"
        + " \(.resume)", at: node.place)
  }

  private func unknownRoleError(_ name: String) -> Diagnostic {
    Diagnostic(
      "no server is responding, and it is unknown whether \(name) was a server",
      reason: "etcd is recovered from a single server only if so many servers are lost that it"
        + " has no quorum",
      remedy: "add \(name) back to the inventory until the cluster is running again")
  }

  private func unknownRevisionError(_ server: K3sCluster.Member) -> Diagnostic {
    Diagnostic(
      "cannot determine whether \(server.host) has newer etcd data than the other servers",
      reason: "its etcd does not report a revision, and recovery must use the newest data",
      remedy: "start k3s, which need not become ready, and retry a minute later:"
        + " \(.asRoot("systemctl --no-block start k3s", on: server.host))", at: server.place)
  }
}

extension K3sCluster {
  /// Probes the addresses of the lost servers.
  private var lostServerProbes: Fact<[String: EndpointProbe]> {
    EndpointProbe.fact(lostNodes.addresses.map(hostAndPort), id: "k3s-lost-served")
  }

  var lostServerQueries: [FactQuery] {
    lostNodes.addresses.isEmpty ? [] : members.map { FactQuery(lostServerProbes, on: $0.host) }
  }

  /// Returns an error if any host can still reach a server marked as lost.
  func lostServerStillRunningError(_ facts: inout FactReader) throws(Diagnostic) -> Diagnostic? {
    guard !lostNodes.addresses.isEmpty else { return nil }
    for member in members where facts.isReachable(member.host) {
      let found = try facts.read(lostServerProbes, on: member.host)
      guard let address = found.keys.sorted().first(where: { found[$0]?.isCluster == true }) else {
        continue
      }
      return Diagnostic(
        "a server that is marked as lost still responds at \(address)",
        reason:
          "\(member.host) can reach it, so recovering etcd on another server would"
          + " create two clusters",
        remedy: "repair the network between the servers, or power off the lost server permanently",
        at: member.place)
    }
    return nil
  }
}
