import Foundation
import HelixApp
import HelixModel
import HelixPlan

/// The observed state from which a failover command decides what to do.
package struct FailoverSituation {
  var stored: StoredRecord
  /// The state of the active site.
  var state: ClusterRecord.SiteState
  /// Whether any server of the active site is unreachable over SSH.
  var hasUnreachableServers: Bool
  package var survey: SiteSurvey
  /// Whether the previous active site still has its data.
  var formerHasData: Bool
  /// The newest snapshot of the active site.
  package var newest: ClusterRecord.Snapshot?
  /// The newest snapshot of each site, regardless of its token.
  package var others: [ClusterRecord.Snapshot]

  package var record: ClusterRecord { stored.record }

  /// Returns the sites that a move stops first, because the record does not allow them to run.
  package func straySites(except destination: String) -> [String] {
    survey.straySites(by: record).filter { $0 != destination }
  }
}

extension Failover {
  /// Combines a survey with the snapshots; a plan passes the record that a repair would write.
  ///
  /// - Throws: a `Failure` when the record cannot be trusted.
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
    if site != ClusterRecord.home { try writeHostsFile(of: site, survey) }
    return FailoverSituation(
      stored: stored, state: try survey.state(of: site),
      hasUnreachableServers: survey.report(of: site)?.unreachableServers.isEmpty == false,
      survey: survey, formerHasData: try hasData(stored.record.former, survey),
      newest: try snapshots.newest(of: site),
      others: try snapshots.newestOfEach([ClusterRecord.home] + file.targets))
  }

  /// Writes the hosts file of a target whose servers run.
  func writeHostsFile(of target: String, _ survey: SiteSurvey) throws {
    guard survey.report(of: target) != nil else { return }
    let machines = try survey.machines(of: target).all.filter { $0.hostKey != nil }
    try home.hostsFile(of: target).write(machines, for: .failover)
  }

  private func hasData(_ site: String?, _ survey: SiteSurvey) throws -> Bool {
    guard let site else { return false }
    if site == ClusterRecord.home { return survey.home.siteState != .gone }
    return try survey.machines(of: site).stopped > 0
  }

  /// Returns the repair that `--place` asks for.
  func repair(_ survey: SiteSurvey) throws -> RecordRepair? {
    guard let site = choices.activeSite else { return nil }
    let request = RecordRepair.Request(
      cluster: cluster, site: site, target: name,
      snapshots: try snapshots.newestOfEach([ClusterRecord.home] + file.targets),
      kept: try snapshots.kept().max { $0.saved < $1.saved })
    return try RecordRepair(request, survey)
  }

  /// Returns the source of the data that the cluster starts from at the destination.
  ///
  /// - Throws: a `Failure` or `Diagnostic` if the move is impossible or unnecessary.
  func origin(
    for destination: String, _ situation: FailoverSituation, isPlanned: Bool
  ) throws -> ClusterRecord.Origin {
    let record = situation.record
    let isHome = record.place == ClusterRecord.home
    if destination == ClusterRecord.home {
      guard !isHome || record.destination != nil || record.stage == .moving else {
        throw Failure(.refused, notThereRefusal)
      }
      let away = isHome ? record.target ?? record.destination ?? name : record.place
      guard name == away else { throw Failure(.refused, elsewhereRefusal(away)) }
    } else if isHome {
      if situation.state == .running, !isPlanned { throw Failure(.refused, healthyRefusal(record)) }
      // A planned move that has already stopped the cluster resumes with the same command line.
      if situation.state != .running, isPlanned, record.stage == .serving {
        throw Failure(.refused, cannotBePlanned)
      }
    }
    if let name = choices.snapshot {
      guard name == record.snapshot?.name, let chosen = record.snapshot else {
        return .snapshot(try snapshots.named(name, of: [ClusterRecord.home] + file.targets))
      }
      // An earlier run may have restored the snapshot there already.
      return destination == record.place && situation.state != .gone ? .ownData : .snapshot(chosen)
    }
    guard
      let origin = record.origin(
        for: destination, situation.state, newest: situation.newest,
        formerHasData: situation.formerHasData)
    else { throw noSnapshot(record.place) }
    // It is unknown whether the unreachable active site has served traffic.
    if origin == .ownData, destination == record.former, situation.hasUnreachableServers,
      let snapshot = situation.newest ?? record.snapshot
    {
      throw Failure(.refused, unreachableRefusal(record.place, situation, snapshot))
    }
    // The target's machines are running and may be serving traffic.
    if case .snapshot(let snapshot) = origin, !isHome, record.stage == .serving,
      situation.state == .down
    {
      throw Failure(.refused, unreachableRefusal(record.place, situation, snapshot))
    }
    return origin
  }

  private func healthyRefusal(_ record: ClusterRecord) -> Diagnostic {
    Diagnostic(
      "\(cluster) runs at home", reason: "there would be two of it",
      remedy: "to move it all the same, after a last snapshot: --planned; "
        + (record.destination == nil
          ? "to rehearse: helix-infra failover drill \(name)"
          : "to end the failover that has begun: \(record.endCommand)"))
  }

  private var cannotBePlanned: Diagnostic {
    Diagnostic(
      "\(cluster) does not answer at home, so no last snapshot can be saved",
      reason: "--planned moves a healthy cluster",
      remedy:
        "see helix-infra status; if the site is lost, leave out --planned: the newest snapshot"
        + " is restored")
  }

  private var notThereRefusal: Diagnostic {
    Diagnostic(
      "\(cluster) lives at home", reason: "no failover from there is on its way",
      remedy: "see where it is with: helix-infra failover status")
  }

  private func elsewhereRefusal(_ site: String) -> Diagnostic {
    Diagnostic(
      "\(cluster) does not come home from \(name)",
      reason: "it is at \(site), or on its way there",
      remedy: "helix-infra failover back \(site)")
  }

  private func unreachableRefusal(
    _ site: String, _ situation: FailoverSituation, _ newest: ClusterRecord.Snapshot
  ) -> Diagnostic {
    let remedy =
      situation.hasUnreachableServers
      ? "see that aws.yaml allows your network, and apply playbooks/failover.yaml"
      : "see why: helix-infra status -i \(home.hostsFile(of: site).path)"
    return Diagnostic(
      situation.hasUnreachableServers
        ? "\(cluster) lives at \(site), whose servers run and do not answer SSH"
        : "\(cluster) lives at \(site), where k3s does not answer",
      reason: "so no last snapshot can be saved",
      remedy: remedy
        + "; to lose what was written in the last \(span(max(0, Int(Date().timeIntervalSince1970) - newest.saved))):"
        + " --snapshot \(newest.name)")
  }

  func heldRefusal(by run: RunIdentity) -> Diagnostic {
    Diagnostic(
      "\(run.who) decides where \(cluster) lives", reason: "that run may still be at work",
      remedy: "wait until it has ended; or if it never will, add --take-over")
  }

  func inUseRefusal(_ record: ClusterRecord) -> Diagnostic {
    Diagnostic(
      "\(cluster) lives at \(record.place)\(record.destination.map { ", on its way to \($0)" } ?? "")",
      reason: "a drill would delete machines that it may need",
      remedy: record.nextCommand.map { "end that first: \($0)" }
        ?? "bring it home first: helix-infra failover back \(record.place)")
  }

  func noSnapshot(_ site: String) -> Diagnostic {
    let token = snapshots.cluster.k3s.token.value.rawValue
    return Diagnostic(
      "there is no snapshot of \(site) in \(snapshots.bucket.name) that the secret \"\(token)\" opens",
      reason: "a snapshot is worthless without the token that was in force when it was saved",
      remedy: "check that the secret holds the cluster's token; if it does, save a snapshot:"
        + " helix-infra etcd save"
        + (site == ClusterRecord.home ? "" : " -i \(home.hostsFile(of: site).path)"))
  }
}
