import HelixK3s
import HelixModel
import HelixPlan

/// Recovers etcd after most of its members were lost permanently.
///
/// It runs the phases of `SnapshotRestore` on the remaining server with the newest data, which serves as the snapshot.
struct QuorumRecovery: Resource {
  /// The cluster without its lost nodes.
  let cluster: K3sCluster
  let lost: [String]
  let location: SourceLocation

  private var restore: SnapshotRestore {
    SnapshotRestore(cluster: cluster, name: "the data that is left", location: location)
  }

  var address: ResourceAddress { restore.address }
  var requiredFacts: [FactQuery] {
    cluster.facts.clusterState + cluster.servers.map { FactQuery(Self.revision, on: $0.host) }
      + cluster.lostServerQueries
  }

  /// The revision of a server's data, from the metrics that etcd reports even without a quorum.
  ///
  /// mawk limits `%d` to 2^31 - 1, which a revision can exceed.
  private static let revision = Fact<Int?>(
    "k3s-etcd-revision",
    command: """
      \(ScriptLibrary.http)
      helix_http 127.0.0.1 2381 /metrics |
        awk '$1 == "etcd_debugging_mvcc_current_revision" { printf "revision %.0f\\n", $2 }'
      """,
    parse: { answer throws(Diagnostic) in
      FactLines(answer.output)["revision"].flatMap { Int($0) }
    }, summary: { _ in "etcd's revision" })

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, &facts)
    guard clusterState.hasLostQuorum else {
      let declared = cluster.lost.servers + cluster.lost.agents
      let known = Set(declared.map { $0.rawValue.lowercased() })
      if clusterState.isStopped, let name = cluster.lost.names.subtracting(known).min() {
        return .refused(unknownRole(name))
      }
      return .unchanged(reason: "etcd can have its quorum without them")
    }
    if let layout = clusterState.unsupportedLayout { return .refused(layout) }
    if let refusal = try cluster.runningLostServer(&facts) { return .refused(refusal) }
    if let host = clusterState.unreachableServers.keys.min() {
      return .refused(restore.unreachable(host, clusterState.unreachableServers[host]))
    }
    var revisions: [(server: K3sCluster.Member, revision: Int?)] = []
    for server in clusterState.serversWithData {
      revisions.append((server, try facts.read(Self.revision, on: server.host)))
    }
    if revisions.count > 1, let unknown = revisions.first(where: { $0.revision == nil }) {
      return .refused(unknownRevision(unknown.server))
    }
    let best = revisions.max { ($0.revision ?? 0) < ($1.revision ?? 0) }
    guard let server = best?.server else { return .unchanged(reason: "no server has data") }
    var change = restore.change(
      from: .init(server: server, path: nil),
      .init(agents: cluster.agents.map(\.host).filter(facts.isReachable)))
    let names = lost.joined(separator: ", ")
    change.action = .update
    change.fields = [FieldChange("etcd", before: "without quorum", after: "\(server.host) alone")]
    change.reason = "\(names) are lost for good, and etcd has no quorum without them"
    change.disruption =
      "restarts etcd from the data of \(server.host); what only \(names) had is lost"
    return .change(change)
  }

  private func unknownRole(_ name: String) -> Diagnostic {
    Diagnostic(
      "no server answers, and it is unknown whether \(name) was one",
      reason: "etcd is recovered from one server only when most of its servers are lost",
      remedy: "put \(name) back into the inventory until the cluster answers again")
  }

  private func unknownRevision(_ server: K3sCluster.Member) -> Diagnostic {
    Diagnostic(
      "it is unknown whether \(server.host) has newer data than the others",
      reason: "its etcd does not tell how far its data goes, and the newest must be kept",
      remedy: "start k3s on it, which need not become ready: systemctl --no-block start k3s;"
        + " apply again after a minute", at: server.place)
  }
}

extension K3sCluster {
  /// Probes the addresses of the lost servers.
  private var lostServerProbes: Fact<[String: EndpointProbe]> {
    EndpointProbe.fact(lost.addresses.map(authority), id: "k3s-lost-served")
  }

  var lostServerQueries: [FactQuery] {
    lost.addresses.isEmpty ? [] : members.map { FactQuery(lostServerProbes, on: $0.host) }
  }

  /// Returns the refusal of a reset if any host still reaches a server that is declared lost.
  func runningLostServer(_ facts: inout FactReader) throws(Diagnostic) -> Diagnostic? {
    guard !lost.addresses.isEmpty else { return nil }
    for member in members where facts.isReachable(member.host) {
      let found = try facts.read(lostServerProbes, on: member.host)
      guard let address = found.keys.sorted().first(where: { found[$0]?.isCluster == true }) else {
        continue
      }
      return Diagnostic(
        "a server that is said to be lost still answers at \(address)",
        reason:
          "\(member.host) reaches it; with etcd recovered on another server there would be two clusters",
        remedy: "mend the network between the servers, or switch that machine off for good",
        at: member.place)
    }
    return nil
  }
}
