import HelixApp
package import HelixModel

/// The replacement of a faulty cluster record that `--place` asks for.
package struct RecordRepair {
  package let problem: Diagnostic
  /// The new record, with the ETag of the one that it replaces.
  package let replacement: StoredRecord
  /// The other sites where k3s is running.
  package let sitesToStop: [String]
  /// The reason why the repair needs interactive approval.
  let confirmationReason: Diagnostic?

  /// The operator's arguments, and the snapshots in the bucket.
  struct Request {
    var cluster: String
    /// The value of `--place`.
    var site: String
    /// The target that the command names.
    var target: String
    /// The newest snapshot of each site.
    var snapshots: [ClusterRecord.Snapshot] = []
    /// The newest snapshot that a move has chosen.
    var kept: ClusterRecord.Snapshot?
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
      problem = Diagnostic("\(request.cluster) has no cluster record")
    case .success(let record): throw Failure(.refused, Self.validRecordRefusal(record))
    }
    let state = try survey.state(of: site)
    var record = survey.evidence.repairedRecord(
      of: request.cluster, site: site, state: state, target: request.target)
    record.snapshot = request.kept
    replacement = StoredRecord(record, version: survey.version)
    sitesToStop = survey.straySites(by: record)
    let running = sitesToStop.joined(separator: " and ")
    if state == .gone, let reason = Self.reasonAgainstEmptySite(request, running: running) {
      throw Failure(
        .refused,
        Diagnostic(
          "\(site) has no data of \(request.cluster)", reason: reason,
          remedy: "give --place the site that had the cluster last, not the destination"))
    }
    confirmationReason =
      state == .running || sitesToStop.isEmpty
      ? nil
      : Diagnostic(
        "\(request.cluster) runs at \(running), and not at \(site)",
        reason: "with --place \(site), it continues from the data at \(site), which may be older",
        remedy: "--place names where the current data is, not the destination; if that is \(site),"
          + " approve the repair in a terminal", severity: .warning)
  }

  /// A target without machines can have been active last only if it saved the newest snapshot.
  private static func reasonAgainstEmptySite(_ request: Request, running: String) -> String? {
    guard running.isEmpty else { return "the cluster runs at \(running), and would be stopped" }
    let newest = request.snapshots.max { $0.saved < $1.saved }
    guard request.site != ClusterRecord.home, newest?.from != request.site else { return nil }
    return newest.map { "the newest snapshot was saved at \($0.from)" }
      ?? "it has saved no snapshot"
  }

  private static func validRecordRefusal(_ record: ClusterRecord) -> Diagnostic {
    Diagnostic(
      "\(record.cluster) lives at \(record.place)",
      reason: "--place only repairs a record that is missing, outdated or undecodable",
      remedy: "leave out --place; if an earlier repair named the wrong site, see \"Repair the"
        + " record\" in docs/failover.md")
  }
}
