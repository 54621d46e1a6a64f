import HelixK3s
package import HelixPlan
import HelixSpec

extension StatusFacts {
  /// What was read as values, before anything is judged.
  func report(now: Int) -> StatusReport {
    let agents = cluster.agents.filter { query.shown.contains($0.host) }
    let declared =
      cluster.servers.map { node($0, .server, now: now) }
      + agents.map { node($0, .agent, now: now) }
    let members = cluster.servers + cluster.agents
    let names = Set(members.map(\.nodeName))
    let strangers = liveNodes.keys.filter { !names.contains($0) }.sorted()
    let everybody = members.allSatisfy { query.shown.contains($0.host) }
    return StatusReport(
      cluster: cluster.name, status: status, release: "\(cluster.version.value)", etcd: etcd,
      endpoint: endpoint,
      nodes: declared + (everybody ? strangers.map(stranger) : []),
      upgradePlans: plans, clockReference: Self.common(declared.compactMap(\.clockOffset)),
      pods: clusterMessages?.pods.map { StatusReport.Pods(notReady: $0.count, first: $0.pods) })
  }

  // Clocks that agree with each other are right, and ours is wrong.
  private static func common(_ offsets: [Int]) -> Int? {
    guard offsets.count >= 3 else { return nil }
    let median = offsets.sorted()[offsets.count / 2]
    let agreeing = offsets.count { abs($0 - median) <= StatusReport.clockWarning }
    return abs(median) > StatusReport.clockWarning && agreeing * 2 > offsets.count ? median : nil
  }

  /// The nodes, as a running server lists them.
  var liveNodes: [String: LiveNode] { clusterState?.nodes ?? [:] }

  private var status: StatusReport.Status {
    switch clusterState?.status {
    case .running: .running
    case .stopped: .stopped
    case .new: .new
    case .unseen, .unclear, nil: .unclear
    }
  }

  private var endpoint: StatusReport.Endpoint? {
    guard let address = cluster.endpoint, let clusterState else { return nil }
    guard case .running = clusterState.status else {
      return StatusReport.Endpoint(address: address, answers: nil)
    }
    return StatusReport.Endpoint(address: address, answers: clusterState.endpointServes)
  }

  private var plans: [UpgradePlanState] {
    (clusterMessages?.plans ?? []).map { plan in
      var plan = plan
      plan.done = (clusterMessages?.conditions ?? [:]).values.count { condition in
        plan.hash != nil && condition.planHashes[plan.name] == plan.hash
      }
      return plan
    }.sorted { ($0.namespace, $0.name) < ($1.namespace, $1.name) }
  }
}

// MARK: - Votes

extension StatusFacts {
  /// The votes as they are counted for a plan, too; those of two clusters add up to nothing, and of silent
  /// servers alone nobody knows.
  private var etcd: StatusReport.Etcd? {
    guard let votes = clusterState?.tracker.votes, !votes.voters.isEmpty, votes.apart == nil,
      cluster.servers.contains(where: { hosts[$0.host] != nil })
    else { return nil }
    let members = cluster.servers.compactMap { server in
      hosts[server.host]?.metrics.map { (server.nodeName, $0) }
    }
    return StatusReport.Etcd(
      voters: votes.voters.count, well: votes.voting.count,
      spare: votes.voting.count - votes.majority,
      leader: members.first { $0.1.isLeader }?.0,
      databaseBytes: members.compactMap(\.1.databaseBytes).max())
  }
}

// MARK: - Nodes

extension StatusFacts {
  private func node(
    _ member: K3sCluster.Member, _ role: K3sNodeRole, now: Int
  ) -> StatusReport.Node {
    var node = StatusReport.Node(
      name: member.nodeName, role: role == .server ? .server : .agent, declared: true,
      unreachable: silent[member.host])
    describe(&node)
    guard let reading = hosts[member.host] else { return node }
    node.installed = reading.binary?.version?.description
    node.service = service(reading, role)
    node.etcd = etcdMember(reading)
    if let clock = reading.clock, clock.asker != nil { node.clockOffset = clock.offset }
    node.certificate = reading.certificates?.first.map { first in
      // Towards the past: a certificate that ended an hour ago has ended.
      let days = Int((Double(first.ends - now) / 86_400).rounded(.down))
      return StatusReport.Certificate(file: first.file, ends: first.ends, days: days)
    }
    if let vitals = reading.vitals, let total = vitals.totalRoom, let free = vitals.freeRoom {
      node.disk = StatusReport.DiskSpace(total: total, free: free)
    }
    return node
  }

  private func stranger(_ name: String) -> StatusReport.Node {
    let isServer =
      clusterMessages?.conditions?[name]?.isServer ?? (liveNodes[name]?.isVoter != nil)
    var node = StatusReport.Node(name: name, role: isServer ? .server : .agent, declared: false)
    node.pool = liveNodes[name]?.pool
    describe(&node)
    return node
  }

  /// What the cluster says of a node.
  private func describe(_ node: inout StatusReport.Node) {
    let name = node.name
    if let live = liveNodes[name] {
      node.version = live.version?.description
      node.ready = live.isReady
      node.podsNotReady = clusterMessages?.pods.map { pods in pods.pods.count { $0.node == name } }
    }
    guard let condition = clusterMessages?.conditions?[name] else { return }
    if node.ready == false {
      node.reason = [condition.reason, String(condition.message.prefix(300))]
        .filter { !$0.isEmpty }.joined(separator: ": ")
    }
    node.pressures = condition.pressures
    node.cordoned = condition.isCordoned
    node.cordonedBy = condition.isCordoned ? cordoner(of: name, condition) : nil
  }

  private func cordoner(of name: String, _ condition: NodeSummary) -> String? {
    if let note = condition.cordonNote { return "helix-infra, for \(note)" }
    let plan = clusterMessages?.plans.first { $0.applying.contains(name) }
    return plan.map { "UpgradePlan \($0.namespace)/\($0.name)" }
  }

  private func service(
    _ reading: HostReading, _ role: K3sNodeRole
  ) -> StatusReport.Service? {
    guard let unit = reading.state?.unit(role) else { return nil }
    return StatusReport.Service(
      unit: role.service, state: unit.activity, restarts: reading.vitals?.restarts[role])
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
      fsync99Milliseconds: metrics?.fsync99.map { ($0 * 10_000).rounded() / 10 },
      leaderChanges: metrics?.leaderChanges, databaseBytes: metrics?.databaseBytes,
      quotaBytes: metrics?.quotaBytes)
  }
}

extension StatusReport {
  /// Who holds the lock that keeps two runs apart, as its copies on the servers tell together.
  ///
  /// All times are by the servers' uptime: wall clocks play no part in the lock.
  package struct Lock: Sendable, Hashable, Encodable {
    package enum State: String, Sendable, Hashable, Encodable {
      case free
      /// Its run may well be at work.
      case live
      /// Its run's process is known to have ended, and the next run takes it over.
      case gone
      /// Its run has not renewed it for too long, and the next run takes it over.
      case expired
    }

    package var state: State
    /// Whose it is or was, as the copy tells that was taken first; nil when it is free.
    package var holder: LockHolder?
    /// The hosts with its copies, in inventory order.
    package var servers: [String] = []
    /// How many servers there are for copies.
    package var copies: Int

    /// Whether enough copies are the holder's to keep all others out.
    package var isWhole: Bool { servers.count > copies / 2 }
  }
}

extension StatusFacts {
  /// What the servers say of the lock together.
  ///
  /// A live copy is told whoever else is silent; that nobody holds it only a majority can tell.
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
    // While two runs begin, one of them has more copies, and gets the others.
    if let most = held.max(by: { $0.count < $1.count }),
      let holder = most.compactMap(\.lock.holder).max(by: { $0.held < $1.held })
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
