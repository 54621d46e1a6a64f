import HelixApp
import HelixRun

/// Provides one run record for all phases of a failover command, including the repair of the cluster record.
final class CommandRecorder {
  private let folder: String
  private var record: RunRecord?

  init(in folder: String = StateDirectory.path) { self.folder = folder }

  /// Returns the run record, creating it on first use.
  ///
  /// A command that is never approved therefore leaves no file.
  func openRecord() throws -> RunRecord {
    let opened = try record ?? RunRecord(in: folder, hasPhases: true)
    record = opened
    return opened
  }

  /// Runs the whole command, and then stores its result in the run record and on the servers.
  func run(_ settings: RunSettings, _ command: (CommandRecorder) async throws -> Void) async throws
  {
    do {
      try await command(self)
      await storeRunRecord(.done, settings)
    } catch {
      let isInterrupted = Failure(classifying: error)?.status == .interrupted
      await storeRunRecord(isInterrupted ? .interrupted : .failed, settings)
      throw error
    }
  }

  private func storeRunRecord(_ verdict: RunSummary.Verdict, _ settings: RunSettings) async {
    guard let record else { return }
    await record.endPhases(verdict)
    for path in await record.sharedInventories.sorted() {
      // Ignore errors, because a target's hosts file is deleted when its machines are terminated.
      try? await Site(path, settings).storeSummary(of: record)
    }
  }
}
