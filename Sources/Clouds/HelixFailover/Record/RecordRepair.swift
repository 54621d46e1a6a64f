import HelixApp
package import HelixClusterRecord
package import HelixModel

/// A repair of a faulty cluster record, requested with `--place`.
package struct RecordRepair {
  package let problem: Diagnostic
  /// The new record, paired with the ETag of the faulty record.
  package let replacement: StoredRecord
  /// The other sites where k3s is running.
  package let sitesToStop: [SiteName]
  /// The reason why the repair needs interactive approval.
  let confirmationReason: Diagnostic?

  /// The operator's arguments, and the snapshots in the bucket.
  struct Request {
    var cluster: String
    /// The value of `--place`.
    var site: SiteName
    /// The target named on the command line.
    var target: SiteName
    /// The newest snapshot of each site.
    var snapshots: [ClusterRecord.Snapshot] = []
    /// The newest snapshot selected by an earlier failover or failback.
    var preservedSnapshot: ClusterRecord.Snapshot?
  }

  /// Returns nil if the record needs no repair.
  ///
  /// - Throws: a `Failure` when `--place` contradicts a valid record, or names a site without the data.
  init?(_ request: Request, _ survey: SiteSurvey) throws {
    let site = request.site
    switch survey.record {
    case .failure(let problem): self.problem = problem
    case .success(let record) where record.place == site: return nil
    case .success where survey.version == nil:
      problem = Diagnostic("the cluster record of \(request.cluster) does not exist")
    case .success(let record): throw Failure(.refused, Self.repairNotNeededError(record))
    }
    let state = try survey.state(of: site)
    var record = survey.evidence.repairedRecord(
      of: request.cluster, site: site, state: state, target: request.target)
    record.snapshot = request.preservedSnapshot
    replacement = StoredRecord(record, version: survey.version)
    sitesToStop = survey.unexpectedlyRunningSites(by: record)
    let running = sitesToStop.joined(separator: " and ")
    if state == .gone, let reason = Self.emptySiteRejectionReason(request, running: running) {
      throw Failure(
        .refused,
        Diagnostic(
          "site \(site) has no data for cluster \(request.cluster)", reason: reason,
          remedy: "set --place to the site that was last active, not to the destination"))
    }
    confirmationReason =
      state == .running || sitesToStop.isEmpty
      ? nil
      : Diagnostic(
        "cluster \(request.cluster) is running at site \(running), not at \(site)",
        reason:
          "with --place \(site), the cluster continues from the data at site \(site), which may be older",
        remedy: "set --place to the site that has the current data, not to the destination; if"
          + " that site is \(site), approve the repair in a terminal", severity: .warning)
  }

  /// Returns the reason why a site without data cannot be the active site; nil if it can.
  ///
  /// A target without machines is accepted only if it saved the newest snapshot.
  private static func emptySiteRejectionReason(_ request: Request, running: String) -> String? {
    guard running.isEmpty else {
      return "the repair would stop the cluster that is running at site \(running)"
    }
    let newest = request.snapshots.max { $0.saved < $1.saved }
    guard request.site != .home, newest?.from != request.site.rawValue else { return nil }
    return newest.map { "the newest snapshot was saved at site \($0.from)" }
      ?? "the site has never saved a snapshot"
  }

  private static func repairNotNeededError(_ record: ClusterRecord) -> Diagnostic {
    Diagnostic(
      "the cluster record of \(record.cluster) is valid, and its active site is \(record.place)",
      reason: "--place only repairs a record that is missing, outdated or corrupt",
      remedy: "omit --place; if an earlier repair named the wrong site, see how to repair the"
        + " record in docs/guides/failover.md")
  }
}
