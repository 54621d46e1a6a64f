import HelixModel
import HelixRun

/// The replacement of a faulty cluster record that `--place` asks for.
struct RecordRepair {
  let fault: RecordFault
  /// The new record, with the ETag of the one that it replaces.
  let replacement: StoredRecord
  /// The other sites where the cluster is running.
  let sitesToStop: [String]

  /// Returns nil if the record needs no repair.
  ///
  /// - Parameters:
  ///   - survey: The state of the sites and of the record.
  ///   - site: The value of `--place`.
  ///   - target: The target that the command names.
  ///   - cluster: The cluster's name.
  /// - Throws: a `Failure` when `--place` contradicts a sound record, or would stop the only copy of the data.
  init?(_ survey: SiteSurvey, site: String?, target: String, cluster: String) throws {
    guard let site else { return nil }
    switch survey.record {
    case .failure(let fault): self.fault = fault
    case .success(let record) where record.place == site: return nil
    case .success where survey.version == nil: fault = .missing
    case .success(let record):
      throw Failure(
        .refused,
        Diagnostic(
          "\(cluster) lives at \(record.place)",
          reason: "--place only repairs a record that is missing, outdated or undecodable",
          remedy: "leave out --place"))
    }
    let state = try survey.state(of: site)
    sitesToStop = survey.servingSites.filter { $0 != site }
    guard state != .gone || sitesToStop.isEmpty else {
      throw Failure(
        .refused,
        Diagnostic(
          "\(site) has no data of \(cluster)",
          reason:
            "the cluster runs at \(sitesToStop.joined(separator: " and ")), and would be stopped",
          remedy: "give --place the site that has the current data now, not the destination"))
    }
    replacement = StoredRecord(
      survey.evidence.repairedRecord(of: cluster, site: site, state: state, target: target),
      version: survey.version)
  }
}
