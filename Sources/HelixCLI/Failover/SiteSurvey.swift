import HelixKinds
import HelixModel
import HelixRun

/// The state of every site and of the cluster record, read before a failover command decides anything.
struct SiteSurvey {
  let home: StatusReport
  let evidence: RecordEvidence
  /// The record, if it can be trusted.
  let record: Result<ClusterRecord, RecordFault>
  /// The ETag of the stored record; nil if there is none.
  let version: String?
  /// An outage in one target's region must not prevent a failover to another, so errors are thrown on use.
  private var machines: [String: Result<TargetMachines, Diagnostic>] = [:]
  /// Of the targets whose servers run and have known host keys.
  private var reports: [String: StatusReport] = [:]

  /// Reads the record last, so that a concurrent run cannot make it look outdated.
  init(_ site: Site, _ file: ClusterRecordFile) async throws {
    let (home, seenAtHome) = try await site.survey()
    self.home = home
    var generations = [seenAtHome]
    var inUse: [String] = []
    for target in file.targets {
      let found: TargetMachines
      do {
        found = try await site.machines(of: target)
      } catch let why as Diagnostic {
        machines[target] = .failure(why)
        continue
      }
      machines[target] = .success(found)
      if found.exist { inUse.append(target) }
      let servers = found.all.filter { $0.role == .server }
      guard !servers.isEmpty, servers.allSatisfy({ $0.hostKey != nil }) else { continue }
      let (report, seen) = try await site.site(of: target, with: servers).survey()
      reports[target] = report
      generations.append(seen)
    }
    generations.append(try await file.highestGeneration())
    evidence = RecordEvidence(generations: generations, targetsWithMachines: inUse)
    switch try await file.fetch() {
    case .record(let stored):
      (record, version) = (evidence.verify(stored.record, initial: nil), stored.version)
    case .missing:
      let initial = ClusterRecord(
        cluster: file.cluster, try machines.mapValues { try $0.get() }, homeServes: home.mayServe,
        folder: file.bucket.folder)
      (record, version) = (evidence.verify(nil, initial: initial), nil)
    case .undecodable(let reason, let stored):
      (record, version) = (.failure(.undecodable(reason: reason)), stored)
    case .newerFormat(let format): throw file.newer(format)
    }
  }

  func machines(of target: String) throws(Diagnostic) -> TargetMachines {
    guard let found = machines[target] else {
      throw Diagnostic(
        "aws.yaml has no ec2 target \"\(target)\"",
        remedy: "name home, or a target: \(machines.keys.sorted().joined(separator: ", "))")
    }
    return try found.get()
  }

  /// Returns the status of a site's servers; nil for a target where none runs.
  func report(of site: String) -> StatusReport? {
    site == ClusterRecord.home ? home : reports[site]
  }

  /// - Throws: a `Diagnostic` when the site has servers that could not be examined.
  func state(of site: String) throws(Diagnostic) -> ClusterRecord.PlaceState {
    if let report = report(of: site) { return report.placeState }
    let machines = try machines(of: site)
    for server in machines.all where server.role == .server { _ = try server.requiredHostKey() }
    // Stopped machines have their data.
    return machines.stopped > 0 ? .silent : .gone
  }

  /// The sites where the cluster may be serving.
  var servingSites: [String] {
    ([ClusterRecord.home] + reports.keys.sorted()).filter { report(of: $0)?.mayServe == true }
  }
}
