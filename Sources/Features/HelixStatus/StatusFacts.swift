package import HelixCluster
package import HelixModel
package import HelixPlan
package import HelixSpec

/// The parsed responses of the hosts and the API.
///
/// Each response is parsed once, and is treated as missing if parsing fails.
struct StatusFacts: Sendable {
  struct HostReading: Sendable {
    var clock: ClockReading?
    var state: K3sHostState?
    var binary: InstalledBinary?
    var vitals: HostVitals?
    var certificates: CertificateExpiries?
    var metrics: EtcdMetrics?
    var apiFacts: ClusterAPIFacts?
    var lock: ServerLock?
    var snapshotUpload: SnapshotUploadStatus?
    var snapshotSchedule: SnapshotSchedule?
    var siteCheck: InstalledSiteCheck?
    var endpoint: EndpointRequest?
    var machine: MachineFacts?
    var poolHealth: PoolHealth?
  }

  let query: StatusQuery
  private(set) var hosts: [HostName: HostReading] = [:]
  /// The error for each host that is unreachable or returned an unparsable state.
  private(set) var unreachableReasons: [HostName: Diagnostic] = [:]
  private(set) var parseErrors: [Diagnostic] = []
  private(set) var clusterState: ClusterState?
  /// The most complete API response from any server.
  ///
  /// If several responses are equally complete, the first server's response is used.
  private(set) var apiFacts: ClusterAPIFacts?

  var cluster: K3sCluster { query.cluster }

  init(_ query: StatusQuery, _ observation: Observation) {
    self.query = query
    var known = observation
    let requested = query.requiredFacts
    for member in cluster.servers + cluster.agents where requested[member.host] != nil {
      if let failure = observation.unreachableReason(of: member.host) {
        unreachableReasons[member.host] = failure.placed(at: member)
        continue
      }
      let isServer = cluster.servers.contains(member)
      let reading = read(member, observation, isServer: isServer)
      hosts[member.host] = reading
      if reading.state == nil, let problem = parseErrors.last {
        unreachableReasons[member.host] = problem
        known.hosts[member.host] = .unreachable(problem)
      } else if isServer, case .answered(var answers) = known.hosts[member.host],
        answers[NodeList.fact.request.id] == nil
      {
        // This server was not queried. Add a placeholder, because `ClusterState` needs a response from every server.
        answers[NodeList.fact.request.id] = FactAnswer(status: 0, output: "silent\n")
        known.hosts[member.host] = .answered(answers)
      }
    }
    clusterState = readClusterState(known)
    let answering =
      clusterState?.runningServers.compactMap { hosts[$0.host]?.apiFacts } ?? []
    let others = cluster.servers.compactMap { hosts[$0.host]?.apiFacts }
    let usable = (answering + others).filter { $0.conditions != nil }
    apiFacts =
      usable.first { $0.hasNodesAndPods && $0.listError == nil }
      ?? usable.first(where: \.hasNodesAndPods) ?? usable.first
  }

  private mutating func read(
    _ member: K3sCluster.Member, _ observation: Observation, isServer: Bool
  ) -> HostReading {
    func parseFact<Value>(_ fact: Fact<Value>) -> Value? {
      do throws(Diagnostic) {
        return try fact.value(in: observation, of: member.host)
      } catch {
        parseErrors.append(error.placed(at: member))
        return nil
      }
    }
    func parseIfRequested<Value>(_ fact: Fact<Value>) -> Value? {
      observation.answer(fact.request.id, on: member.host) == nil ? nil : parseFact(fact)
    }
    let stateAnswer = observation.answer(K3sHostState.fact.request.id, on: member.host)
    return HostReading(
      clock: parseFact(ClockReading.fact), state: parseFact(K3sHostState.fact),
      binary: parseFact(InstalledBinary.fact) ?? nil, vitals: parseFact(HostVitals.fact),
      certificates: parseFact(CertificateExpiries.fact),
      metrics: isServer ? stateAnswer.flatMap(EtcdMetrics.read) : nil,
      apiFacts: parseIfRequested(ClusterAPIFacts.fact),
      lock: isServer ? parseFact(LockQuery.fact) : nil,
      snapshotUpload: parseIfRequested(SnapshotUploadStatus.fact),
      snapshotSchedule: parseIfRequested(SnapshotSchedule.fact),
      siteCheck: isServer && query.readsActiveSite ? parseFact(InstalledSiteCheck.fact) : nil,
      endpoint: EndpointRequest.fact(of: cluster, on: member.host).flatMap { parseIfRequested($0) },
      machine: observation.value(of: MachineFacts.fact, on: member.host),
      poolHealth: query.poolHealthFact.flatMap { parseIfRequested($0) ?? nil })
  }

  var poolHealth: PoolHealth? { cluster.servers.compactMap { hosts[$0.host]?.poolHealth }.first }

  /// The time of the newest S3 snapshot reported by any server.
  var latestUploadedSnapshotTime: Int? {
    hosts.values.compactMap { $0.snapshotUpload?.savedAt }.max()
  }

  /// Returns the newest snapshot in S3 or on a reachable server other than `lost`.
  func latestSnapshot(now: Int, without lost: String? = nil) -> StatusReport.LatestSnapshot? {
    let local = cluster.servers.compactMap { server -> StatusReport.LatestSnapshot? in
      guard server.host.rawValue != lost, let saved = hosts[server.host]?.snapshotSchedule?.savedAt
      else { return nil }
      let age = time(on: server.host, now: now) - saved
      return .init(saved: saved, age: max(0, age), server: server.host.rawValue)
    }
    let uploaded = latestUploadedSnapshotTime.map {
      [StatusReport.LatestSnapshot(saved: $0, age: max(0, now - $0), server: nil)]
    }
    return (local + (uploaded ?? [])).max { $0.saved < $1.saved }
  }

  /// Returns what survives the loss of the server with the latest snapshot; nil if an unlisted location may decide it.
  func backup(now: Int) -> StatusReport.Backup? {
    if let remaining = latestSnapshot(now: now, without: latestSnapshot(now: now)?.server) {
      return StatusReport.Backup(survivesHostLoss: true, remaining: remaining)
    }
    guard cluster.servers.allSatisfy({ hosts[$0.host]?.snapshotSchedule != nil }),
      hasListedSnapshots || !query.readsSnapshotUploads
    else { return nil }
    return StatusReport.Backup(survivesHostLoss: false)
  }

  /// Returns the current time on a host's clock, for comparison with the host's file timestamps.
  func time(on host: HostName, now: Int) -> Int { hosts[host]?.clock?.hostTime ?? now }

  /// Whether a server could list the snapshots in S3.
  var hasListedSnapshots: Bool { hosts.values.contains { $0.snapshotUpload?.isListed == true } }

  /// Returns the cluster's state; a server whose responses cannot be parsed is treated as unreachable.
  private mutating func readClusterState(_ observation: Observation) -> ClusterState? {
    var known = observation
    for _ in 0...cluster.servers.count {
      var facts = FactReader(observation: known, fingerprints: NoFingerprints())
      do throws(Diagnostic) {
        return try ClusterState.read(cluster, for: .apply, &facts)
      } catch {
        guard case .host(let host, _) = error.place else { return nil }
        known.hosts[host] = .unreachable(error)
        if !parseErrors.contains(where: { $0.summary == error.summary }) {
          parseErrors.append(error)
        }
      }
    }
    return nil
  }
}

extension Diagnostic {
  fileprivate func placed(at member: K3sCluster.Member) -> Diagnostic {
    var placed = self
    placed.place = place ?? .host(member.host, address: member.address)
    return placed
  }
}

/// A no-op fingerprinter, which is sufficient because `status` does not compare secrets.
private struct NoFingerprints: Fingerprinter {
  let key = SecretValue("")

  func fingerprint(of text: TemplateText) throws(Diagnostic) -> String? { nil }

  func fingerprint(of name: SecretName, after prefix: String) throws(Diagnostic) -> String? { nil }

  func digest(of bytes: [UInt8]) -> String { "" }
}

/// Lists the facts needed for a cluster's status, and builds the report from the responses.
package struct StatusQuery: Sendable {
  let cluster: K3sCluster
  /// The hosts to include in the report.
  ///
  /// Servers are queried even if they are not selected.
  let selectedHosts: Set<HostName>
  let pools: [AgentPools.Pool]
  /// The role that applies the pools.
  let poolRole: RoleSpec?
  /// The fact that reads why pools do not scale; nil if there are none, or they are paused.
  let poolHealthFact: Fact<PoolHealth?>?
  /// The active failover target, or nil at the primary site.
  ///
  /// Pools are paused while a failover target is active.
  let activeTarget: String?
  /// Failover targets that start from a snapshot in S3.
  let targets: [AWSSpec.Target]
  /// Whether servers must read the cluster record to find the active site.
  let readsActiveSite: Bool

  /// Creates the query.
  ///
  /// - Throws: All errors in the cluster's configuration.
  package init(
    _ spec: ClusterSpec, inventory: Inventory, shown: [HostName],
    pools provider: (any PoolProvider)?
  ) throws(Diagnostics) {
    cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    self.selectedHosts = Set(shown)
    pools = inventory.primaryPools?.pools ?? []
    poolRole = provider?.role
    poolHealthFact = inventory.target == nil ? provider?.healthFact(in: inventory) : nil
    activeTarget = inventory.target
    targets = (inventory.aws?.targets ?? []).filter { $0.platform == .ec2 }
    readsActiveSite =
      !targets.isEmpty && inventory.target == nil
  }

  /// Whether to query the servers for their snapshot uploads to S3.
  var readsSnapshotUploads: Bool {
    !targets.isEmpty || cluster.servers.contains { cluster.uploadsSnapshotsToS3(on: $0.host) }
  }

  /// The first round of requests to each host.
  ///
  /// `followUp(to:)` returns the later rounds.
  package var requiredFacts: [HostName: [FactRequest]] {
    var requiredFacts: [HostName: [FactRequest]] = [:]
    for agent in cluster.agents where selectedHosts.contains(agent.host) {
      requiredFacts[agent.host] = Self.commonRequests
    }
    for server in cluster.servers {
      requiredFacts[server.host] = Self.commonRequests + serverRequests
    }
    for server in cluster.servers {
      guard let fact = EndpointRequest.fact(of: cluster, on: server.host) else { continue }
      requiredFacts[server.host]?.append(fact.request)
    }
    for query in cluster.facts.dataDirectoryQueries {
      requiredFacts[query.host]?.append(query.request)
    }
    return requiredFacts
  }

  private static let commonRequests = [
    ClockReading.fact.request, K3sHostState.requestWithoutUpgradingNodes,
    InstalledBinary.fact.request,
    HostVitals.fact.request, CertificateExpiries.fact.request, MachineFacts.fact.request,
  ]

  private var serverRequests: [FactRequest] {
    [
      cluster.facts.endpointProbes.request, LockQuery.fact.request,
      SnapshotSchedule.fact.request,
    ] + (readsActiveSite ? [InstalledSiteCheck.fact.request] : [])
  }

  /// Builds the cluster's status from the hosts' responses.
  ///
  /// `now` is in seconds since 1970. `hasEnded` returns whether the lock holder's process is known to have exited,
  /// which can be detected only on the holder's machine.
  package func report(
    _ observation: Observation, now: Int,
    hasEnded: (LockHolder) -> Bool = { _ in false }
  ) -> StatusReport {
    let reading = StatusFacts(self, observation)
    var report = reading.report(now: now)
    report.lock = reading.lock(hasEnded)
    report.hasNoData =
      reading.clusterState.map { $0.unreachableServers.isEmpty && $0.serversWithData.isEmpty }
      ?? false
    report.pools = pools.map { pool in
      let nodes = reading.liveNodes.values.filter { $0.pool == pool.name }
      return StatusReport.Pool(
        name: pool.name, nodes: nodes.count, ready: nodes.count(where: \.isReady),
        minimum: pool.minimum, maximum: pool.maximum, pausedBy: activeTarget,
        stoppedBy: reading.poolHealth?.stops[pool.name])
    }
    report.components = ComponentCauses(reading.apiFacts?.components ?? []).report
    report.latestSnapshot = reading.latestSnapshot(now: now)
    report.backup = report.hasNoData ? nil : reading.backup(now: now)
    if !targets.isEmpty {
      report.snapshot = reading.latestUploadedSnapshotTime.map {
        .init(saved: $0, age: max(0, now - $0))
      }
    }
    for member in cluster.members where member.nodeName != member.host.rawValue {
      report.nodeNames[member.host] = member.nodeName
    }
    report.problems = HealthChecks(statusFacts: reading, report: report, now: now).problems
    let hidden = Set(cluster.servers.filter { !selectedHosts.contains($0.host) }.map(\.nodeName))
    report.nodes.removeAll { hidden.contains($0.name) }
    return report
  }
}
