import HelixCluster
package import HelixPlan
import HelixSpec

extension StatusFacts {
  /// Builds the status report from the facts, without running the health checks.
  func report(now: Int) -> StatusReport {
    let agents = cluster.agents.filter { query.selectedHosts.contains($0.host) }
    let reference = Self.sharedClockOffset((cluster.servers + agents).compactMap(clockReading(of:)))
    let declared =
      cluster.servers.map { nodeReport($0, .server, now: now, clockReference: reference) }
      + agents.map { nodeReport($0, .agent, now: now, clockReference: reference) }
    let members = cluster.servers + cluster.agents
    let names = Set(members.map(\.nodeName))
    let undeclared = liveNodes.keys.filter { !names.contains($0) }.sorted()
    let showsAllHosts = members.allSatisfy { query.selectedHosts.contains($0.host) }
    return StatusReport(
      cluster: cluster.name, status: status, release: "\(cluster.version.value)",
      datastore: datastore, etcd: etcd, endpoint: endpoint,
      nodes: declared + (showsAllHosts ? undeclared.map(undeclaredNode) : []),
      upgradePlans: plans, clockReference: reference,
      pods: apiFacts?.pods.map { StatusReport.Pods(notReady: $0.count, unreadyPods: $0.pods) })
  }

  /// Returns an excessive clock offset that most hosts share, which means that the operator's clock is wrong.
  private static func sharedClockOffset(_ clocks: [ClockReading]) -> Int? {
    guard clocks.count >= 3, let median = ClockReading.medianOffset(of: clocks) else { return nil }
    let agreeing = clocks.count {
      abs($0.offset(closestTo: median) - median) <= StatusReport.clockWarningSeconds
    }
    return abs(median) > StatusReport.clockWarningSeconds && agreeing * 2 > clocks.count
      ? median : nil
  }

  /// Returns the host's clock reading, or nil if it cannot be compared with the operator's clock.
  private func clockReading(of member: K3sCluster.Member) -> ClockReading? {
    hosts[member.host]?.clock.flatMap { $0.localInterval == nil ? nil : $0 }
  }

  /// The nodes, as a running server lists them.
  var liveNodes: [String: LiveNode] { clusterState?.nodes ?? [:] }

  /// The servers' datastore type, or nil if they have no datastore or use different types.
  private var datastore: String? {
    let datastores = Set(clusterState?.states.values.compactMap(\.datastore) ?? [])
    return datastores.count == 1 ? datastores.first?.rawValue : nil
  }

  private var status: StatusReport.Status {
    switch clusterState?.status {
    case .running: .running
    case .stopped: .stopped
    case .new: .new
    case .undetermined, .inconsistent, nil: .unclear
    }
  }

  private var endpoint: StatusReport.Endpoint? {
    guard let address = cluster.endpoint, let clusterState else { return nil }
    guard case .running = clusterState.status else {
      return StatusReport.Endpoint(address: address, answers: nil)
    }
    let fails = EndpointRequest.indicatesOutage(hosts.values.compactMap(\.endpoint))
    return StatusReport.Endpoint(
      address: address, answers: clusterState.isEndpointServing && !fails)
  }

  private var plans: [UpgradePlanState] {
    (apiFacts?.plans ?? []).map { plan in
      var plan = plan
      plan.done = (apiFacts?.conditions ?? [:]).values.count { condition in
        plan.hash != nil && condition.planHashes[plan.name] == plan.hash
      }
      return plan
    }.sorted { ($0.namespace, $0.name) < ($1.namespace, $1.name) }
  }
}

// MARK: - Quorum

extension StatusFacts {
  /// The etcd quorum status.
  ///
  /// This is nil if the servers form two etcd clusters or are all unreachable.
  private var etcd: StatusReport.Etcd? {
    guard let votes = clusterState?.tracker.votes, !votes.voters.isEmpty, votes.splitBrain == nil,
      cluster.servers.contains(where: { hosts[$0.host] != nil })
    else { return nil }
    let members = cluster.servers.compactMap { server in
      hosts[server.host]?.metrics.map { (server.nodeName, $0) }
    }
    let well = healthyMemberCount(votes)
    return StatusReport.Etcd(
      voters: votes.voters.count, well: well, spare: well - votes.majority,
      leader: members.first { $0.1.isLeader }?.0,
      databaseBytes: members.compactMap(\.1.databaseBytes).max())
  }

  /// Counts the members as `plan` does, unless a quorum read proves that servers are unreachable only over SSH.
  private func healthyMemberCount(_ votes: QuorumTracker.Votes) -> Int {
    let counted = votes.activeVoters.count
    let unreachable = cluster.servers.filter { unreachableReasons[$0.host] != nil }
      .map(\.nodeName).filter(votes.voters.contains)
    guard counted < votes.majority, counted + unreachable.count >= votes.majority,
      cluster.servers.contains(where: { votes.healthyVoters.contains($0.nodeName) })
    else { return counted }
    let ready = unreachable.count { clusterState?.nodes[$0]?.isReady == true }
    return max(votes.majority, counted + ready)
  }
}

// MARK: - Nodes

extension StatusFacts {
  private func nodeReport(
    _ member: K3sCluster.Member, _ role: K3sNodeRole, now: Int, clockReference: Int?
  ) -> StatusReport.Node {
    var node = StatusReport.Node(
      name: member.nodeName, role: role == .server ? .server : .agent, declared: true,
      unreachable: unreachableReasons[member.host])
    addAPIState(&node)
    guard let reading = hosts[member.host] else { return node }
    node.installed = reading.binary?.version?.description
    node.service = serviceReport(reading, role)
    node.etcd = etcdMember(reading)
    node.clockOffset = clockReading(of: member)?.offset(closestTo: clockReference ?? 0)
    node.certificate = reading.certificates?.earliest.map { first in
      // Round down, so that a certificate that expired an hour ago counts as expired.
      let days = Int((Double(first.expiresAt - now) / 86_400).rounded(.down))
      return StatusReport.Certificate(file: first.file, ends: first.expiresAt, days: days)
    }
    if let vitals = reading.vitals, let total = vitals.totalBytes, let free = vitals.freeBytes {
      node.disk = StatusReport.DiskSpace(total: total, free: free)
    }
    return node
  }

  private func undeclaredNode(_ name: String) -> StatusReport.Node {
    let isServer =
      apiFacts?.conditions?[name]?.isServer ?? (liveNodes[name]?.isVoter != nil)
    var node = StatusReport.Node(name: name, role: isServer ? .server : .agent, declared: false)
    node.pool = liveNodes[name]?.pool
    addAPIState(&node)
    return node
  }

  /// Adds the node's state from the cluster's API.
  private func addAPIState(_ node: inout StatusReport.Node) {
    let name = node.name
    if let live = liveNodes[name] {
      node.version = live.version?.description
      node.ready = live.isReady
      node.podsNotReady = apiFacts?.pods.map { pods in pods.pods.count { $0.node == name } }
    }
    guard let condition = apiFacts?.conditions?[name] else { return }
    if node.ready == false {
      node.reason = [condition.reason, String(condition.message.prefix(300))]
        .filter { !$0.isEmpty }.joined(separator: ": ")
    }
    node.pressures = condition.pressures
    node.cordoned = condition.isCordoned
    node.cordonedBy = condition.isCordoned ? cordonSource(of: name, condition) : nil
  }

  private func cordonSource(of name: String, _ condition: NodeSummary) -> String? {
    if let note = condition.cordonPurpose { return "helix-infra, for \(note)" }
    let plan = apiFacts?.plans.first { $0.applying.contains(name) }
    return plan.map { "UpgradePlan \($0.namespace)/\($0.name)" }
  }

  private func serviceReport(
    _ reading: HostReading, _ role: K3sNodeRole
  ) -> StatusReport.Service? {
    guard let unit = reading.state?.unit(role) else { return nil }
    return StatusReport.Service(
      unit: unit.name, state: unit.activeState, restarts: reading.vitals?.restarts[unit.name],
      isCrashLooping: unit.crashLoop != nil)
  }

  private func etcdMember(_ reading: HostReading) -> StatusReport.Member? {
    guard let state = reading.state, state.datastore == .etcd else { return nil }
    let metrics = reading.metrics
    let part: StatusReport.Member.Part? = metrics.map { metrics in
      metrics.isLearner ? .learner : metrics.isLeader ? .leader : .follower
    }
    return StatusReport.Member(
      part: state.etcdIsLearner ? .learner : part,
      healthy: state.etcdIsHealthy == true && metrics?.hasLeader != false,
      fsync99Milliseconds: metrics?.fsyncP99Seconds.map { ($0 * 10_000).rounded() / 10 },
      leaderChanges: metrics?.leaderChanges, databaseBytes: metrics?.databaseBytes,
      quotaBytes: metrics?.quotaBytes)
  }
}

extension StatusReport {
  /// The state of the cluster's lock, combined from its copies on the servers.
  ///
  /// All times are measured by the servers' uptime, because the lock does not use wall clocks.
  package struct Lock: Sendable, Hashable, Encodable {
    package enum State: String, Sendable, Hashable, Encodable {
      case free
      /// The holder may still be running.
      case live
      /// The holder's process is known to have exited, so the next run can acquire the lock.
      case gone
      /// The holder has not renewed the lock in time, so the next run can acquire the lock.
      case expired
    }

    package var state: State
    /// The current or last holder, or nil if the lock is free.
    ///
    /// The details come from the holder's oldest copy of the lock.
    package var holder: LockHolder?
    /// The servers on which the holder has acquired the lock, in inventory order.
    package var servers: [String] = []
    /// The number of servers that can store a copy of the lock.
    package var copies: Int

    /// Whether the holder has acquired the lock on a majority of servers, and so blocks all other runs.
    package var hasMajority: Bool { servers.count > copies / 2 }
  }
}

extension StatusFacts {
  /// Returns the state of the lock, combined from all servers.
  ///
  /// If any server has a live copy, the lock is reported as held. The lock is reported as free or expired only if a
  /// majority of servers responded.
  func lock(_ hasEnded: (LockHolder) -> Bool) -> StatusReport.Lock? {
    let seen = cluster.servers.compactMap { server in
      hosts[server.host]?.lock.map { (host: server.host, lock: $0) }
    }
    let count = cluster.servers.count
    var runs: [String] = []
    for (_, lock) in seen where lock.state == .live {
      guard let run = lock.holder?.run.id, !runs.contains(run) else { continue }
      runs.append(run)
    }
    let held = runs.map { run in seen.filter { $0.lock.holder?.run.id == run } }
    // If two runs hold copies, report the run with more copies, because it will acquire the rest.
    if let most = held.max(by: { $0.count < $1.count }),
      let holder = most.compactMap(\.lock.holder).max(by: { $0.heldSeconds < $1.heldSeconds })
    {
      return StatusReport.Lock(
        state: hasEnded(holder) ? .gone : .live, holder: holder,
        servers: most.map(\.host.rawValue), copies: count)
    }
    guard seen.count > count / 2 else { return nil }
    let latest = seen.compactMap(\.lock.holder).max { $0.number < $1.number }
    let left = seen.filter { latest != nil && $0.lock.holder?.run.id == latest?.run.id }
    return StatusReport.Lock(
      state: latest == nil ? .free : .expired, holder: latest,
      servers: left.map(\.host.rawValue), copies: count)
  }
}
