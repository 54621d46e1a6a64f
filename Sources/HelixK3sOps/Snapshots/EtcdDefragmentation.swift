import HelixK3s
import HelixModel
import HelixPlan

/// Gives the disk back what etcd keeps of deleted data: server by server, since each answers nobody meanwhile,
/// and etcd's leader last.
struct EtcdDefragmentation: Resource {
  let cluster: K3sCluster
  let location: SourceLocation?

  var address: ResourceAddress { ResourceAddress(.cluster, kind: "defragmentation") }
  var requiredFacts: [FactQuery] {
    cluster.facts.clusterState + cluster.servers.map { FactQuery(EtcdMetrics.fact, on: $0.host) }
  }

  func quorum(_ facts: inout FactReader) throws(Diagnostic) -> Quorum? {
    try ClusterState.read(cluster, &facts).quorum
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, &facts)
    var turns: [(server: K3sCluster.Member, etcd: EtcdMetrics)] = []
    // One that is full answers, though it is not healthy.
    for server in cluster.servers where clusterState.silent[server.host] == nil {
      if let etcd = try facts.read(EtcdMetrics.fact, on: server.host) {
        turns.append((server, etcd))
      }
    }
    guard !turns.isEmpty else {
      return .refused(
        Diagnostic(
          "no etcd of \(cluster.name) answers", reason: "only one that runs can be defragmented",
          remedy: "start the servers; see: helix-infra status"))
    }
    turns = turns.filter { !$0.etcd.isLeader } + turns.filter(\.etcd.isLeader)
    var steps: [Step] = []
    for (server, _) in turns {
      let node = cluster.node(server, .server, at: location ?? cluster.version.location)
      let healthy = HealthGate(node: node).etcdIsHealthy
      let isLast = server == turns.last?.server
      steps.append(
        step(
          server.nodeName, "defragment etcd on \(server.host)", on: server.host,
          after: steps.suffix(1).map(\.id),
          isLast
            ? [.run(script: Self.script(clearing: "[0-9]*")), .wait(healthy)]
            : [
              .run(script: Self.script(clearing: "$own")), .wait(Self.toleratingNoSpace(healthy)),
            ],
          spends: .voter(server.host), brings: server.host, timeout: 660))
    }
    return .change(
      ResourceChange(
        .update,
        fields: turns.map { server, etcd in
          FieldChange(
            "etcd on \(server.host)", before: etcd.databaseBytes.map(Self.size),
            after: etcd.usedBytes.map { "about \(Self.size($0))" })
        }, reason: "as asked", steps: steps))
  }

  private static func size(_ bytes: Int) -> String { "\(bytes >> 20) MiB" }

  /// `full` prints the IDs of the members with a NOSPACE alarm, and fails if etcd does not list its alarms.
  private static let alarms = #"""
    \#(ScriptLibrary.etcdAPI)
    full() {
      alarms=$(helix_etcd_api maintenance/alarm '{"action":"GET"}') || return
      printf '%s' "$alarms" | helix_fields memberID alarm | sed -n 's/ NOSPACE$//p'
    }
    """#

  /// Defragments the local member, and verifies that its database shrank and that the alarms are cleared.
  ///
  /// A member that is still over its quota raises its alarm again at the next write (etcd
  /// server/etcdserver/apply), so only the last step can require that no member has one. `members` is a pattern for the
  /// IDs of the members that must have no alarm afterwards.
  private static func script(clearing members: String) -> String {
    #"""
    # defragment etcd
    \#(alarms)
    \#(ScriptLibrary.etcdMembers)
    fail() { echo "$1" >&2; exit 1; }
    size() {
      helix_http 127.0.0.1 2381 /metrics |
        awk -v name="etcd_mvcc_db_total_size_in_$1" '$1 == name { printf "%.0f\n", $2 }' | grep . ||
        fail 'etcd did not report the size of its database; see: journalctl -u k3s'
    }
    helix_members || fail 'etcd did not list its members; see: journalctl -u k3s'
    before=$(size bytes)
    used=$(size use_in_bytes)
    helix_etcd_api maintenance/defragment '{}' 600 >/dev/null ||
      fail 'etcd did not defragment its database; see: journalctl -u k3s'
    after=$(size bytes)
    # New writes can take up a small gain at once.
    if [ $((before - used)) -gt $((before / 4 + 1048576)) ] && [ "$after" -ge "$before" ]; then
      fail "the database of etcd still has $after bytes, of which $used were in use; see: journalctl -u k3s"
    fi
    # No member accepts writes while any member has this alarm.
    for member in $(full); do
      helix_etcd_api maintenance/alarm \
        "{\"action\":\"DEACTIVATE\",\"memberID\":\"$member\",\"alarm\":\"NOSPACE\"}" >/dev/null || true
    done
    remaining=$(full) || fail 'etcd did not list its alarms; see: journalctl -u k3s'
    if [ -n "$remaining" ] && printf '%s\n' "$remaining" | grep -qx "\#(members)"; then
      fail 'etcd still has a NOSPACE alarm; if its data exceeds the quota, raise quota-backend-bytes in etcd-arg'
    fi
    """#
  }

  /// Also accepts a member that is unhealthy only until the other members are defragmented.
  ///
  /// Listing alarms goes through Raft, so a response shows that the member takes part in the quorum.
  private static func toleratingNoSpace(_ healthy: Wait) -> Wait {
    var wait = healthy
    wait.script = "\(alarms)\n[ -z \"$(full)\" ] || exit 0\n\(healthy.script)"
    return wait
  }
}
