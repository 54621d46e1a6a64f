import HelixModel
import HelixPlan
import HelixRun

/// Renders the summary of a run.
///
/// The summary may come from a server, so all of its text is treated as untrusted.
struct HistoryText {
  let run: RunExcerpt
  /// Whether the run is still active, or nil if unknown because the summary came from the servers.
  var isRunning: Bool?

  /// The width of a table that is not printed to a terminal.
  private static let defaultWidth = 160

  /// Returns a table with one row per run, in which the description is cut to fit `width`.
  static func list(_ runs: [HistoryText], width: Int?) -> String {
    let width = width ?? defaultWidth
    let starts = tableLines(runs.map { $0.resultCells + ["|"] }).map { String($0.dropLast()) }
    let others = (starts.first?.columns ?? 0) + 2 + (runs.map(\.user.columns).max() ?? 0)
    let longest = runs.map { $0.description(within: .max).columns }.max() ?? 0
    // The description matters more than the user, which a narrow terminal cuts.
    let room = min(longest, max(width - others, 30))
    return zip(starts, runs).map { start, run in
      let row = start + run.description(within: room).fitted(to: room) + "  " + run.user
      return row.fitted(to: width).trimmingWhitespace + "\n"
    }.joined()
  }

  /// The run's result and hosts, followed by its inputs and all recorded changes.
  var heading: String {
    let unapplied = RunText.unappliedSummary(
      leftOut: run.end?.leftOut ?? [], rolledBackHosts: run.end?.rolledBackHosts ?? [])
    let hosts = [run.start?.hosts.map { nameRanges($0, limit: 4) }, unapplied].compactMap(\.self)
    let cells = [run.start?.command ?? "", user, hosts.joined(separator: "; ")].map(escaped)
    let row = (resultCells + cells).filter { !$0.isEmpty }.joined(separator: "  ")
    return row + "\n" + indented(inputLines + changeLines)
  }

  /// The heading and all recorded failures.
  var details: String { heading + indented(run.failures.flatMap(lines)) }

  private var overview: RunOverview? { run.start?.overview }

  private var result: String {
    if isRunning == true { return "running" }
    return run.end?.verdict.rawValue ?? (isRunning == nil ? "unfinished" : "aborted")
  }

  /// The start time, the result and the duration; scripts may read the first two.
  private var resultCells: [String] {
    let duration = run.end == nil ? "" : DurationText(clamping: run.seconds.rounded()).inSeconds
    return [escaped(run.started), result, duration]
  }

  private var user: String { escaped(run.start?.user ?? "") }

  /// Returns the command and its arguments, cut to leave half of `width` for the first error or else change.
  private func description(within width: Int) -> String {
    let others = (overview?.changeCount ?? 0) > 1 ? " and more" : ""
    let change = overview?.changes.first.map { $0.text + others }
    let command = escaped(
      "\(run.start?.command ?? "") \(overview?.arguments ?? "")".trimmingWhitespace)
    guard let result = (run.failures.first?.summary ?? change).map(escaped) else { return command }
    let room = max(width / 2, width - result.columns - 2)
    return "\(command.fitted(to: min(command.columns, room))): \(result)"
  }

  private var inputLines: [String] {
    let parts = [overview?.git.map { "commit \($0.text)" } ?? "", overview?.arguments ?? ""]
      .filter { !$0.isEmpty }
    return parts.isEmpty ? [] : ["from: \(parts.joined(separator: ", "))"]
  }

  private var changeLines: [String] {
    let label = run.end?.verdict == .done ? "applied" : "planned"
    return (overview?.changeLines ?? []).map { "\(label): \($0)" }
  }

  private func lines(of failure: RunExcerpt.Failure) -> [String] {
    [
      "error on \(failure.host): \(failure.summary)", failure.output.map { "output: \($0)" },
      failure.reason.map { "why: \($0)" },
    ].compactMap(\.self)
  }

  private func indented(_ lines: [String]) -> String {
    lines.map { "    \(escaped($0))\n" }.joined()
  }

  /// Escapes control characters, including bidirectional controls, which could reorder the displayed text.
  private func escaped(_ text: String) -> String {
    printable(text).unicodeScalars.map {
      $0.properties.isBidiControl ? "\\u{\(String($0.value, radix: 16))}" : String($0)
    }.joined()
  }
}

extension RunOverview {
  /// One line for each recorded change, followed by the number of omitted changes.
  var changeLines: [String] {
    let lines = changes.map { $0.text + $0.hostsSuffix }
    guard changeCount > lines.count else { return lines }
    return lines + [counted(changeCount - lines.count, "more change")]
  }
}

extension RunOverview.Item {
  /// A description such as `update k3s-config (added max-pods=200)`.
  var text: String { "\(action.rawValue) \(resource)" + (detail.isEmpty ? "" : " (\(detail))") }

  fileprivate var hostsSuffix: String {
    guard hosts != [ResourceAddress.clusterPrefix] else { return "" }
    return " on " + (hostCount > hosts.count ? counted(hostCount, "host") : nameRanges(hosts))
  }
}

extension RunOverview.Revision {
  var text: String { "\(commit.prefix(10))" + (isDirty ? " with uncommitted changes" : "") }
}
