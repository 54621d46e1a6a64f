import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// Preflight checks that the server will be able to rejoin, run before its data is moved aside.
extension EtcdDataDiscard {
  /// The fix for a node that has no etcd member.
  static let applyRemedy: Remedy =
    "if its address has changed, update it in the inventory; then run: \(.apply)"
  private static let twoServerGuide =
    "docs/guides/nodes.md#rejoin-one-of-two-servers"

  func refusal(_ clusterState: ClusterState, _ facts: inout FactReader) throws(Diagnostic)
    -> Diagnostic?
  {
    let state = try facts.read(K3sHostState.fact, on: node.host)
    let machine = try facts.read(MachineFacts.fact, on: node.host)
    if let layout = clusterState.unsupportedLayout { return layout }
    if case .inconsistent(let diagnostic) = clusterState.status { return diagnostic }
    let upgradeJobs = node.cluster.nodes(at: node.location, for: .apply).filter {
      $0.role == .server
    }
    .compactMap(clusterState.runningUpgradeJobError)
    let refusals = [
      clusterState.nameMismatch(node.name), datastoreRefusal(state),
      clusterState.changeRefusal(to: .server), upgradeJobs.first, quorumRefusal(clusterState),
      nodeDeletionRefusal(clusterState, state, machine),
    ]
    if let refusal = refusals.compactMap(\.self).first { return refusal }
    return try nodeIPRefusal(machine, &facts)
  }

  private func refusal(_ reason: String, remedy: Remedy) -> Diagnostic {
    Diagnostic("cannot rejoin \(node.host)", reason: reason, remedy: remedy, at: node.place)
  }

  private func datastoreRefusal(_ state: K3sHostState) -> Diagnostic? {
    if state.serverCA == nil {
      return refusal(
        "k3s has not run as a server on this host", remedy: "join it: \(.apply)")
    }
    if state.datastore == .sqlite {
      return refusal("its datastore is SQLite, so it has no etcd member", remedy: Self.applyRemedy)
    }
    guard node.cluster.servers.count == 1 else { return nil }
    return refusal(
      "it is the only server, so its etcd data is the only copy",
      remedy: "if its address has changed, see \(K3sCluster.addressChangeGuide); if its data is"
        + " corrupt, restore a snapshot, which loses all later writes; to list them:"
        + " \(.etcdList)"
    )
  }

  private func quorumRefusal(_ clusterState: ClusterState) -> Diagnostic? {
    let votes = clusterState.tracker.votes
    if votes.isCorrupt {
      return refusal(
        "etcd raised the CORRUPT alarm, so the data of the other servers may be the wrong copy",
        remedy: clusterState.tracker.remedy)
    }
    if votes.voters.count == 2, votes.voters.contains(node.name) {
      return refusal(
        "it is one of two voting members, so etcd has no quorum without it",
        remedy: "recover etcd from the other server first, as described in \(Self.twoServerGuide)")
    }
    guard let server = clusterState.apiServer(for: node) else {
      return refusal(
        "no other server has etcd quorum, so its data may be the newest copy",
        remedy: "recover the other servers first; to see their problems: \(.status)")
    }
    // k3s pkg/etcd/etcd.go, `manageLearners` and `learnerMaxStallTime`.
    if votes.learners.contains(node.name) {
      return refusal(
        "it is already joining etcd as a learner, which k3s removes after five minutes without"
          + " progress", remedy: "wait until it has joined: \(.apply)")
    }
    // etcd server/etcdserver/server.go, `mayAddMember`.
    guard let other = votes.unhealthyVoters.first(where: { $0 != node.name }) else { return nil }
    let removal: Remedy =
      clusterState.nodes[other] == nil
      ? "remove its member: \(.remove([other]))"
      : "if it must also rejoin, stop k3s there and delete its Node, which removes its member"
        + " and pods but keeps its volumes: \(.kubectl("delete node \(other)", on: server.host))"
    return refusal(
      "\(other) is also unhealthy, and etcd adds no member while another is down",
      remedy: "recover \(other) first; \(removal)")
  }

  /// Returns an error if the join would delete the Node.
  private func nodeDeletionRefusal(
    _ clusterState: ClusterState, _ state: K3sHostState, _ machine: MachineFacts
  ) -> Diagnostic? {
    guard let live = clusterState.nodes[node.name],
      !clusterState.canReuseNodeObject(of: node, state, machine)
    else { return nil }
    guard live.machineID == machine.machineID else {
      return refusal(
        "node \(node.name) was registered by another machine, with machine-id"
          + " \(abbreviatedHash(live.machineID))",
        remedy: "check the host's address in the inventory")
    }
    return refusal(
      "the etcd members could not be matched with the nodes",
      remedy: "check the other servers: \(.status)")
  }

  /// Returns an error if k3s would start with a `node-ip` that the host does not have.
  private func nodeIPRefusal(_ machine: MachineFacts, _ facts: inout FactReader) throws(Diagnostic)
    -> Diagnostic?
  {
    let written = try NodeSettings(node, .standalone, &facts).settings(.written)
    let installed = try EffectiveSettings.read(node, &facts)
    let addresses = (installed?.migrated(to: written).all ?? written)["node-ip"]?.items ?? []
    guard let missing = addresses.first(where: machine.lacksAddress) else { return nil }
    return refusal(
      "its node-ip would be \(missing), which is on none of the host's interfaces",
      remedy: installed?.dropIn(replacing: "node-ip").map { "correct node-ip in \($0) on the host" }
        ?? "set node-ip to the host's current address in the k3s_config variable of \(node.host)")
  }
}
