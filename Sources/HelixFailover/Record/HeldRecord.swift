import HelixModel
package import HelixPlan
package import HelixRun

/// Where a cluster's record is kept: of two who change the same version of it, one is refused.
package protocol ClusterRecordStore: Sendable {
  /// The record with a mark of its version; nil when there is none.
  func read() async throws -> StoredRecord?
  /// The mark of the stored version, even if its content cannot be decoded; nil when there is none.
  func currentVersion() async throws -> String?
  /// - Returns: the new version's mark; nil when the record is not of the version `over` any more.
  func write(_ record: ClusterRecord, over version: String?) async throws -> String?
}

/// A record as it was read.
package struct StoredRecord: Hashable, Sendable {
  package var record: ClusterRecord
  /// The ETag; nil where there is no record yet.
  package var version: String?

  package init(_ record: ClusterRecord, version: String?) {
    self.record = record
    self.version = version
  }
}

/// The record in the hands of the run that it names, which alone may change where the cluster lives.
///
/// It never expires. Whoever takes it over makes the run before find that out at its next step.
package actor HeldRecord {
  package private(set) var record: ClusterRecord
  private var version: String?
  private let store: any ClusterRecordStore
  /// What S3 is being asked, for all steps that want to begin meanwhile.
  private var question: Task<StoredRecord?, any Error>?

  /// The wait after a takeover: earlier versions begin steps for up to 10 s after reading the record.
  private static let takeoverDelay: Duration = .seconds(20)

  /// Takes the record as the operator has seen it.
  ///
  /// - Throws: a `Diagnostic` when somebody has changed it since.
  package init(
    taking stored: StoredRecord, for run: RunIdentity, _ store: any ClusterRecordStore,
    clock: any RunClock = SystemClock(), _ edit: @Sendable (inout ClusterRecord) -> Void
  ) async throws {
    record = stored.record
    version = stored.version
    self.store = store
    let former = stored.record.run
    let now = Int(clock.wallTime / 1000)
    try await change {
      // Servers ignore a generation below one that they have seen. If the record was lost or rolled back,
      // only the time is known to exceed what unreachable servers have seen.
      $0.number = max($0.number, now)
      $0.run = run
      edit(&$0)
    }
    if let former, !former.isGone { try await clock.sleep(for: Self.takeoverDelay) }
  }

  /// - Throws: a `Diagnostic` when another run has the record by now.
  package func change(_ edit: @Sendable (inout ClusterRecord) -> Void) async throws {
    var next = record
    edit(&next)
    next.number += 1
    // Not every S3-compatible store enforces the condition of a write.
    let isCurrent = try await store.currentVersion() == version
    if isCurrent, let written = try await store.write(next, over: version) {
      version = written
    } else {
      // The answer to a write that came through may have been lost, and the write been repeated.
      let found = try await store.read()
      guard let found, found.record == next else { throw Self.lost(to: found?.record) }
      version = found.version
    }
    record = next
  }

  /// Reads the record again, and lets a step begin only if it is still this run's.
  package func check() async throws {
    let question = question ?? Task { [store] in try await store.read() }
    self.question = question
    defer { self.question = nil }
    let found = try await question.value
    guard found?.record == record else { throw Self.lost(to: found?.record) }
  }

  /// Gives the record back, whatever the run has come to; the next one goes on there.
  package func release() async {
    guard record.run != nil else { return }
    // Who takes over from a run that could not even say this is asked to confirm it.
    try? await change { $0.run = nil }
  }

  private static func lost(to record: ClusterRecord?) -> Diagnostic {
    let who = record?.run.map { "\($0.who) has taken over with \"\($0.command)\"" }
    return Diagnostic(
      "another run decides where the cluster lives now",
      reason: who ?? "the record in S3 has changed since this run read it",
      remedy: "see where it is with: helix-infra failover status")
  }
}
