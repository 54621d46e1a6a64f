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

  /// Returns a table of runs, wrapped to `width`.
  ///
  /// If `width` is nil, each run takes one line.
  static func list(_ runs: [HistoryText], width: Int?) -> String {
    zip(tableLines(runs.map(\.tableCells)), runs).map { row, run in
      guard let width else { return ([row] + run.noteLines).joined(separator: "  ") + "\n" }
      let noteLines = run.noteLines.map {
        wrapped($0, width: width - 4, indent: 2).joined(separator: "\n      ")
      }
      return (wrapped(row, width: width, indent: 4) + noteLines).joined(separator: "\n    ") + "\n"
    }.joined()
  }

  /// The run's table row, followed by the run's inputs and all recorded changes.
  var heading: String {
    let row = tableCells.filter { !$0.isEmpty }.joined(separator: "  ")
    return row + "\n" + indented(inputLines + changeLines(limit: .max))
  }

  /// The heading and all recorded failures.
  var details: String { heading + indented(run.failures.flatMap(lines)) }

  private var overview: RunOverview? { run.start?.overview }

  private var result: String {
    if isRunning == true { return "running" }
    return run.end?.verdict.rawValue ?? (isRunning == nil ? "unfinished" : "aborted")
  }

  private var tableCells: [String] {
    let rest = RunText.unappliedSummary(
      leftOut: run.end?.leftOut ?? [], rolledBackHosts: run.end?.rolledBackHosts ?? [])
    let hosts = [run.start?.hosts.map { nameRanges($0, limit: 4) }, rest].compactMap(\.self)
    let tableCells: [String] = [
      run.started, result,
      run.end == nil ? "" : DurationText(clamping: run.seconds.rounded()).inSeconds,
      run.start?.command ?? "",
      run.start?.user ?? "", hosts.joined(separator: "; "),
    ]
    return tableCells.map(escaped)
  }

  private var noteLines: [String] {
    (inputLines + changeLines(limit: 3) + run.failures.prefix(1).flatMap(lines)).map(escaped)
  }

  private var inputLines: [String] {
    let parts = [overview?.git.map { "commit \($0.text)" } ?? "", overview?.arguments ?? ""]
      .filter { !$0.isEmpty }
    return parts.isEmpty ? [] : ["from: \(parts.joined(separator: ", "))"]
  }

  private func changeLines(limit: Int) -> [String] {
    let label = run.end?.verdict == .done ? "applied" : "planned"
    return (overview?.changeLines(limit: limit) ?? []).map { "\(label): \($0)" }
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
  /// Returns one line for each of the first `limit` changes, followed by the number of omitted changes.
  func changeLines(limit: Int) -> [String] {
    let lines = changes.prefix(limit).map { $0.text + $0.hostsSuffix }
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
