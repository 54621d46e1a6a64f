import HelixModel
import HelixPlan
import HelixRun

/// A run as a page: its result, its failures with their evidence, and its timeline.
struct RunReport {
  let timeline: RunTimeline
  /// Whether the run is still in progress; otherwise a record without an end is that of a killed run.
  let isRunning: Bool

  var page: ReportPage {
    let command = timeline.start?.command ?? "apply"
    return ReportPage(
      title: "Run of \(command)" + (timeline.start?.cluster.map { " on \($0)" } ?? ""),
      body: [
        summary,
        ReportPage.section("Timeline", id: "timeline", TimelineChart(timeline).content),
        ReportPage.section("Failures and rollbacks", id: "failures", failures),
      ])
  }

  private var summary: Markup {
    let end = timeline.end
    let ran = timeline.spans.filter { $0.host != nil }.groups(by: \.result)
      .map { "\($0.elements.count) \($0.key)" }
    let notRun = [
      (timeline.skipped.count, "skipped"), (end?.steps["not-begun"] ?? 0, "not started"),
    ]
    .filter { $0.0 > 0 }.map { "\($0) \($1)" }
    let facts: [(name: String, value: String?)] = [
      ("Result", end?.verdict.rawValue ?? (isRunning ? "running" : "aborted")),
      (
        "Not applied",
        RunText.rest(leftOut: end?.leftOut ?? [], rolledBackHosts: end?.rolledBackHosts ?? [])
      ),
      ("Duration", compactDuration(timeline.seconds.rounded())),
      ("Steps", (ran + notRun).isEmpty ? "none" : (ran + notRun).joined(separator: ", ")),
      ("Started", timeline.startTime.map { $0.prefix(19).replacing("T", with: " ") + " UTC" }),
      ("User", timeline.start?.user),
    ]
    let entries = facts.compactMap { name, value in
      value.map { value -> Markup in "<div><dt>\(name)</dt><dd>\(value)</dd></div>" }
    }
    return "<dl id=\"summary\">\(html: entries)</dl>\n"
  }

  private var failures: [Markup] {
    timeline.spans.compactMap { span in
      guard case .failed(let why) = span.outcome else { return nil }
      let notes = span.notes.map { "\(compactDuration($0.time))  \(printable($0.text))" }
      let log: Markup =
        notes.isEmpty
        ? ""
        : "<details><summary>Messages of the step</summary>\(html: .block(notes.joined(separator: "\n")))</details>"
      return """
        <h3>\(span.step.subject): \(span.action) \
        <span class="\(span.resultClass)">\(span.result) at \(compactDuration(span.end))</span></h3>
        \(html: .block(DiagnosticText().render(why)))\(html: log)

        """
    }
  }
}

extension RunTimeline.Span {
  /// The title without the node, for a place that names it.
  var action: String { omitting(step.subject, in: title) }

  var result: String {
    guard let outcome else { return "unfinished" }
    return outcome.isRolledBack ? "rolled back" : outcome.name
  }

  var resultClass: String { result.replacing(" ", with: "-") }
}
