import FoundationEssentials
import HelixApp
import HelixCluster
package import HelixClusterRecord
import HelixModel
import HelixPlan

/// The cluster record, site states and snapshots that a failover command uses to select its steps.
package struct FailoverSituation {
  var stored: StoredRecord
  /// The state of the active site.
  var state: ClusterRecord.SiteState
  /// Whether any server of the active site is unreachable over SSH.
  var hasUnreachableServers: Bool
  package var survey: SiteSurvey
  /// Whether the cluster record's `fallbackSite` still has its data.
  var fallbackHasData: Bool
  /// The newest snapshot of the active site.
  package var newest: ClusterRecord.Snapshot?
  /// The newest snapshot of each site, regardless of its token.
  package var newestSnapshotPerSite: [ClusterRecord.Snapshot]

  package var record: ClusterRecord { stored.record }

  /// Returns the sites that are running although the cluster record does not allow it.
  ///
  /// A failover or failback stops these sites first.
  package func unexpectedlyRunningSites(except destination: SiteName) -> [SiteName] {
    survey.unexpectedlyRunningSites(by: record).filter { $0 != destination }
  }
}

extension Failover {
  /// Builds the situation from a site survey and the snapshots in the bucket.
  ///
  /// To preview a repair, pass the repaired record as `replacement`.
  ///
  /// - Throws: a `Failure` when the cluster record cannot be trusted.
  func situation(
    _ survey: SiteSurvey, _ replacement: StoredRecord? = nil
  ) throws -> FailoverSituation {
    let stored: StoredRecord
    switch (replacement, survey.record) {
    case (let replacement?, _): stored = replacement
    case (nil, .success(let record)): stored = StoredRecord(record, version: survey.version)
    case (nil, .failure(let problem)): throw Failure(.refused, problem)
    }
    let site = stored.record.place
    if site != .home { try survey.writeHostsFile(of: site, home) }
    return FailoverSituation(
      stored: stored, state: try survey.state(of: site),
      hasUnreachableServers: survey.report(of: site)?.unreachableServers.isEmpty == false,
      survey: survey, fallbackHasData: try hasData(stored.record.fallbackSite, survey),
      newest: try snapshots.newest(of: site),
      newestSnapshotPerSite: try snapshots.newestPerSite([.home] + file.targets))
  }

  private func hasData(_ site: SiteName?, _ survey: SiteSurvey) throws -> Bool {
    guard let site else { return false }
    // Prefer the servers' status if available, because an interrupted run may have restarted a target's machines.
    if let report = survey.report(of: site) { return report.siteState != .gone }
    return try survey.machines(of: site).stoppedCount > 0
  }

  /// Returns the cluster record repair requested with `--place`; nil if none is requested or needed.
  func repair(_ survey: SiteSurvey) throws -> RecordRepair? {
    guard let site = choices.activeSite else { return nil }
    let request = RecordRepair.Request(
      cluster: cluster, site: site, target: name,
      snapshots: try snapshots.newestPerSite([.home] + file.targets),
      preservedSnapshot: try snapshots.preservedSnapshots().max { $0.saved < $1.saved })
    return try RecordRepair(request, survey)
  }

  /// Returns the source of the cluster's data for a failover or failback to `destination`.
  ///
  /// - Throws: a `Failure` or `Diagnostic` if the failover or failback is impossible or unnecessary.
  func origin(
    for destination: SiteName, _ situation: FailoverSituation, isPlanned: Bool
  ) throws -> ClusterRecord.Origin {
    let record = situation.record
    let isHome = record.place == .home
    if destination == .home {
      guard !isHome || record.destination != nil || record.stage == .moving else {
        throw Failure(.refused, alreadyAtPrimarySiteError)
      }
      let away = isHome ? record.target ?? record.destination ?? name : record.place
      guard name == away else { throw Failure(.refused, wrongFailbackTargetError(away)) }
      if try discardsTarget(situation) { return .beforeFailover }
    } else if isHome, !record.isActiveSiteUnused {
      if situation.state == .running, !isPlanned {
        throw Failure(.refused, clusterStillRunningError(record))
      }
      // Refuse `--planned` for a stopped cluster only in the `serving` stage. If the failover or failback itself
      // stopped the cluster, the same command line must be able to resume it.
      if situation.state != .running, isPlanned, record.stage == .serving {
        throw Failure(.refused, plannedMoveUnavailableError)
      }
    }
    if let origin = try originAfterEKS(for: destination, situation) { return origin }
    if let name = choices.snapshot {
      guard name == record.snapshot?.name, let chosen = record.snapshot else {
        return .snapshot(try snapshots.findSnapshot(name, of: [.home] + file.targets))
      }
      // Keep the destination's data if an earlier run has already restored this snapshot there.
      let isRestored = record.hasRestoredSnapshot(at: destination)
      return isRestored && situation.state != .gone ? .ownData : .snapshot(chosen)
    }
    // Refuse if the fallback site has unreachable servers. They could be the original machines with the site's data, or
    // new and empty machines.
    if destination == record.fallbackSite, destination != .home,
      let failures = situation.survey.report(of: destination)?.unreachableServers, !failures.isEmpty
    {
      throw Failure(.refused, failures)
    }
    guard
      let origin = record.origin(
        for: destination, situation.state, newest: situation.newest,
        fallbackHasData: situation.fallbackHasData)
    else { throw noSnapshotError(record.place) }
    // Skip the data loss checks if the active site has not served traffic yet.
    guard !record.isActiveSiteUnused else { return origin }
    // Refuse to resume from the previous active site's old data, because the current active site is unreachable and may
    // have served traffic.
    if origin == .ownData, destination == record.former, situation.hasUnreachableServers,
      let snapshot = situation.newest ?? record.snapshot
    {
      throw Failure(.refused, unreachableSiteError(record.place, situation, snapshot))
    }
    // Refuse to restore a snapshot, because the active target's machines may still be serving traffic.
    if case .snapshot(let snapshot) = origin, !isHome, record.stage == .serving,
      situation.state == .down
    {
      throw Failure(.refused, unreachableSiteError(record.place, situation, snapshot))
    }
    return origin
  }

  /// Returns whether a failback discards the active target's data.
  ///
  /// - Throws: a `Failure` if that is requested, but the primary site may not have its former data.
  private func discardsTarget(_ situation: FailoverSituation) throws -> Bool {
    let record = situation.record
    let hasData = situation.survey.home.siteState != .gone
    if hasData, choices.snapshot == nil, record.discardsTarget(isRequested: choices.discardsTarget)
    {
      return true
    }
    // Also accept `--discard-target` if the primary site is already active, and no failback has overwritten its data.
    let hasOwnData =
      hasData && record.place == .home && !record.isActiveSiteUnused
      && (record.primaryData != nil || record.destination != .home)
    guard choices.discardsTarget, !hasOwnData else { return false }
    throw Failure(
      .refused,
      Diagnostic(
        "cannot resume the primary site with the data that it had before the failover",
        reason: hasData
          ? "a failback has begun to replace that data, or the cluster record does not show that it is intact"
          : "its servers have no cluster data",
        remedy:
          "to replace the primary site's data with the target's instead, omit --discard-target"))
  }

  /// Returns the data source for a failback from a fully restored EKS target, or nil for any other failover or
  /// failback.
  ///
  /// - Throws: a `Failure` for a failover between an EKS target and another target.
  private func originAfterEKS(
    for destination: SiteName, _ situation: FailoverSituation
  ) throws -> ClusterRecord.Origin? {
    let record = situation.record
    let source = record.isHookPending == true ? record.former : record.restore?.source
    let away = [record.place, source, destination].compactMap(\.self).uniqued()
      .filter { $0 != .home }
    if away.count > 1, !away.allSatisfy({ home.platform(of: $0).hasEtcd }) {
      throw Failure(
        .refused,
        Diagnostic(
          "cannot move cluster \(cluster) from \(away[0]) to \(destination)",
          reason: "an eks target has only some namespaces, and no etcd snapshot",
          remedy: "fail back first: \(.failback(from: "\(away[0])"))"))
    }
    guard !home.platform(of: record.place).hasEtcd, destination == .home, !record.isRestorePending
    else { return nil }
    let state = choices.backup == nil ? situation.state : .down
    if state != .running, choices.backup == nil, record.stage == .serving {
      throw Failure(
        .refused,
        Diagnostic(
          "active site \(record.place) has no running nodes",
          reason: "a final backup cannot be taken",
          remedy:
            "to discard what was written after an existing backup, add --backup NAME;"
            + " otherwise, start the nodes first: \(.failover(to: "\(record.place)"))"))
    }
    if let name = choices.snapshot {
      return .volumes(
        isFinal: state == .running, try snapshots.findSnapshot(name, of: [.home]))
    }
    guard
      let origin = record.originAfterEKS(
        state, homeHasData: situation.survey.home.siteState != .gone)
    else { throw noSnapshotError(.home) }
    return origin
  }

  private func clusterStillRunningError(_ record: ClusterRecord) -> Diagnostic {
    Diagnostic(
      "cluster \(cluster) is still running at the primary site",
      reason: "a failover would start a second copy of the cluster",
      remedy: "to save a final snapshot and move the cluster anyway, add --planned; "
        + (record.destination == nil
          ? "to test a failover, run: \(.drill("\(name)"))"
          : "to abort the failover in progress, run: \(record.abortCommand)"))
  }

  private var plannedMoveUnavailableError: Diagnostic {
    Diagnostic(
      "cannot save a final snapshot: cluster \(cluster) is not responding at the primary site",
      reason: "--planned requires a healthy cluster",
      remedy:
        "if the site is lost, omit --planned to restore the newest snapshot; otherwise, find"
        + " the cause: \(.status)"
    )
  }

  private var alreadyAtPrimarySiteError: Diagnostic {
    Diagnostic(
      "cluster \(cluster) is already at the primary site",
      reason: "no failover is in progress, so there is nothing to fail back",
      remedy: "check the active site: \(.failoverStatus)")
  }

  private func wrongFailbackTargetError(_ site: SiteName) -> Diagnostic {
    Diagnostic(
      "cannot fail back cluster \(cluster) from \(name)",
      reason: "the cluster is at site \(site), or is being moved there",
      remedy: "run: \(.failback(from: "\(site)"))")
  }

  private func unreachableSiteError(
    _ site: SiteName, _ situation: FailoverSituation, _ newest: ClusterRecord.Snapshot
  ) -> Diagnostic {
    let remedy: Remedy =
      situation.hasUnreachableServers
      ? "check that \"allow\" in aws.yaml has your network, and apply playbooks/failover.yaml"
      : "find the cause: \(.status.inventory(home.hostsFile(of: site).path))"
    return Diagnostic(
      situation.hasUnreachableServers
        ? "the servers of cluster \(cluster) at active site \(site) are running but unreachable over SSH"
        : "k3s is not responding in cluster \(cluster) at active site \(site)",
      reason: "a final snapshot cannot be saved",
      remedy: remedy
        + "; or add --snapshot \(newest.name), which discards the changes to Kubernetes objects of the last"
        + " \(DurationText(seconds: max(0, Int(Date().timeIntervalSince1970) - newest.saved)).oneUnit()),"
        + " and possibly everything that was written to volumes at \(site)")
  }

  func lockHeldError(by run: RunIdentity) -> Diagnostic {
    Diagnostic(
      "\(run.userAndHost) holds the failover lock of cluster \(cluster)",
      reason: "the lock holder may still be running",
      remedy: "wait for that run to finish; if it is no longer running, add --take-over")
  }

  func drillNotAllowedError(_ record: ClusterRecord) -> Diagnostic {
    Diagnostic(
      "cannot run a drill: cluster \(cluster) is at site"
        + " \(record.place)\(record.destination.map { " and is being moved to \($0)" } ?? "")",
      reason: "a drill would terminate instances that the cluster may need",
      remedy: record.resumeCommand.map { "finish the move first: \($0)" }
        ?? "fail back first: \(.failback(from: "\(record.place)"))")
  }

  var keptInstancesError: Diagnostic {
    Diagnostic(
      "cannot run a drill: \(name) still has the instances of an earlier failover",
      reason: "the drill would delete their disks, which may have data that is in no backup",
      remedy:
        "save what you need, as described in docs/guides/failover-data.md#recover-data-from-disk-snapshots; then delete"
        + " the instances and their data: \(.shell(target.deleteInstancesCommand))")
  }

  func noSnapshotError(_ site: SiteName) -> Diagnostic {
    let missing = MissingSnapshot(
      site: site, bucket: snapshots.bucket.name, token: snapshots.cluster.k3s.token.value,
      saveCommand: home.saveSnapshotCommand(at: site))
    do {
      return missing.error(
        newest: try snapshots.newestPerSite([site]).first?.name,
        usable: try snapshots.newest(of: site)?.name)
    } catch {
      return error as? Diagnostic
        ?? Diagnostic("cannot list the snapshots of site \(site)", reason: "\(error)")
    }
  }
}
