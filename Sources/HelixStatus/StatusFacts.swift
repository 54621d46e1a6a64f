import HelixK3s
package import HelixModel
package import HelixPlan
package import HelixSpec

/// Everything that hosts and API said, each thing read once; what a host said that makes no sense
/// counts as not said.
struct StatusFacts: Sendable {
  struct HostReading: Sendable {
    var clock: ClockReading?
    var state: K3sHostState?
    var binary: InstalledBinary?
    var vitals: HostVitals?
    var certificates: CertificateExpiries?
    var metrics: EtcdMetrics?
    var clusterMessages: ClusterMessages?
    var lock: ServerLock?
    var copiedSnapshot: CopiedSnapshot?
    var placeCheck: InstalledSiteCheck?
  }

  let query: StatusQuery
  private(set) var hosts: [HostName: HostReading] = [:]
  /// Why hosts could not be asked, or what they said could not be read.
  private(set) var silent: [HostName: Diagnostic] = [:]
  private(set) var unread: [Diagnostic] = []
  private(set) var clusterState: ClusterState?
  /// From the first server with the most complete answer.
  private(set) var clusterMessages: ClusterMessages?

  var cluster: K3sCluster { query.cluster }

  init(_ query: StatusQuery, _ observation: Observation) {
    self.query = query
    var known = observation
    let asked = query.requiredFacts
    for member in cluster.servers + cluster.agents where asked[member.host] != nil {
      if let silence = observation.unreachableReason(of: member.host) {
        silent[member.host] = silence.placed(at: member)
        continue
      }
      let isServer = cluster.servers.contains(member)
      let reading = read(member, observation, isServer: isServer)
      hosts[member.host] = reading
      if reading.state == nil, let problem = unread.last {
        silent[member.host] = problem
        known.hosts[member.host] = .unreachable(problem)
      } else if isServer, case .answered(var answers) = known.hosts[member.host],
        answers[NodeList.fact.request.id] == nil
      {
        // The cluster's state needs an answer from every server; this one was not asked.
        answers[NodeList.fact.request.id] = FactAnswer(status: 0, output: "silent\n")
        known.hosts[member.host] = .answered(answers)
      }
    }
    clusterState = surveyed(known)
    let answering =
      clusterState?.runningServers.compactMap { hosts[$0.host]?.clusterMessages } ?? []
    let others = cluster.servers.compactMap { hosts[$0.host]?.clusterMessages }
    let usable = (answering + others).filter { $0.conditions != nil }
    clusterMessages =
      usable.first { $0.hasNodesAndPods && $0.listError == nil }
      ?? usable.first(where: \.hasNodesAndPods) ?? usable.first
  }

  private mutating func read(
    _ member: K3sCluster.Member, _ observation: Observation, isServer: Bool
  ) -> HostReading {
    func take<Value>(_ fact: Fact<Value>) -> Value? {
      do throws(Diagnostic) {
        return try fact.value(in: observation, of: member.host)
      } catch {
        unread.append(error.placed(at: member))
        return nil
      }
    }
    func takeIfAsked<Value>(_ fact: Fact<Value>) -> Value? {
      observation.answer(fact.request.id, on: member.host) == nil ? nil : take(fact)
    }
    return HostReading(
      clock: take(ClockReading.fact), state: take(K3sHostState.fact),
      binary: take(InstalledBinary.fact) ?? nil, vitals: take(HostVitals.fact),
      certificates: take(CertificateExpiries.fact),
      metrics: isServer ? take(EtcdMetrics.fact) ?? nil : nil,
      clusterMessages: takeIfAsked(ClusterMessages.fact),
      lock: isServer ? take(LockQuery.fact) : nil,
      copiedSnapshot: takeIfAsked(CopiedSnapshot.fact),
      placeCheck: isServer && query.readsPlace ? take(InstalledSiteCheck.fact) : nil)
  }

  /// When the newest snapshot in S3 was saved, as far as a server knows.
  var copiedSnapshot: Int? { hosts.values.compactMap { $0.copiedSnapshot?.saved }.max() }

  /// Whether a server could list the snapshots in S3.
  var hasListedSnapshots: Bool { hosts.values.contains { $0.copiedSnapshot?.isListed == true } }

  /// What all servers say together; a server whose answers make no sense spoils only its own.
  private mutating func surveyed(_ observation: Observation) -> ClusterState? {
    var known = observation
    for _ in 0...cluster.servers.count {
      var facts = FactReader(observation: known, fingerprints: NoFingerprints())
      do throws(Diagnostic) {
        return try ClusterState.read(cluster, &facts)
      } catch {
        guard case .host(let host, _) = error.place else { return nil }
        known.hosts[host] = .unreachable(error)
        if !unread.contains(where: { $0.summary == error.summary }) { unread.append(error) }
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

/// What a status compares holds no secrets.
private struct NoFingerprints: Fingerprinter {
  let key = SecretValue("")

  func fingerprint(of text: TemplateText) throws(Diagnostic) -> String? { nil }

  func digest(of bytes: [UInt8]) -> String { "" }
}

/// The facts that the status of a cluster needs, and how they are read.
package struct StatusQuery: Sendable {
  let cluster: K3sCluster
  /// The hosts that are told of; servers are asked in any case.
  let shown: Set<HostName>
  let pools: [LinodeSpec.Pool]
  /// Failover targets that start from a snapshot in S3.
  let targets: [AWSSpec.Target]
  /// Whether servers are to read where the cluster lives.
  let readsPlace: Bool

  /// - Throws: everything in the declaration that cannot be a cluster.
  package init(
    _ spec: ClusterSpec, inventory: Inventory, shown: [HostName]
  ) throws(Diagnostics) {
    cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    self.shown = Set(shown)
    pools = inventory.linode?.pools ?? []
    targets = (inventory.aws?.targets ?? []).filter { $0.platform == .ec2 }
    readsPlace = !targets.isEmpty && inventory.aws?.version ?? 1 >= 2 && inventory.target == nil
  }

  /// Whether servers are asked for their uploads to S3.
  var readsUploads: Bool {
    !targets.isEmpty || cluster.servers.contains { cluster.copiesSnapshotsToS3(on: $0.host) }
  }

  /// The first requests to each host; `followUp(to:)` returns the later ones.
  package var requiredFacts: [HostName: [FactRequest]] {
    var requiredFacts: [HostName: [FactRequest]] = [:]
    for agent in cluster.agents where shown.contains(agent.host) {
      requiredFacts[agent.host] = Self.ofEveryHost
    }
    for server in cluster.servers { requiredFacts[server.host] = Self.ofEveryHost + ofServers }
    return requiredFacts
  }

  // The clock first: what takes its time before it would pass for an offset.
  private static let ofEveryHost = [
    ClockReading.fact.request, K3sHostState.requestWithoutUpgrades, InstalledBinary.fact.request,
    HostVitals.fact.request, CertificateExpiries.fact.request,
  ]

  private var ofServers: [FactRequest] {
    [EtcdMetrics.fact.request, cluster.facts.served.request, LockQuery.fact.request]
      + (readsPlace ? [InstalledSiteCheck.fact.request] : [])
  }

  /// How the cluster is by what its hosts answered at a time in seconds since 1970.
  ///
  /// `hasEnded` tells whether a run's process is known to have ended, which only its own machine can.
  package func report(
    _ observation: Observation, now: Int,
    hasEnded: (LockHolder) -> Bool = { _ in false }
  ) -> StatusReport {
    let reading = StatusFacts(self, observation)
    var report = reading.report(now: now)
    report.lock = reading.lock(hasEnded)
    report.hasNoData =
      reading.clusterState.map { $0.silent.isEmpty && $0.serversWithData.isEmpty } ?? false
    report.pools = pools.map { pool in
      let nodes = reading.liveNodes.values.filter { $0.pool == pool.name.value }
      return StatusReport.Pool(
        name: pool.name.value, nodes: nodes.count, ready: nodes.count(where: \.isReady),
        minimum: pool.minimum, maximum: pool.maximum)
    }
    report.components = ComponentCauses(reading.clusterMessages?.components ?? []).report
    if !targets.isEmpty {
      report.snapshot = reading.copiedSnapshot.map { .init(saved: $0, age: max(0, now - $0)) }
    }
    report.problems = HealthChecks(reading: reading, report: report).problems
    let hidden = Set(cluster.servers.filter { !shown.contains($0.host) }.map(\.nodeName))
    report.nodes.removeAll { hidden.contains($0.name) }
    return report
  }
}
