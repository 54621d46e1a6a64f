import HelixAWS
import HelixCluster
package import HelixClusterRecord
package import HelixModel
import HelixSpec
package import HelixStatus
import HelixVolumes

/// The state of every site and of the cluster record, read before a failover command decides anything.
package struct SiteSurvey {
  package let home: StatusReport
  /// The status of each target that has running servers with known host keys.
  let targets: [SiteName: StatusReport]
  /// The machines of each target, or the error from listing them.
  ///
  /// An error is thrown only on access, so that an outage in one region does not block other targets.
  let machines: [SiteName: Result<TargetMachines, Diagnostic>]
  /// The state of each EKS target that was queried successfully.
  var clusters: [SiteName: ManagedClusterState] = [:]
  package let evidence: RecordEvidence
  /// The cluster record, or the reason why it cannot be trusted.
  let record: Result<ClusterRecord, Diagnostic>
  /// The ETag of the stored record; nil if there is none.
  let version: String?
  /// The reachable servers of the primary site that have a datastore.
  var primaryServersWithData: [HostName] = []
  /// The hash of the first CA of each reachable server of the primary site.
  var primaryCAHashes: Set<String> = []

  func machines(of target: SiteName) throws(Diagnostic) -> TargetMachines {
    guard let found = machines[target] else {
      throw Diagnostic(
        "aws.yaml has no site \"\(target)\"",
        remedy: "use \"home\" for the primary site, or one of these targets:"
          + " \(machines.keys.sorted().joined(separator: ", "))")
    }
    return try found.get()
  }

  package func isEKS(_ site: SiteName) -> Bool { clusters[site] != nil }

  /// Returns the status of a site's servers, or nil for a target without running servers.
  func report(of site: SiteName) -> StatusReport? {
    site == .home ? home : targets[site]
  }

  /// - Throws: a `Diagnostic` when the site has servers that could not be examined.
  func state(of site: SiteName) throws(Diagnostic) -> ClusterRecord.SiteState {
    if let report = report(of: site) { return report.siteState }
    if let cluster = clusters[site] { return cluster.siteState }
    let machines = try machines(of: site)
    for server in machines.all where server.role == .server { _ = try server.requiredHostKey() }
    // Stopped machines keep their data.
    return machines.stoppedCount > 0 ? .down : .gone
  }

  /// Writes a target's hosts file if its servers are running, and returns whether the file was written.
  @discardableResult
  func writeHostsFile(of target: SiteName, _ primary: Site) throws -> Bool {
    guard report(of: target) != nil else { return false }
    let machines = try machines(of: target).all.filter { $0.hostKey != nil }
    try primary.hostsFile(of: target).write(machines, for: .failover)
    return true
  }

  /// Lists the Kubernetes objects of a site; nil if the cluster is not running there.
  func objects(at site: SiteName, _ primary: Site) async throws -> ClusterObjects? {
    if clusters[site]?.siteState == .running {
      return try await primary.platform(of: site).objects()
    }
    guard report(of: site)?.status == .running else { return nil }
    guard site != .home else { return try await primary.objects() }
    let servers = try machines(of: site).all.filter { $0.role == .server }
    return try await primary.site(of: site, with: servers).objects()
  }

  /// Returns a warning if another tool manages upgrades, and a failover would not install the site's k3s version.
  func declaredVersionWarning(at site: SiteName, _ primary: Site) -> Diagnostic? {
    guard let cluster = primary.inventory.cluster, cluster.upgrade?.strategy == .external,
      let servers = report(of: site)?.nodes.filter({ $0.role == .server })
    else { return nil }
    return ExternalUpgrades.versionWarning(
      declared: cluster.k3s.version,
      servers: servers.compactMap { K3sVersion($0.version ?? $0.installed ?? "") })
  }

  /// Returns the sites that are running the cluster but are neither the active site nor the drill target.
  func unexpectedlyRunningSites(by record: ClusterRecord) -> [SiteName] {
    ([SiteName.home] + machines.keys.sorted()).filter { site in
      let runs =
        clusters[site]?.isServing ?? report(of: site)?.runsK3s
      return site != record.place && site != record.drill && runs == true
    }
  }

  /// The targets whose machines could not be listed, each with its error.
  package var machineListingFailures: [(name: SiteName, reason: Diagnostic)] {
    machines.sorted { $0.key < $1.key }.compactMap { name, result in
      if case .failure(let reason) = result { (name, reason) } else { nil }
    }
  }
}

extension SiteSurvey {
  /// Reads the state of all sites and the cluster record.
  ///
  /// The cluster record is read last, so that a concurrent run cannot make it look outdated.
  init(_ site: Site, _ file: ClusterRecordFile) async throws {
    let (home, seenAtHome, serversWithData, caHashes) = try await site.survey()
    var generations = [seenAtHome]
    var machines: [SiteName: Result<TargetMachines, Diagnostic>] = [:]
    var targets: [SiteName: StatusReport] = [:]
    var clusters: [SiteName: ManagedClusterState] = [:]
    for target in file.targets {
      let found: TargetMachines
      do {
        let state = try await site.platform(of: target).cloudState()
        clusters[target] = state.cluster
        found = state.machines
      } catch let why as Diagnostic {
        machines[target] = .failure(why)
        continue
      }
      machines[target] = .success(found)
      let servers = found.all.filter { $0.role == .server }
      guard !servers.isEmpty, servers.allSatisfy({ $0.hostKey != nil }) else { continue }
      let (report, seen, _, _) = try await site.site(of: target, with: servers).survey()
      targets[target] = report
      generations.append(seen)
    }
    let evidence = RecordEvidence(
      generations: generations + [try await file.highestGeneration()],
      targetsWithMachines: file.targets.filter { (try? machines[$0]?.get())?.hasMachines == true })
    let content = try await file.fetch()
    let record: Result<ClusterRecord, Diagnostic>
    switch content {
    case .record(let stored):
      record = evidence.verify(stored.record, initial: nil).mapError(file.diagnostic)
    case .missing: record = Self.initialRecord(file, machines, home, evidence)
    case .undecodable(let reason, _):
      record = .failure(file.diagnostic(.undecodable(reason: reason)))
    case .newerFormat(let format): throw file.unsupportedFormat(format)
    }
    self.init(
      home: home, targets: targets, machines: machines, clusters: clusters, evidence: evidence,
      record: record,
      version: content.version, primaryServersWithData: serversWithData, primaryCAHashes: caHashes)
  }

  /// Derives the first cluster record.
  ///
  /// Fails if the machines of any target could not be listed.
  private static func initialRecord(
    _ file: ClusterRecordFile, _ machines: [SiteName: Result<TargetMachines, Diagnostic>],
    _ home: StatusReport, _ evidence: RecordEvidence
  ) -> Result<ClusterRecord, Diagnostic> {
    var listed: [SiteName: TargetMachines] = [:]
    for (target, result) in machines.sorted(by: { $0.key < $1.key }) {
      switch result {
      case .success(let found): listed[target] = found
      case .failure(let why) where evidence.generation == nil: return .failure(why)
      case .failure: continue
      }
    }
    let initial = ClusterRecord(
      cluster: file.cluster, listed, homeServes: home.mayServe, folder: file.bucket.folder)
    return evidence.verify(nil, initial: initial).mapError(file.diagnostic)
  }
}
