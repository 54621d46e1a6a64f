import FoundationEssentials
import Glibc
package import HelixModel
import HelixSystem

/// A local lock that prevents concurrent runs against the same cluster from one directory.
///
/// The kernel releases the lock when its holder exits, even after a crash.
package enum RunLock {
  /// The lock holder, stored in the lock file so that other runs can report it.
  package struct Holder: Hashable, Sendable, Codable {
    package var pid: Int
    package var host: String
    /// The start time in the format of `UTCTimestamp.text(milliseconds:)`.
    package var started: String
  }

  /// Another run holds the lock.
  package struct HeldError: Error {
    /// The lock holder; nil if the holder has not written its identity yet.
    package let holder: Holder?
    package let diagnostic: Diagnostic
  }

  private static let lockFileName = "lock"

  /// Runs `work` while holding the directory's lock for `cluster`.
  ///
  /// All runs without a cluster share one lock.
  ///
  /// - Throws: `HeldError`, a `Diagnostic` if the lock file cannot be created, or the error from `work`.
  package static func withLock<Value>(
    for cluster: String? = nil, in folder: String = StateDirectory.path,
    clock: any RunClock = SystemClock(),
    _ work: () async throws -> Value
  ) async throws -> Value {
    try StateDirectory.prepare(folder)
    let path = "\(folder)/\(lockFileName)" + (cluster.map { "-\($0)" } ?? "")
    do {
      let value = try await FileLock.withLock(path) { file in
        let holder = Holder(
          pid: Int(getpid()), host: hostName(),
          started: UTCTimestamp.text(milliseconds: clock.wallTime))
        ftruncate(file, 0)
        try? LocalFile.write((try? JSONEncoder().encode(holder)) ?? Data(), to: file)
        return try await work()
      }
      guard let value else { throw lockHeldError(path) }
      return value
    } catch let error as SystemError {
      throw error.diagnostic("cannot acquire the lock \(path)")
    }
  }

  private static func readHolder(_ path: String) -> Holder? {
    (try? contents(of: path)).flatMap { try? JSONDecoder().decode(Holder.self, from: Data($0)) }
  }

  private static func lockHeldError(_ path: String) -> HeldError {
    let holder = readHolder(path)
    let who = holder.map { "process \($0.pid) on \($0.host), since \($0.started)" }
    return HeldError(
      holder: holder,
      diagnostic: Diagnostic(
        "another run holds the lock \(path)",
        reason: "the lock holder is \(who ?? "a process that has just started")",
        remedy: "wait for that run to finish; the lock is released when its process exits"))
  }
}
