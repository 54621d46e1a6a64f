import HelixModel
import HelixPlan

/// The scripts that take, renew, release and remove the lock on a server.
enum LockScripts {
  private static let library = ScriptLibrary(.lockChange(lockState: LockQuery.library()))

  /// Returns a script that acquires a server's lock if it is free, expired, or held by a run in `overriding`.
  static func acquire(number: Int, run: RunIdentity, overriding: [String]) -> String {
    renderScript(
      .lockTake(
        runId: run.id, runNumber: number, holder: holderFileContents(number, run),
        overridden: overriding.joined(separator: " "), lockChange: library))
  }

  /// Returns a script that renews a server's lock and fences off older runs.
  static func renew(number: Int, run: RunIdentity) -> String {
    renderScript(
      .lockRenew(
        runId: run.id, runNumber: number, runOwner: run.userAndHost,
        holder: holderFileContents(number, run), lockChange: library))
  }

  /// Returns a script that releases a server's lock.
  ///
  /// If `wasHeld` is true, the run may have made changes, so the server keeps the run's fencing token.
  static func release(number: Int, run: RunIdentity, wasHeld: Bool) -> String {
    renderScript(
      .lockRelease(
        runId: run.id, runNumber: number, wasHeld: wasHeld, runOwner: run.userAndHost,
        lockChange: library))
  }

  /// Returns a script that removes the lock held by `holder` and fences off all runs below `number`.
  ///
  /// `holder` is empty if the lock is expected to be free.
  static func remove(holder: String, number: Int, by run: RunIdentity) -> String {
    renderScript(
      .lockRemove(
        expectedRun: holder, runNumber: number, runOwner: run.userAndHost, lockChange: library))
  }

  /// Returns the contents of the holder file, except for the lines that depend on the server's clock.
  private static func holderFileContents(_ number: Int, _ run: RunIdentity) -> String {
    [
      "run \(run.id)", "number \(number)", "user \(run.user)", "host \(run.host)",
      "pid \(run.pid)", "command \(run.command)", "started \(run.started)",
      "process \(run.process)", "ttl \(LockService.timeToLive)",
    ].joined(separator: "\n")
  }
}

/// Converts text to lower-case letters, digits and dashes, for the names of files and units.
///
/// Hosts store these names, and a running step is found by its slug, so the result must never change.
func slug(_ text: String) -> String {
  var slug = ""
  for letter in text.unicodeScalars {
    switch letter {
    case "a"..."z", "0"..."9": slug.unicodeScalars.append(letter)
    case "A"..."Z": slug += letter.properties.lowercaseMapping
    default: if slug.last != "-" { slug += "-" }
    }
  }
  return String(slug.prefix(60).drop { $0 == "-" }.dropLast { $0 == "-" })
}
