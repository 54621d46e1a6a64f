import HelixApp
package import HelixModel
import HelixSpec

extension ClusterRecordFile {
  /// Checks that a plan may be applied at a site.
  ///
  /// An unreachable record is only a warning: the active site must stay manageable without S3.
  ///
  /// - Parameters:
  ///   - site: The site whose hosts the plan changes.
  ///   - seen: The highest record generation seen by the site's servers.
  /// - Returns: The warnings for the plan.
  /// - Throws: a `Failure` when the record names another site, or cannot be trusted.
  package func checkActiveSite(_ site: SiteName, seen: Int?) async throws -> [Diagnostic] {
    let evidence: RecordEvidence
    let content: Content
    do {
      evidence = RecordEvidence(generations: [seen, try await highestGeneration()])
      content = try await fetch()
    } catch var why as Diagnostic {
      why.severity = .warning
      return [why]
    }
    let stored: ClusterRecord?
    switch content {
    case .missing: stored = nil
    case .record(let found): stored = found.record
    case .undecodable(let reason, _):
      throw Failure(.refused, diagnostic(.undecodable(reason: reason)))
    case .newerFormat(let format): throw Failure(.refused, unsupportedFormat(format))
    }
    var initial = ClusterRecord(cluster: cluster)
    initial.place = site
    switch evidence.verify(stored, initial: initial) {
    case .success(let record): return try record.warnings(at: site, of: cluster)
    case .failure(let fault): throw Failure(.refused, diagnostic(fault))
    }
  }
}

extension Inventory {
  /// The site that the inventory's hosts belong to.
  package var site: SiteName { target.map { SiteName($0) } ?? .home }
}

extension ClusterRecord {
  /// Returns the error for an inactive site that is still running k3s.
  package func inactiveSiteRunningError(_ site: SiteName) -> Diagnostic {
    // A failback is refused when the cluster is settled at the primary site.
    let command: FixCommand? = resumeCommand ?? (place == .home ? nil : .failover(to: "\(place)"))
    let manualStop: String =
      "in the AWS console, stop the instances of site \(site); for EKS, copy the data that you need"
      + " from the nodes' disks, and then scale the node group to zero, which deletes those disks"
    return Diagnostic(
      "k3s is running at site \(site), but the active site of cluster \(cluster) is \(place)",
      reason:
        "the servers there have not read the cluster record, so two copies of the cluster may be running",
      remedy: command.map { "stop k3s at the inactive site: \($0)" } ?? "\(manualStop)")
  }

  /// Returns the warnings for an apply at a site.
  ///
  /// - Throws: a `Failure` when the site is not active, or another run is moving the cluster.
  fileprivate func warnings(at here: SiteName, of cluster: String) throws -> [Diagnostic] {
    guard place == here, stage == .serving else {
      let state =
        stage == .moving ? "is being moved from site \(place)" : "is active at site \(place)"
      throw Failure(
        .refused,
        Diagnostic(
          "cluster \(cluster) \(state), so it must not run"
            + " \(here == .home ? "on these hosts" : "at site \(here)")",
          reason: "starting k3s here would run a second copy of the cluster with stale data",
          remedy: resumeCommand.map { "resume the move: \($0)" }
            ?? (place == .home
              ? "to use the primary site, pass the inventory directory to -i"
              : "to manage an ec2 target, pass the inventory's hosts-\(place).yaml to -i; or"
                + " fail back: \(.failback(from: "\(place)"))")))
    }
    guard !isRestorePending else {
      throw Failure(
        .refused,
        Diagnostic(
          "the volumes of cluster \(cluster) have not been restored at site \(place)",
          reason: "an apply could start the paused workloads with empty volumes",
          remedy: "resume the move: \(resumeCommand ?? abortCommand)"))
    }
    guard isHookPending != true else { throw Failure(.refused, unfinishedHookError) }
    guard let destination, destination != here else { return [] }
    guard let run, !run.hasExited else {
      return [
        Diagnostic(
          "the move to site \(destination) did not finish",
          remedy:
            "to resume it, run: \(resumeCommand ?? .resume); to abort it, run: \(abortCommand)",
          severity: .warning)
      ]
    }
    throw Failure(
      .locked,
      Diagnostic(
        "\(run.userAndHost) is moving cluster \(cluster) to site \(destination)",
        reason: "that run started at \(run.started)",
        remedy: "wait for the move to finish; check it with: \(.failoverStatus)"))
  }
}

extension ClusterRecord {
  /// The error for an active site whose hook has failed or was interrupted.
  package var unfinishedHookError: Diagnostic {
    var remedy: Remedy =
      "fix the hook if necessary, and resume the move: \(resumeCommand ?? abortCommand)"
    if isActiveSiteUnused, let site = fallbackSite {
      let cancel: FixCommand =
        site == .home ? .failback(from: "\(place)") : .failover(to: "\(site)")
      remedy = "\(remedy); or cancel it: \(cancel)"
    }
    return Diagnostic(
      "the hook has not succeeded at site \(place)",
      reason: "the scheduler stays disabled, because pods would start with another site's settings",
      remedy: remedy)
  }
}
