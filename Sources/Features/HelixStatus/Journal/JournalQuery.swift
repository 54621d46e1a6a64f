import HelixCluster
package import HelixModel

/// Selects entries of the k3s journal on a host.
package struct JournalQuery: Hashable, Sendable {
  /// The number of entries to show if neither `lines` nor `since` is given.
  package static let defaultLines = 100
  /// The number of entries to search for the last k3s failure if neither `lines` nor `since` is given.
  ///
  /// In a crash loop, k3s may already have logged more than `defaultLines` entries since it last failed.
  package static let failureSearchLines = 2000
  /// The exit status of the script if journalctl does not accept `since`.
  package static let invalidSinceStatus = 64

  /// The number of most recent entries to read, or nil to read all entries.
  package private(set) var lines: Int?
  private var since: String?
  /// The number of recent entries to search for the last k3s failure; 0 disables the search.
  private var searchLines = 0
  /// The journal cursor of the last entry on the previous page.
  private(set) var cursor: String?

  /// Selects the last `lines` entries after `since`.
  ///
  /// `since` is a duration such as `10m`, or a time that journalctl accepts.
  package init(lines: Int? = nil, since: String? = nil) {
    self.lines = lines
    self.since = since.map(Self.journalctlTime)
    if lines == nil, since == nil {
      (self.lines, searchLines) = (Self.defaultLines, Self.failureSearchLines)
    }
  }

  /// The read-only script that prints a `JournalPage`; it needs root.
  package var script: String {
    renderScript(
      .journalPage(
        cursor: cursor ?? "", since: since ?? "", lines: lines.map { "\($0)" } ?? "",
        search: searchLines))
  }

  /// The command that runs `script`.
  ///
  /// The script is sent on stdin. As an argument, it would be logged by sudo on every poll.
  package var command: Command {
    Command("sh -s", input: .text(script), effect: .query, timeout: .seconds(120))
  }

  /// Returns the query for all entries that follow `page`.
  package func nextQuery(after page: JournalPage) -> JournalQuery {
    var next = self
    (next.lines, next.searchLines) = (nil, 0)
    if let last = page.entries.last {
      (next.cursor, next.since) = (last.cursor, nil)
    } else if lines == 0 {
      next.since = page.hostTime.map { "@\($0)" } ?? "now"
    }
    return next
  }

  /// Converts a duration or timestamp to a format that every version of journalctl accepts.
  ///
  /// Timestamps are recognized in the format printed by `helix-infra logs`.
  private static func journalctlTime(_ text: String) -> String {
    let durations = DurationSyntax(
      units: ["s": 1, "m": 60, "h": 3600, "d": 86_400], numbersBelow: 1_000_000)
    if let seconds = durations.seconds(text) { return "-\(seconds)s" }
    guard let match = text.wholeMatch(of: /([0-9-]{10})T([0-9:.]+)Z?/) else { return text }
    return "\(match.1) \(match.2)"
  }
}
