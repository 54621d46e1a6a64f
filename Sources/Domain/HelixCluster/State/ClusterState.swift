package import HelixModel
package import HelixPlan
package import HelixSpec

/// The state of the cluster as all servers report it; computed once, shared by every k3s resource.
package struct ClusterState: Sendable {
  package enum Status: Sendable {
    /// All servers are reachable, and no cluster exists yet.
    case new
    /// One cluster exists, and at least one of its servers is serving the API.
    case running(ca: String)
    /// One cluster exists on disk, but no server is serving the API.
    case stopped(ca: String)
    /// A server is unreachable, and the others have no cluster data.
    case undetermined(Diagnostic)
    /// The facts are not consistent with a single cluster, so nothing may be changed.
    case inconsistent(Diagnostic)
  }

  package private(set) var cluster: K3sCluster
  package private(set) var operation: K3sOperation
  package let status: Status
  /// The state of each reachable server.
  package let states: [HostName: K3sHostState]
  package let unreachableServers: [HostName: Diagnostic]
  /// The nodes whose hosts are unreachable, regardless of their status in the cluster.
  package let unreachableNodes: Set<String>
  /// The servers that are serving the cluster's API, in inventory order.
  package let runningServers: [K3sCluster.Member]
  /// Servers with the cluster's data on disk, in inventory order.
  package let serversWithData: [K3sCluster.Member]
  /// The etcd quorum state, computed in the same way as in the quorum checks during an apply.
  package let tracker: QuorumTracker
  /// The nodes, as a running server lists them.
  package let nodes: [String: LiveNode]
  /// The inventory hosts registered under an unexpected node name, keyed by the registered name.
  package let misnamedNodes: [String: K3sCluster.Member]
  package let isEndpointServing: Bool
  /// Versions installed on the servers.
  package let versions: [HostName: K3sVersion]
  /// The hashes of the cluster's successive CAs, oldest first; empty if the CA was never rotated.
  package let caHistory: [String]
  /// The custom data directories of the reachable servers.
  let declaredDirectories: [HostName: DeclaredDirectory]

  /// Returns the cluster state, which is cached and shared by all resources in all plays of a plan.
  package static func read(
    _ cluster: K3sCluster, for operation: K3sOperation, _ facts: inout FactReader
  ) throws(Diagnostic) -> ClusterState {
    // Use separate cache keys. A restore needs the actual state, but installs k3s as if no data existed.
    let key = operation.startsFromSnapshot ? ResourceAddress(.cluster, kind: "restore") : nil
    var clusterState = try facts.sharedView(ClusterState.self, for: key) {
      (facts) throws(Diagnostic) in
      try ClusterStateReader(cluster, operation, &facts).clusterState
    }
    (clusterState.cluster, clusterState.operation) = (cluster, operation)
    return clusterState
  }

  /// Returns the state of a node's cluster, as the node's operation sees it.
  package static func read(_ node: K3sNode, _ facts: inout FactReader) throws(Diagnostic) -> Self {
    try read(node.cluster, for: node.operation, &facts)
  }

  /// The hash of the cluster's CA, if exactly one cluster exists.
  package var ca: String? {
    switch status {
    case .running(let ca), .stopped(let ca): ca
    case .new, .undetermined, .inconsistent: nil
    }
  }

  /// Returns whether a CA is the cluster's current CA or is in its rotation history.
  package func isClusterCA(_ ca: String) -> Bool {
    ca == self.ca || caHistory.contains(ca) && self.ca.map(caHistory.contains) == true
  }

  /// Returns whether a CA is in the cluster's rotation history but is not the current one.
  package func isFormerCA(_ ca: String?) -> Bool {
    ca.map { $0 != self.ca && isClusterCA($0) } ?? false
  }

  /// The servers that still need to restart with the new CA.
  ///
  /// Right after the new CA is generated, this includes every server.
  package var serversWithFormerCA: [HostName] {
    cluster.servers.map(\.host).filter { host in
      states[host]?.serverCA.map { caHistory.contains($0) && $0 != caHistory.last } ?? false
    }
  }

  /// The error that blocks other changes until all servers use the new CA.
  package var unfinishedCARotation: Diagnostic? {
    guard !serversWithFormerCA.isEmpty else { return nil }
    let names = serversWithFormerCA.map(\.rawValue).joined(separator: ", ")
    return Diagnostic(
      "a CA rotation is in progress in cluster \(cluster.name)",
      reason: "the new CA is not yet in use on \(names)",
      remedy: "resume the rotation: \(.rotateCA)")
  }

  /// The error that blocks other rotations while the Secrets encryption key is being rotated.
  ///
  /// Another rotation would make k3s overwrite the stored encryption keys with a single server's copy.
  package var unfinishedSecretsKeyRotation: Diagnostic? {
    let stages = Set(
      nodes.values.compactMap { $0.encryptionConfigHash?.split(separator: "-").first })
    guard stages.count > 1 || !stages.isSubset(of: ["start", "reencrypt_finished"]) else {
      return nil
    }
    return Diagnostic(
      "a rotation of the Secrets encryption key is in progress",
      reason: "the servers report these stages: \(stages.sorted().joined(separator: ", "))",
      remedy: "resume the rotation: \(.rotateSecretsKey)")
  }

  /// The hash of the first CA, which identifies the cluster across rotations.
  package var identity: String? { ca.map { caHistory.contains($0) ? caHistory[0] : $0 } }

  package var isStopped: Bool { if case .stopped = status { true } else { false } }

  /// Whether so many servers are permanently lost that etcd cannot regain quorum.
  package var hasLostQuorum: Bool {
    let lost = cluster.lostNodes.servers.count
    return isStopped && lost > 0 && serversWithData.count <= (serversWithData.count + lost) / 2
  }

  package var isNew: Bool { if case .new = status { true } else { false } }

  /// Deleted nodes whose etcd members still count as voting members.
  ///
  /// k3s removes a member together with its node, unless the node's finalizer was removed or k3s was down.
  package var orphanedMembers: [String] {
    guard !nodes.isEmpty, let members = tracker.votes.members else { return [] }
    let others = tracker.votes.activeVoters.union(tracker.votes.learners).union([
      EtcdStatus.unnamedMember
    ]
    )
    return members.subtracting(nodes.keys).subtracting(others).sorted()
  }
}

// MARK: - API servers and node health

extension ClusterState {
  /// Returns the running server that a node should use for API access.
  ///
  /// The choice is stable across plans and distributes agents over the servers.
  package func apiServer(for node: K3sNode) -> K3sCluster.Member? {
    let others = runningServers.filter { $0.nodeName != node.name }
    guard !others.isEmpty else { return nil }
    if node.role == .server { return others.first }
    let sum = node.name.utf8.reduce(0) { $0 &* 31 &+ Int($1) }
    return others[Int(sum.magnitude % UInt(others.count))]
  }

  /// Returns whether a node's disk holds data of this cluster.
  package func isMember(_ role: K3sNodeRole, _ state: K3sHostState) -> Bool {
    switch role {
    case .server: state.serverCA.map(isClusterCA) == true && state.datastore != nil
    case .agent: state.agentCA.map(isClusterCA) == true && state.hasNodePassword
    }
  }

  /// Returns whether a node is healthy according to both its host and the cluster.
  package func isHealthy(_ node: K3sNode, _ state: K3sHostState) -> Bool {
    guard let live = nodes[node.name], cluster.providesNetwork ? live.isReady : live.isReporting
    else { return false }
    return node.role == .agent
      || (state.apiIsReady && state.etcdIsHealthy != false && live.isVoter != false)
  }
}

// MARK: - Membership

/// The reason a node cannot be a member of the cluster now.
package struct MembershipError: Error {
  package var outcome: ComparisonOutcome
}

extension ClusterState {
  /// Returns whether a node initialises the cluster, joins it or is already a member.
  ///
  /// - Throws: A `MembershipError` if the node is not a member and cannot become a member now.
  package func membership(of node: K3sNode, _ state: K3sHostState) throws(MembershipError)
    -> NodeMembership
  {
    if isMember(node.role, state) {
      if let stray = staleDataRefusal(of: node, state) {
        throw MembershipError(outcome: .refused(stray))
      }
      return .member(joinConfig(of: node, state))
    }
    switch status {
    case .new: return try membershipOfNewCluster(node)
    case .running(let ca): return .join(try joinPoint(for: node, ca: ca))
    case .stopped(let ca): return .join(try joinPointWhileStopped(for: node, ca: ca))
    case .inconsistent(let diagnostic): throw MembershipError(outcome: .refused(diagnostic))
    case .undetermined(let diagnostic):
      throw MembershipError(
        outcome: node.role == .server ? .refused(diagnostic) : .deferred(diagnostic))
    }
  }

  /// Returns an error if starting a stopped server with its existing data would create a second cluster.
  ///
  /// This happens if the server was removed from etcd, or if the cluster was restored on another server.
  private func staleDataRefusal(of node: K3sNode, _ state: K3sHostState) -> Diagnostic? {
    let unit = state.unit(.server)
    // Allow the start if etcd lists an unnamed member, which may be this server in the middle of joining.
    guard node.role == .server, !runningServers.isEmpty, !unit.isActive, !unit.isStarting,
      let member = state.etcdStatus.member, let members = tracker.votes.members,
      members.isDisjoint(with: [node.name, EtcdStatus.unnamedMember])
    else { return nil }
    return Diagnostic(
      "the etcd data on \(node.host) does not belong to the running cluster",
      reason:
        "etcd on \(runningServers[0].host) does not list the member \(member), so it was"
        + " removed or the cluster was restored; starting k3s with this data could create a"
        + " second cluster",
      remedy: "move that data aside and join the running cluster: \(.rejoin(node.host))",
      at: node.place)
  }

  private func membershipOfNewCluster(_ node: K3sNode) throws(MembershipError) -> NodeMembership {
    guard let first = cluster.servers.first else {
      throw MembershipError(outcome: noRunningServerOutcome)
    }
    guard node.host != first.host else { return .initialise }
    guard cluster.managedHosts.contains(first.host) else {
      if case .restart = node.operation {
        throw MembershipError(outcome: .refused(restartRefusal(ofUnjoined: node)))
      }
      throw MembershipError(outcome: noRunningServerOutcome)
    }
    return .join(
      JoinPoint(server: first.host, url: cluster.joinURL(first), identity: .learned))
  }

  private func joinPoint(for node: K3sNode, ca: String) throws(MembershipError) -> JoinPoint {
    guard let apiServer = apiServer(for: node) else {
      throw MembershipError(outcome: noRunningServerOutcome)
    }
    try refuseSQLiteDatastore(for: node)
    if node.role == .server, let lost = undeclaredUnreachableServer {
      throw MembershipError(outcome: .refused(joinRefusal(lost, node)))
    }
    return JoinPoint(
      server: apiServer.host, url: joinURL(of: apiServer, for: node), identity: .known(ca))
  }

  private func joinPointWhileStopped(for node: K3sNode, ca: String) throws(MembershipError)
    -> JoinPoint
  {
    guard let holder = serversWithData.first(where: { $0.host != node.host }) else {
      throw MembershipError(outcome: noRunningServerOutcome)
    }
    try refuseSQLiteDatastore(for: node)
    // Defer a server's join, because it may have an old etcd member that cannot be removed without quorum.
    // The exception is an interrupted initialisation, where only the first server has data.
    if node.role == .server, serversWithData.map(\.host) != cluster.servers.prefix(1).map(\.host) {
      throw MembershipError(outcome: .deferred(joinDeferral(node)))
    }
    return JoinPoint(
      server: holder.host, url: joinURL(of: holder, for: node), identity: .known(ca))
  }

  /// Returns the URL through which a node joins.
  ///
  /// Agents use the registration address if it reaches the cluster. Servers always use another server's address,
  /// because the registration address may later point to the joining server itself.
  private func joinURL(of server: K3sCluster.Member, for node: K3sNode) -> String {
    guard node.role == .agent, isEndpointServing, let url = cluster.endpointURL else {
      return cluster.joinURL(server)
    }
    return url
  }

  private func joinConfig(of node: K3sNode, _ state: K3sHostState) -> NodeMembership.JoinConfig {
    switch node.role {
    case .agent:
      let server = apiServer(for: node) ?? serversWithData.first ?? cluster.servers.first
      return server.map { .server(url: joinURL(of: $0, for: node)) } ?? .standalone
    case .server:
      // Omit `server`, or k3s would abandon SQLite to join etcd (k3s pkg/cluster/managed.go, `assignManagedDriver`).
      if state.datastore == .sqlite { return .standalone }
      let peer = apiServer(for: node) ?? cluster.servers.first { $0.host != node.host }
      if let peer { return .server(url: cluster.joinURL(peer)) }
      return state.datastore == .etcd ? .clusterInit : .standalone
    }
  }

  private func refuseSQLiteDatastore(for node: K3sNode) throws(MembershipError) {
    guard node.role == .server, let server = sqliteServer?.node else { return }
    throw MembershipError(
      outcome: .refused(
        Diagnostic(
          "\(server.host) uses SQLite as its datastore, so no other server can join",
          reason: "k3s supports several servers only with etcd",
          remedy: "migrate \(server.host) to etcd as described in \(SQLiteServer.guide), or make"
            + " \(node.host) an agent",
          at: server.place)))
  }

  /// The etcd members that are missing from the inventory and are not marked as lost, by node name.
  package var undeclaredServers: [String: LiveNode] {
    let known = cluster.lostNodes.names.union(cluster.members.map(\.nodeName)).union(
      misnamedNodes.keys)
    return nodes.filter { !known.contains($0.key) && $0.value.isVoter != nil }
  }

  /// The name of an unreachable etcd member that an apply cannot restore.
  private var undeclaredUnreachableServer: String? {
    undeclaredServers.filter { !$0.value.isReporting }.keys.min()
  }

  // Source: mayAddMember in https://github.com/etcd-io/etcd/blob/v3.5.12/server/etcdserver/server.go
  private func joinRefusal(_ lost: String, _ node: K3sNode) -> Diagnostic {
    Diagnostic(
      "\(node.host) cannot join while the server \(lost) is unreachable",
      reason: "etcd does not add a member while another member is down",
      remedy: "start \(lost) again; "
        + LostServers.removalRemedy(of: cluster.lostNodes.names.union([lost]).sorted()),
      at: node.place)
  }

  private func joinDeferral(_ node: K3sNode) -> Diagnostic {
    Diagnostic(
      "\(node.host) cannot join until cluster \(cluster.name) is running again",
      reason: "no server is responding, so etcd members cannot be added or removed",
      remedy: "apply this plan, then run \(.apply)", at: node.place)
  }

  /// Returns the error of `node restart` for a host that is not a member.
  package func restartRefusal(ofUnjoined node: K3sNode) -> Diagnostic {
    Diagnostic(
      "\(node.host) has not joined cluster \(cluster.name)",
      reason: "node restart does not install k3s",
      remedy: "exclude the host from the pattern, or join it first: \(.apply)",
      at: node.place)
  }

  private var noRunningServerOutcome: ComparisonOutcome {
    let first = cluster.servers.first.map(\.host.rawValue) ?? "a server"
    return .deferred(
      Diagnostic(
        "no server of cluster \(cluster.name) is running yet",
        reason: "a node can only join through a running server",
        remedy: "include \(first) in this play or an earlier one, and run without --limit"))
  }
}

// MARK: - Whether a node may be changed

extension ClusterState {
  /// Returns an error if nodes with this role cannot be changed now.
  ///
  /// As long as etcd has quorum, an unreachable server does not block changes to agents.
  package func changeRefusal(to role: K3sNodeRole) -> Diagnostic? {
    if let quorumLoss { return quorumLoss }
    guard role == .server, !unreachableServers.isEmpty else { return nil }
    let hosts = unreachableServers.filter { !$0.value.isHostUp }.keys.sorted()
    guard !hosts.isEmpty else { return unreadServerRefusal }
    let names = hosts.map(\.rawValue).joined(separator: ", ")
    return Diagnostic(
      "cannot change servers while a server is unreachable: \(names)",
      reason: hosts.compactMap { unreachableServers[$0]?.summary }.joined(separator: "; ")
        + "; an unreachable server may hold the cluster's data or be needed for quorum",
      remedy: "bring \(names) back online; to change only objects and agents meanwhile, add --limit"
        + " 'all,!\(hosts.map(\.rawValue).joined(separator: ",!"))'; "
        + LostServers.removalRemedy(
          of: cluster.lostNodes.names.union(hosts.map(\.rawValue)).sorted()),
      at: hosts.first.map { .host($0, address: address(of: $0)) })
  }

  /// The error to report if a server responds, but is slow or rejects the login or sudo.
  private var unreadServerRefusal: Diagnostic? {
    let denied = unreachableServers.filter(\.value.isHostUp).sorted { $0.key < $1.key }
    guard let (host, failure) = denied.first else { return nil }
    return Diagnostic(
      "cannot change servers without \(failure.isSlowHost ? "the facts of" : "access to")"
        + " \(denied.map(\.key.rawValue).joined(separator: ", "))",
      reason: "\(failure.summary); each server may hold the cluster's data or be needed for quorum",
      remedy: failure.remedy, at: .host(host, address: address(of: host)))
  }

  /// Returns an error if a system-upgrade-controller job is running on the node, which makes a restart unsafe.
  ///
  /// The job restarts k3s at an unknown time, possibly during later steps.
  package func runningUpgradeJobError(on node: K3sNode) -> Diagnostic? {
    guard states.values.contains(where: { $0.upgradingNodes.contains(node.name) }) else {
      return nil
    }
    return Diagnostic(
      "a system-upgrade-controller job is running on \(node.host)",
      reason: "the job can restart k3s on that host at any time",
      remedy: QuorumTracker.jobRemedy, at: node.place)
  }

  package func address(of host: HostName) -> String? {
    cluster.servers.first { $0.host == host }?.address
  }
}

extension ClusterState {
  /// The etcd quorum as the servers report it.
  package var quorum: Quorum { Quorum(check: cluster.quorumCheck, tracker: tracker) }

  /// Returns whether a server has cluster data but k3s is not active on it.
  package func isStopped(_ server: HostName) -> Bool {
    guard let state = states[server] else { return false }
    return !state.unit(.server).isActive && state.datastore != nil
  }
}
