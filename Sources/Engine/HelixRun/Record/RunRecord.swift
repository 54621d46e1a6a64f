import Dispatch
import FoundationEssentials
import Glibc
package import HelixModel
import HelixSystem

/// The log of one run: one JSON line per event, flushed to disk before the run continues.
package actor RunRecord: EventSink {
  /// The format version; increment it for changes that older readers would misinterpret.
  package static let currentVersion = 1

  /// One line of the record.
  package struct Line: Hashable, Sendable {
    package let version: Int
    /// The time of the event in the format of `UTCTimestamp.text(milliseconds:)`.
    package let time: String
    package let event: Event
    /// The version of the program that wrote the record, on `run-started` lines.
    package var buildVersion: String?
    package var buildCommit: String?
  }

  package nonisolated let path: String
  /// An ID that is unique across the runs of all operators.
  package nonisolated let id: String = randomNonce()
  package private(set) var excerpt: RunExcerpt
  /// The first write error; write errors do not stop the run.
  package private(set) var failure: Diagnostic?
  /// The paths of the inventories whose servers store a summary of this run.
  package private(set) var sharedInventories: Set<String> = []

  private let hasPhases: Bool
  private var lastPhase: Event.RunEnded?
  private nonisolated let queue = WriterQueue()
  private let descriptor: Int32
  private let clock: any RunClock
  private let encoder: JSONEncoder

  package nonisolated var unownedExecutor: UnownedSerialExecutor {
    queue.asUnownedSerialExecutor()
  }

  /// Creates a record in the `runs` subdirectory.
  ///
  /// If `hasPhases` is true, the record has no result until `endPhases` is called.
  ///
  /// - Throws: A `Diagnostic` if the file cannot be created; a run must not start without a record.
  package init(
    in folder: String = StateDirectory.path, hasPhases: Bool = false,
    clock: any RunClock = SystemClock()
  ) throws(Diagnostic) {
    let runs = "\(folder)/runs"
    try StateDirectory.createPrivateDirectory(runs)
    try StateDirectory.prepare(folder)
    let started = UTCTimestamp.compactText(milliseconds: clock.wallTime)
    let path = "\(runs)/\(started)-\(getpid()).jsonl"
    let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_APPEND | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else {
      throw SystemError.current.diagnostic("cannot create the run record \(path)")
    }
    // Lock the file to mark the run as active. `RunLock` cannot show this, because a failover releases it between
    // phases.
    _ = flock(descriptor, LOCK_EX)
    LocalFile.flushParentDirectory(of: path)
    self.path = path
    self.hasPhases = hasPhases
    excerpt = RunExcerpt(started: started)
    self.descriptor = descriptor
    self.clock = clock
    encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
  }

  deinit {
    // Unlock explicitly, because a child process shares the lock until it calls exec.
    _ = flock(descriptor, LOCK_UN)
    close(descriptor)
  }

  package func report(_ event: Event) {
    guard event.isRecorded else { return }
    guard hasPhases, case .runEnded(var phase) = event else { return append(event) }
    lastPhase = phase
    phase.isPhase = true
    append(.runEnded(phase))
  }

  /// Records that an interim run summary was stored on an inventory's servers.
  ///
  /// The final summary must replace it when the run ends.
  package func markShared(with inventory: String) { sharedInventories.insert(inventory) }

  private func append(_ event: Event) {
    excerpt.apply(event)
    var line = Line(
      version: Self.currentVersion, time: UTCTimestamp.text(milliseconds: clock.wallTime),
      event: event)
    if case .runStarted = event {
      line.buildVersion = Build.version
      line.buildCommit = Build.commit
    }
    do {
      let bytes = try encoder.encode(line) + [UInt8(ascii: "\n")]
      let end: off_t = lseek(descriptor, 0, SEEK_END)
      do {
        try LocalFile.write(bytes, to: descriptor)
      } catch {
        // Remove the partial line, because the disk may have space again for the next event.
        _ = ftruncate(descriptor, end)
        throw error
      }
      guard fsync(descriptor) == 0 else { throw SystemError.current }
    } catch let error as SystemError {
      failure = failure ?? error.diagnostic("cannot write the run record \(path)")
    } catch {
      failure = failure ?? Diagnostic("cannot write the run record \(path)", reason: "\(error)")
    }
  }

  /// Records the final result of a command that has phases.
  ///
  /// The command can fail even if its last phase, such as a cleanup, succeeded. If no phase ran, the record is deleted.
  package func endPhases(_ verdict: RunSummary.Verdict) {
    if excerpt.start == nil { _ = unlink(path) }
    guard var end = lastPhase else { return }
    // If the command failed and a step failed too, keep the last phase's verdict, which is more specific.
    if verdict != .failed || end.steps["failed"] == nil { end.verdict = verdict }
    // Set the duration to zero, because readers sum the durations of all end events.
    end.seconds = 0
    append(.runEnded(end))
  }
}

extension RunRecord.Line: Codable {
  private enum Key: String, CodingKey { case version, time, buildVersion, buildCommit }

  package func encode(to encoder: any Encoder) throws {
    var container = encoder.container(keyedBy: Key.self)
    try container.encode(version, forKey: .version)
    try container.encode(time, forKey: .time)
    try container.encodeIfPresent(buildVersion, forKey: .buildVersion)
    try container.encodeIfPresent(buildCommit, forKey: .buildCommit)
    try event.encode(to: encoder)
  }

  package init(from decoder: any Decoder) throws {
    let container = try decoder.container(keyedBy: Key.self)
    version = try container.decode(Int.self, forKey: .version)
    time = try container.decode(String.self, forKey: .time)
    buildVersion = try container.decodeIfPresent(String.self, forKey: .buildVersion)
    buildCommit = try container.decodeIfPresent(String.self, forKey: .buildCommit)
    event = try Event(from: decoder)
  }
}

/// An executor on a dedicated queue, so that flushing to disk does not block the cooperative thread pool.
final class WriterQueue: SerialExecutor, Sendable {
  private let queue = DispatchQueue(label: "helix.run-record")

  func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    let executor = asUnownedSerialExecutor()
    queue.async { job.runSynchronously(on: executor) }
  }

  func checkIsolated() { dispatchPrecondition(condition: .onQueue(queue)) }
}
