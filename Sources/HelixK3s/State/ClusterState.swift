package import HelixModel
package import HelixPlan
package import HelixSpec

/// The state of the cluster as all servers report it; computed once, shared by every k3s resource.
package struct ClusterState: Sendable {
  package enum Status: Sendable {
    /// Every server was seen, and none holds or serves a cluster.
    case new
    /// One cluster, and servers that answer for it.
    case running(ca: String)
    /// One cluster on disk, and nobody who answers for it.
    case stopped(ca: String)
    /// A server is silent, and the others know of no cluster.
    case unseen(Diagnostic)
    /// What was seen cannot be one cluster; nothing may be changed.
    case unclear(Diagnostic)
  }

  package private(set) var cluster: K3sCluster
  package let status: Status
  /// Of the servers that could be asked.
  package let states: [HostName: K3sHostState]
  package let silent: [HostName: Diagnostic]
  /// Nodes whose hosts do not answer, whatever the cluster still says of them.
  let silentNodes: Set<String>
  /// Servers that answer for the running cluster, in inventory order.
  package let runningServers: [K3sCluster.Member]
  /// Servers with the cluster's data on disk, in inventory order.
  package let serversWithData: [K3sCluster.Member]
  /// The votes of etcd, counted as they are again before a step that may cost one.
  package let tracker: QuorumTracker
  /// The nodes, as a running server lists them.
  package let nodes: [String: LiveNode]
  package let endpointServes: Bool
  /// Versions installed on the servers.
  package let versions: [HostName: K3sVersion]
  /// What the cluster's CA was, in order, where it has been replaced.
  package let authorities: [String]

  /// The one view of the servers that a plan's resources share, whatever hosts their play may change.
  package static func read(
    _ cluster: K3sCluster, _ facts: inout FactReader
  ) throws(Diagnostic) -> ClusterState {
    var clusterState = try facts.shared(ClusterState.self) { (facts) throws(Diagnostic) in
      try ClusterStateReader(cluster, &facts).clusterState
    }
    clusterState.cluster = cluster
    return clusterState
  }

  /// The hash of the cluster's CA, where there is one cluster.
  package var ca: String? {
    switch status {
    case .running(let ca), .stopped(let ca): ca
    case .new, .unseen, .unclear: nil
    }
  }

  /// Whether a CA is the cluster's, or was before it was replaced.
  package func isOurs(_ ca: String) -> Bool {
    ca == self.ca || authorities.contains(ca) && self.ca.map(authorities.contains) == true
  }

  /// Whether a CA is one that the cluster's has replaced.
  package func isFormer(_ ca: String?) -> Bool { ca.map { $0 != self.ca && isOurs($0) } ?? false }

  /// Servers that have yet to be restarted with the CA that replaces theirs; all of them, where it was only made.
  package var serversWithFormerCA: [HostName] {
    cluster.servers.map(\.host).filter { host in
      states[host]?.serverCA.map { authorities.contains($0) && $0 != authorities.last } ?? false
    }
  }

  /// Why nothing else is changed: some servers have the new CA, or will at their next start, and some the old.
  package var unfinishedRotation: Diagnostic? {
    guard !serversWithFormerCA.isEmpty else { return nil }
    let names = serversWithFormerCA.map(\.rawValue).joined(separator: ", ")
    return Diagnostic(
      "the CA of \(cluster.name) is being replaced",
      reason: "the new one is still to come on \(names); it is one cluster all the same",
      remedy: "go on with: helix-infra certificate rotate-ca")
  }

  /// Why other keys are not changed: k3s would save those of Secrets again as one server has them.
  package var unfinishedSecretsKey: Diagnostic? {
    let stages = Set(nodes.values.compactMap { $0.secretsKeys?.split(separator: "-").first })
    guard stages.count > 1 || !stages.isSubset(of: ["start", "reencrypt_finished"]) else {
      return nil
    }
    return Diagnostic(
      "the key of Secrets is being changed",
      reason: "the servers are at: \(stages.sorted().joined(separator: ", "))",
      remedy: "go on with: helix-infra secrets-encrypt rotate-keys")
  }

  /// The hash of its first CA, by which others know the cluster for good.
  package var identity: String? { ca.map { authorities.contains($0) ? authorities[0] : $0 } }

  package var isStopped: Bool { if case .stopped = status { true } else { false } }

  /// Whether too many servers were lost for good for etcd ever to have a quorum again.
  package var hasLostQuorum: Bool {
    let lost = cluster.lost.servers.count
    return isStopped && lost > 0 && serversWithData.count <= (serversWithData.count + lost) / 2
  }

  package var isNew: Bool { if case .new = status { true } else { false } }

  /// Nodes that the cluster does not have any more, and whose members of etcd still count as voters.
  ///
  /// k3s takes out a member with its node, but for a node that went without k3s: its finalizer was removed,
  /// or k3s was down.
  package var orphans: [String] {
    guard !nodes.isEmpty, let members = tracker.votes.members else { return [] }
    let others = tracker.votes.voting.union(tracker.votes.learners).union([EtcdStatus.joining])
    return members.subtracting(nodes.keys).subtracting(others).sorted()
  }
}

// MARK: - Who speaks for the cluster

extension ClusterState {
  /// A running server for a node to talk to: the same one in every plan, and not the same for all.
  func apiServer(for node: K3sNode) -> K3sCluster.Member? {
    let others = runningServers.filter { $0.nodeName != node.name }
    guard !others.isEmpty else { return nil }
    if node.role == .server { return others.first }
    let sum = node.name.utf8.reduce(0) { $0 &* 31 &+ Int($1) }
    return others[Int(sum.magnitude % UInt(others.count))]
  }

  /// Whether a node's disk holds a part of this cluster.
  func isMember(_ role: K3sNodeRole, _ state: K3sHostState) -> Bool {
    switch role {
    case .server: state.serverCA.map(isOurs) == true && state.datastore != nil
    case .agent: state.agentCA.map(isOurs) == true && state.hasNodePassword
    }
  }

  /// Whether a node takes part as it should, by its own word and the cluster's.
  func isWell(_ node: K3sNode, _ state: K3sHostState) -> Bool {
    guard let live = nodes[node.name], cluster.bringsNetwork ? live.isReady : live.isHeard
    else { return false }
    return node.role == .agent
      || (state.apiIsReady && state.etcdIsHealthy != false && live.isVoter != false)
  }
}

// MARK: - How a node takes part

/// Why a node cannot take part now.
struct Obstacle: Error {
  var outcome: ComparisonOutcome
}

extension ClusterState {
  /// How a node takes part in the cluster.
  ///
  /// - Throws: why it cannot, when that is so.
  func membership(of node: K3sNode, _ state: K3sHostState) throws(Obstacle) -> NodeMembership {
    if isMember(node.role, state) {
      if let stray = strayData(of: node, state) { throw Obstacle(outcome: .refused(stray)) }
      return .member(joinConfig(of: node, state))
    }
    switch status {
    case .new: return try membershipOfNewCluster(node)
    case .running(let ca): return .join(try joinPoint(for: node, ca: ca))
    case .stopped(let ca): return .join(try joinPointWhileStopped(for: node, ca: ca))
    case .unclear(let diagnostic): throw Obstacle(outcome: .refused(diagnostic))
    case .unseen(let diagnostic):
      throw Obstacle(outcome: node.role == .server ? .refused(diagnostic) : .deferred(diagnostic))
    }
  }

  /// Why a server that does not run must not be started: etcd took it out, or was restored elsewhere, and its
  /// data would make a second cluster.
  private func strayData(of node: K3sNode, _ state: K3sHostState) -> Diagnostic? {
    let unit = state.unit(.server)
    // One that has begun to join has no name in the list yet.
    guard node.role == .server, !runningServers.isEmpty, !unit.isActive, !unit.isStarting,
      let member = state.votes.member, let members = tracker.votes.members,
      members.isDisjoint(with: [node.name, EtcdStatus.joining])
    else { return nil }
    return Diagnostic(
      "the data of etcd on \(node.host) does not belong to the running cluster",
      reason:
        "etcd on \(runningServers[0].host) does not list \(member), so it was removed, or the cluster was restored"
        + " since; started with that data it could be a second cluster",
      remedy:
        "move \(K3sPaths.database) on \(node.host) to another place and apply again: it rejoins",
      at: node.place)
  }

  private func membershipOfNewCluster(_ node: K3sNode) throws(Obstacle) -> NodeMembership {
    guard let first = cluster.servers.first else { throw Obstacle(outcome: noServerRuns) }
    guard node.host != first.host else { return .initialise }
    guard cluster.managed.contains(first.host) else { throw Obstacle(outcome: noServerRuns) }
    return .join(
      JoinPoint(server: first.host, url: cluster.url(first), identity: .learned))
  }

  private func joinPoint(for node: K3sNode, ca: String) throws(Obstacle) -> JoinPoint {
    guard let apiServer = apiServer(for: node) else { throw Obstacle(outcome: noServerRuns) }
    try refuseLonelyDatastore(for: node)
    if node.role == .server, let lost = undeclaredSilentServer {
      throw Obstacle(outcome: .refused(blocksJoining(lost, node)))
    }
    return JoinPoint(
      server: apiServer.host, url: joinURL(of: apiServer, for: node), identity: .known(ca))
  }

  private func joinPointWhileStopped(for node: K3sNode, ca: String) throws(Obstacle) -> JoinPoint {
    guard let holder = serversWithData.first(where: { $0.host != node.host }) else {
      throw Obstacle(outcome: noServerRuns)
    }
    try refuseLonelyDatastore(for: node)
    // One holder, the first server, is a cluster whose beginning was interrupted. Otherwise this
    // server may have been a member: what it was must be taken out first, which needs a quorum.
    if node.role == .server, serversWithData.map(\.host) != cluster.servers.prefix(1).map(\.host) {
      throw Obstacle(outcome: .deferred(joinsLater(node)))
    }
    return JoinPoint(
      server: holder.host, url: joinURL(of: holder, for: node), identity: .known(ca))
  }

  /// Agents keep to the registration address where it leads to the cluster; a server must not
  /// depend on an address that it may one day carry itself.
  private func joinURL(of server: K3sCluster.Member, for node: K3sNode) -> String {
    guard node.role == .agent, endpointServes, let url = cluster.endpointURL else {
      return cluster.url(server)
    }
    return url
  }

  private func joinConfig(of node: K3sNode, _ state: K3sHostState) -> NodeMembership.JoinConfig {
    switch node.role {
    case .agent:
      let server = apiServer(for: node) ?? serversWithData.first ?? cluster.servers.first
      return server.map { .joins(url: joinURL(of: $0, for: node)) } ?? .alone
    case .server:
      let peer = apiServer(for: node) ?? cluster.servers.first { $0.host != node.host }
      if let peer { return .joins(url: cluster.url(peer)) }
      return state.datastore == .etcd ? .begins : .alone
    }
  }

  private func refuseLonelyDatastore(for node: K3sNode) throws(Obstacle) {
    guard node.role == .server,
      let lonely = serversWithData.first(where: { states[$0.host]?.datastore == .sqlite })
    else { return }
    throw Obstacle(
      outcome: .refused(
        Diagnostic(
          "\(lonely.host) keeps its data in SQLite, so no other server can join",
          reason: "k3s was first started there without cluster-init",
          remedy: "restart it once with cluster-init: true, which moves the data into etcd",
          at: lonely.place)))
  }

  /// A member of etcd that does not answer and is in no inventory, so nobody will bring it back.
  private var undeclaredSilentServer: String? {
    let known = cluster.lost.names.union(cluster.members.map(\.nodeName))
    return nodes.filter { !known.contains($0.key) && $0.value.isVoter != nil && !$0.value.isHeard }
      .keys.min()
  }

  // Source: mayAddMember in https://github.com/etcd-io/etcd/blob/v3.5.12/server/etcdserver/server.go
  private func blocksJoining(_ lost: String, _ node: K3sNode) -> Diagnostic {
    Diagnostic(
      "\(node.host) cannot join while the server \(lost) does not answer",
      reason: "etcd takes no new member while one of its members is down",
      remedy: "start \(lost) again or, if it is gone for good, apply with --lost \(lost)",
      at: node.place)
  }

  private func joinsLater(_ node: K3sNode) -> Diagnostic {
    Diagnostic(
      "\(node.host) joins when \(cluster.name) answers again",
      reason: "no server answers for the cluster now, so nothing can be taken out or added",
      remedy: "apply this plan, then apply again", at: node.place)
  }

  private var noServerRuns: ComparisonOutcome {
    let first = cluster.servers.first.map(\.host.rawValue) ?? "a server"
    return .deferred(
      Diagnostic(
        "no server of \(cluster.name) answers yet",
        reason: "a node joins through a running server",
        remedy: "start \(first) first: in the same play or one before, and without a limit"))
  }
}

// MARK: - Whether a node may be changed

extension ClusterState {
  /// Why a node may not be changed now; with quorum, an unreachable server blocks only servers.
  package func objection(to role: K3sNodeRole) -> Diagnostic? {
    if let quorumLoss { return quorumLoss }
    guard role == .server, !silent.isEmpty else { return nil }
    let hosts = silent.keys.sorted()
    let names = hosts.map(\.rawValue).joined(separator: ", ")
    return Diagnostic(
      "no server is changed while \(names) cannot be reached",
      reason: hosts.compactMap { silent[$0]?.summary }.joined(separator: "; ")
        + "; an unreachable server may hold the cluster's data or the vote that keeps its quorum",
      remedy: "bring \(names) back; "
        + LostServers.removal(of: cluster.lost.names.union(hosts.map(\.rawValue)).sorted()),
      at: hosts.first.map { .host($0, address: address(of: $0)) })
  }

  /// Why k3s is not restarted on a node now: a job of the cluster's own restarts it there when it comes
  /// to it, and would do so in the middle of what comes after.
  func jobAtWork(on node: K3sNode) -> Diagnostic? {
    guard states.values.contains(where: { $0.upgrading.contains(node.name) }) else { return nil }
    return Diagnostic(
      "a job of system-upgrade-controller is running on \(node.host)",
      reason: "it restarts k3s there at an unknown time",
      remedy: QuorumTracker.jobRemedy, at: node.place)
  }

  package func address(of host: HostName) -> String? {
    cluster.servers.first { $0.host == host }?.address
  }
}
