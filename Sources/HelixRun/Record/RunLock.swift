import FoundationEssentials
import Glibc
package import HelixModel
import HelixSystem

/// Keeps two runs in one folder from applying to the same cluster at the same time.
///
/// The kernel gives the lock back when its holder dies, however it dies.
package enum RunLock {
  /// Who holds a lock, as written inside it for the next who asks.
  package struct Holder: Hashable, Sendable, Codable {
    package var pid: Int
    package var host: String
    /// UTC, as `UTCTime.text` writes it.
    package var started: String
  }

  /// Another run holds the lock.
  package struct Taken: Error {
    /// Nil when the holder had not yet written who it is.
    package let holder: Holder?
    package let diagnostic: Diagnostic
  }

  private static let file = "lock"

  /// Does work while holding a folder's lock for a cluster, or for what belongs to none.
  ///
  /// - Throws: `Taken`, a `Diagnostic` when the lock cannot be made, or what the work throws.
  package static func held<Value>(
    for cluster: String? = nil, in folder: String = StateFolder.path,
    clock: any RunClock = SystemClock(),
    _ work: () async throws -> Value
  ) async throws -> Value {
    try StateFolder.prepare(folder)
    let path = "\(folder)/\(file)" + (cluster.map { "-\($0)" } ?? "")
    do {
      let value = try await FileLock.holding(path) { file in
        let me = Holder(
          pid: Int(getpid()), host: hostName(),
          started: UTCTime(milliseconds: clock.wallTime).text)
        ftruncate(file, 0)
        try? LocalFile.write((try? JSONEncoder().encode(me)) ?? Data(), to: file)
        return try await work()
      }
      guard let value else { throw taken(path) }
      return value
    } catch let error as SystemError {
      throw error.diagnostic("cannot acquire the lock \(path)")
    }
  }

  private static func writtenHolder(_ path: String) -> Holder? {
    (try? contents(of: path)).flatMap { try? JSONDecoder().decode(Holder.self, from: Data($0)) }
  }

  private static func taken(_ path: String) -> Taken {
    let holder = writtenHolder(path)
    let who = holder.map { "process \($0.pid) on \($0.host), since \($0.started)" }
    return Taken(
      holder: holder,
      diagnostic: Diagnostic(
        "another run holds the lock \(path)",
        reason: "the lock holder is \(who ?? "a process that has just started")",
        remedy: "wait for that run to finish; the lock is released when its process exits"))
  }
}
