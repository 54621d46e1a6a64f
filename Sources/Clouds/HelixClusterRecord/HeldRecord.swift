import HelixModel
package import HelixPlan
package import HelixRun

/// A store for the cluster record, with compare-and-swap writes.
package protocol ClusterRecordStore: Sendable {
  /// Returns the record with its ETag; nil if there is none.
  func read() async throws -> StoredRecord?
  /// Returns the ETag of the stored object, even if its content cannot be decoded; nil if there is none.
  func currentVersion() async throws -> String?
  /// - Returns: The new ETag; nil if the stored record no longer has the ETag `version`.
  func write(_ record: ClusterRecord, over version: String?) async throws -> String?
}

/// A cluster record and the ETag that it was read with.
package struct StoredRecord: Hashable, Sendable {
  package var record: ClusterRecord
  /// The ETag; nil if there is no record yet.
  package var version: String?

  package init(_ record: ClusterRecord, version: String?) {
    self.record = record
    self.version = version
  }
}

/// The cluster record, locked by one run.
///
/// Only the lock holder may change the active site. The lock never expires. If another run takes over the lock, the
/// previous holder detects this before its next step.
package actor HeldRecord {
  package private(set) var record: ClusterRecord
  /// The time at which the run acquired the record, in seconds since 1970.
  package nonisolated let acquisitionTime: Int
  private var version: String?
  private let store: any ClusterRecordStore
  /// The read in flight, shared by all steps that start while it is pending.
  private var pendingRead: Task<StoredRecord?, any Error>?

  /// Locks the version of the record that the operator has reviewed.
  ///
  /// - Throws: a `Diagnostic` when the record has changed since it was read.
  package init(
    taking stored: StoredRecord, for run: RunIdentity, _ store: any ClusterRecordStore,
    clock: any RunClock = SystemClock(), _ edit: @Sendable (inout ClusterRecord) -> Void
  ) async throws {
    record = stored.record
    version = stored.version
    self.store = store
    let now = Int(clock.wallTime / 1000)
    acquisitionTime = now
    try await change {
      // Raise the generation to at least the current Unix time, because servers ignore a record with a lower generation
      // than the last one they saw. If the record was lost or rolled back, only the time is certain to exceed the
      // generations stored on unreachable servers.
      $0.number = max($0.number, now)
      $0.run = run
      edit(&$0)
    }
  }

  /// - Throws: a `Diagnostic` when another run has taken over the record.
  package func change(_ edit: @Sendable (inout ClusterRecord) -> Void) async throws {
    var next = record
    edit(&next)
    next.number += 1
    // Compare the ETag before writing, because some S3-compatible stores ignore write conditions.
    let isCurrent = try await store.currentVersion() == version
    if isCurrent, let written = try await store.write(next, over: version) {
      version = written
    } else {
      // Check whether the write succeeded anyway. If its response was lost, the retry fails the condition.
      let found = try await store.read()
      guard let found, found.record == next else { throw Self.lockLostError(to: found?.record) }
      version = found.version
    }
    record = next
  }

  /// Reads the record again before a step, and throws unless this run still holds it.
  package func check() async throws {
    let read = pendingRead ?? Task { [store] in try await store.read() }
    pendingRead = read
    defer { pendingRead = nil }
    let found = try await read.value
    guard found?.record == record else { throw Self.lockLostError(to: found?.record) }
  }

  /// Releases the record regardless of the run's outcome; the next run resumes from the recorded state.
  package func release() async {
    guard record.run != nil else { return }
    // If this write fails, the record stays locked, and the next run may need approval to take over the lock.
    try? await change { $0.run = nil }
  }

  private static func lockLostError(to record: ClusterRecord?) -> Diagnostic {
    let who = record?.run.map { "\($0.userAndHost) took over the lock with \"\($0.command)\"" }
    return Diagnostic(
      "this run no longer holds the failover lock",
      reason: who ?? "the cluster record in S3 has changed since this run read it",
      remedy: "check the active site: \(.failoverStatus)")
  }
}
