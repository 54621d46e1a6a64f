import HelixCluster
package import HelixModel

/// Selects entries of the k3s journal on a host.
package struct JournalQuery: Hashable, Sendable {
  /// The number of entries that a query without limits selects.
  package static let defaultLines = 100
  /// The number of entries in which a query without limits looks for the last failure of k3s.
  ///
  /// In a crash loop, the current start may already have logged more than `defaultLines`.
  package static let failureSearch = 2000
  /// The exit status of the script if journalctl does not accept `since`.
  package static let invalidSinceStatus = 64

  /// The number of entries from the end, or nil for all.
  package private(set) var lines: Int?
  private var since: String?
  private var search = 0
  /// The last entry of the previous page.
  private(set) var cursor: String?

  /// Selects the last `lines` entries after `since`, which is a duration such as `10m` or a time for journalctl.
  package init(lines: Int? = nil, since: String? = nil) {
    self.lines = lines
    self.since = since.map(Self.journalctlTime)
    if lines == nil, since == nil { (self.lines, search) = (Self.defaultLines, Self.failureSearch) }
  }

  /// The read-only script that prints a `JournalPage`; it needs root.
  package var script: String {
    renderScript(
      PackageResources.journal_page_sh,
      [
        "cursor": cursor ?? "", "since": since ?? "", "lines": lines.map { "\($0)" } ?? "",
        "search": search,
      ], using: [.k3sUnits])
  }

  /// The command that runs `script` through stdin, because sudo would log it as an argument on every poll.
  package var command: Command {
    Command("sh -s", input: .text(script), effect: .query, timeout: .seconds(120))
  }

  /// Returns the query for all entries after a page that this query returned.
  package func continued(after page: JournalPage) -> JournalQuery {
    var next = self
    (next.lines, next.search) = (nil, 0)
    if let last = page.entries.last {
      (next.cursor, next.since) = (last.cursor, nil)
    } else if lines == 0 {
      next.since = page.hostTime.map { "@\($0)" } ?? "now"
    }
    return next
  }

  /// Converts a duration, and a timestamp as `logs` prints it, to forms that every version of journalctl accepts.
  private static func journalctlTime(_ text: String) -> String {
    let durations = DurationSyntax(
      units: ["s": 1, "m": 60, "h": 3600, "d": 86_400], numbersBelow: 1_000_000)
    if let seconds = durations.seconds(text) { return "-\(seconds)s" }
    guard let match = text.wholeMatch(of: /([0-9-]{10})T([0-9:.]+)Z?/) else { return text }
    return "\(match.1) \(match.2)"
  }
}
