import FoundationEssentials
import HelixAWS
import HelixModel
import HelixPlan

extension FailoverSites {
  /// Snapshots the disks that `list` returns, and verifies the snapshots.
  ///
  /// - Returns: false if AWS denies a request.
  func takeDiskSnapshots(
    at target: FailoverTarget, of list: () async throws -> [Disk]
  ) async throws -> Bool {
    do {
      let disks = try await list()
      guard !disks.isEmpty else { return true }
      let batch = DiskSnapshotBatch(id: UUID().uuidString, disks: disks, template: target.template)
      // A denied dry run makes this function return false, whereas a denied request in the phase would fail the run.
      for disk in disks { _ = try await home.read(batch.dryRunFact(of: disk), of: target) }
      try await runner.apply(batch.phase, at: home)
      let listed = try await home.read(DiskSnapshot.fact(target.template), of: target)
      if let failure = batch.failure(among: listed) { throw failure }
      return true
    } catch let problem as Diagnostic where problem.kind is AWSCommand.Denial {
      return false
    }
  }
}
