import HelixK3s
import HelixModel
import HelixPlan

/// Brings etcd back after most of its members were lost for good: one server that is left goes on alone
/// with the data that it has (`k3s server --cluster-reset`).
struct QuorumRecovery: Resource {
  /// Without the nodes that are lost.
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

  /// How far the data of a server goes: without a quorum its etcd still tells its metrics.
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
    if let alive = try cluster.livingLostServer(&facts) { return .refused(alive) }
    if let silent = clusterState.silent.keys.min() {
      return .refused(restore.unreachable(silent, clusterState.silent[silent]))
    }
    var revisions: [(server: K3sCluster.Member, revision: Int?)] = []
    for server in clusterState.serversWithData {
      revisions.append((server, try facts.read(Self.revision, on: server.host)))
    }
    if revisions.count > 1, let mute = revisions.first(where: { $0.revision == nil }) {
      return .refused(unknownRevision(mute.server))
    }
    let best = revisions.max { ($0.revision ?? 0) < ($1.revision ?? 0) }
    guard let server = best?.server else { return .unchanged(reason: "no server has data") }
    var change = restore.change(
      .init(server: server, path: nil),
      cluster.agents.map(\.host).filter(facts.isReachable), [])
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
  /// What any host finds at the addresses of the lost servers.
  private var lostServed: Fact<[String: EndpointProbe]> {
    EndpointProbe.fact(lost.addresses.map(authority), id: "k3s-lost-served")
  }

  var lostServerQueries: [FactQuery] {
    lost.addresses.isEmpty ? [] : members.map { FactQuery(lostServed, on: $0.host) }
  }

  /// Why no server may be reset: one that is said to be lost still answers some host.
  func livingLostServer(_ facts: inout FactReader) throws(Diagnostic) -> Diagnostic? {
    guard !lost.addresses.isEmpty else { return nil }
    for member in members where facts.isReachable(member.host) {
      let found = try facts.read(lostServed, on: member.host)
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
