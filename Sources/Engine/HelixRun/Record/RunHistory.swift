import FoundationEssentials
import Glibc
package import HelixModel
import HelixSystem

/// The records of earlier runs.
package enum RunHistory {
  /// A run record, described only by its file name.
  package struct Entry: Hashable, Sendable {
    package let path: String
    /// The start time from the file name, such as `20261121T054532Z`.
    package let started: String
    package let pid: Int

    /// The file name without its extension.
    fileprivate var name: String { "\(started)-\(pid)" }
  }

  /// The parsed contents of a run record.
  package struct Contents: Sendable {
    package let lines: [RunRecord.Line]
    /// Whether the last line is truncated because the run was killed while writing it.
    package let isTruncated: Bool
    /// The warning about lines that are not events, and were skipped.
    package var damage: Diagnostic?

    /// Whether the run has recorded its result.
    package var isComplete: Bool { RunExcerpt(started: "", events: lines.map(\.event)).end != nil }
  }

  /// Returns the records in the `runs` subdirectory, oldest first, ignoring other files.
  package static func list(in folder: String = StateDirectory.path) -> [Entry] {
    let runs = "\(folder)/runs"
    return LocalFile.names(in: runs).sorted().compactMap { name in
      guard name.hasSuffix(".jsonl") else { return nil }
      let halves = name.dropLast(".jsonl".count).split(separator: "-")
      guard halves.count == 2, let pid = Int(halves[1]) else { return nil }
      return Entry(path: "\(runs)/\(name)", started: String(halves[0]), pid: pid)
    }
  }

  /// The alias for the newest record.
  package static let last = "last"

  /// Finds a run record by path, file name, start time or the alias `last`.
  ///
  /// - Throws: A `Diagnostic` unless exactly one record matches.
  package static func find(
    _ text: String, in folder: String = StateDirectory.path
  ) throws(Diagnostic) -> Entry {
    let file = text.split(separator: "/").last.map(String.init) ?? text
    let entries = list(in: folder)
    if text == last {
      guard let entry = entries.last else {
        throw Diagnostic(
          "there are no runs in \(folder)/runs",
          remedy: "run this command in the directory in which you ran apply")
      }
      return entry
    }
    let found = entries.filter { [$0.started, $0.name, "\($0.name).jsonl"].contains(text) }
    if found.count > 1 {
      throw Diagnostic(
        "\(found.count) runs started at \(text)",
        remedy: "specify one of: \(found.map(\.name).joined(separator: ", "))")
    }
    if let entry = found.first { return entry }
    guard access(text, F_OK) == 0 else {
      throw Diagnostic(
        "run record \"\(text)\" does not exist",
        remedy: suggestion(for: file, among: entries.map(\.name))
          ?? "list the runs with: \(.history)")
    }
    return entries.first { $0.path == text } ?? Entry(path: text, started: "", pid: 0)
  }

  /// Returns the records of the runs that are in progress.
  package static func activeRuns(in folder: String = StateDirectory.path) -> [Entry] {
    list(in: folder).filter { entry in
      let descriptor = open(entry.path, O_RDONLY | O_CLOEXEC)
      guard descriptor >= 0 else { return false }
      defer { close(descriptor) }
      return flock(descriptor, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK
    }
  }

  /// Parses a run record.
  ///
  /// - Throws: A `Diagnostic` if the run record does not exist or a complete line is invalid.
  package static func read(_ path: String) throws(Diagnostic) -> Contents {
    try read(path) { _ in true }
  }

  /// Returns the summary of a run, and the warning about a damaged line that it needs.
  ///
  /// Only the lines that may start or end the run, or report a failure, are parsed.
  package static func excerpt(of entry: Entry) throws(Diagnostic) -> (
    run: RunExcerpt, damage: Diagnostic?
  ) {
    let contents: Contents = try read(entry.path) { (row: ArraySlice<UInt8>) -> Bool in
      ["run-", "failed"].contains(where: Array(row).containsText)
    }
    return (
      RunExcerpt(started: entry.started, events: contents.lines.map(\.event)), contents.damage
    )
  }

  /// Parses the wanted lines, the first one, which has the format's version, and the last one, which should have the result.
  private static func read(_ path: String, where isWanted: (ArraySlice<UInt8>) -> Bool)
    throws(Diagnostic) -> Contents
  {
    guard let bytes = try contents(of: path) else {
      throw Diagnostic("run record \"\(path)\" does not exist")
    }
    let rows = bytes.split(separator: UInt8(ascii: "\n"))
    let lacksFinalNewline = bytes.last.map { $0 != UInt8(ascii: "\n") } ?? false
    var contents: (lines: [RunRecord.Line], damage: Diagnostic?, isTruncated: Bool) = (
      [], nil, false
    )
    for (index, row) in rows.enumerated()
    where index == 0 || index == rows.count - 1 || isWanted(row) {
      do {
        contents.lines.append(try decodeLine(Data(row)))
      } catch let newer as NewerVersionError {
        throw newerVersionError(
          newer.version, at: SourceLocation(file: path, line: index + 1, column: 1))
      } catch {
        contents.isTruncated = lacksFinalNewline && index == rows.count - 1
        if !contents.isTruncated {
          contents.damage = contents.damage ?? damageError(path, line: index + 1)
        }
      }
    }
    if let damage = contents.damage, contents.lines.isEmpty { throw damage }
    return Contents(
      lines: contents.lines, isTruncated: contents.isTruncated, damage: contents.damage?.asWarning)
  }

  private static func decodeLine(_ row: Data) throws -> RunRecord.Line {
    struct Version: Decodable { let version: Int }
    let decoder = JSONDecoder()
    let version = try decoder.decode(Version.self, from: row).version
    guard version <= RunRecord.currentVersion else { throw NewerVersionError(version: version) }
    return try decoder.decode(RunRecord.Line.self, from: row)
  }

  private struct NewerVersionError: Error { let version: Int }

  private static func damageError(_ path: String, line: Int) -> Diagnostic {
    Diagnostic(
      "line \(line) of the run record \(path) is damaged",
      reason: "it is not a valid event, for example because the disk was full",
      remedy: "delete the line or the file; no other run needs it")
  }

  private static func newerVersionError(_ version: Int, at location: SourceLocation) -> Diagnostic {
    Diagnostic(
      "run record version \(version) is not supported",
      reason: "this helix-infra supports version \(RunRecord.currentVersion) and older",
      remedy: "use the version of helix-infra that wrote the record, or a newer one", at: location)
  }
}

/// The local state directory; resuming after a crash does not depend on it.
package enum StateDirectory {
  /// The path relative to the working directory.
  package static let path = ".helix-infra"

  /// Creates the state directory, and makes git ignore it.
  static func prepare(_ path: String) throws(Diagnostic) {
    try createPrivateDirectory(path)
    do {
      try LocalFile.ignoreInGit(path)
    } catch {
      throw error.diagnostic("cannot write \(path)/.gitignore")
    }
  }

  /// Creates a directory that only its owner can read, including missing parents.
  static func createPrivateDirectory(_ path: String) throws(Diagnostic) {
    do {
      try LocalFile.createDirectory(path)
    } catch {
      throw error.diagnostic("cannot create the directory \(path)")
    }
  }
}
