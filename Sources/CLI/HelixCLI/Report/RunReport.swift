import HelixModel
import HelixPlan
import HelixRun

/// The HTML report of a run, with the result, failure details and a timeline.
struct RunReport {
  let timeline: RunTimeline
  /// Whether the run is still in progress.
  ///
  /// If this is false and the record has no end event, the run was killed.
  let isRunning: Bool
  var style = Style.plain

  var page: ReportPage {
    let command = timeline.start?.command ?? "apply"
    return ReportPage(
      title: "Run of \(command)" + (timeline.start?.cluster.map { " on \($0)" } ?? ""),
      body: [
        outcome, summary,
        ReportPage.section("Failures and rollbacks", id: "failures", failures),
        ReportPage.section("Timeline", id: "timeline", TimelineChart(timeline).content),
        ReportPage.section("Planned changes", id: "planned", changes),
      ])
  }

  /// The opening paragraph: the result, the nodes and the main change.
  private var outcome: Markup {
    let (style, sentence) = result
    var details: [String] = []
    if let overview = timeline.start?.overview, let first = overview.changes.first {
      let others = overview.changeCount > 1 ? ", and \(overview.changeCount - 1) more" : ""
      details.append("Change: \(first.text)\(others).")
    }
    if style != "succeeded", !timeline.untouchedHosts.isEmpty {
      details.append("No step ran on \(nameRanges(timeline.untouchedHosts, limit: 4)).")
    }
    return """
      <p id="outcome" class="\(style)"><strong>\(sentence)</strong> \(details.joined(separator: " "))</p>

      """
  }

  private var result: (style: String, sentence: String) {
    func hosts(_ result: String) -> String? {
      let names = timeline.spans.filter { $0.result == result }.map(\.step.subject).uniqued()
      return names.isEmpty ? nil : nameRanges(names, limit: 4)
    }
    guard let end = timeline.end, !isRunning else {
      return isRunning
        ? ("changed", "The run is still in progress.") : ("failed", "The run was aborted.")
    }
    if let failed = hosts("failed") { return ("failed", "A step failed on \(failed).") }
    if let restored = hosts("rolled back") {
      return ("rolled-back", "The change failed on \(restored) and was rolled back.")
    }
    return switch end.verdict {
    case .done: ("succeeded", "All changes were applied.")
    case .partlyDone: ("changed", "Some changes were deferred.")
    case .interrupted: ("interrupted", "The run was interrupted.")
    case .failed: ("failed", "The run failed.")
    }
  }

  private var changes: [Markup] {
    let lines = timeline.start?.overview?.changeLines ?? []
    let items = lines.map { line -> Markup in "<li>\(line)</li>\n" }
    return items.isEmpty ? [] : ["<ul>\n\(html: items)</ul>\n"]
  }

  private var summary: Markup {
    let end = timeline.end
    let ran = timeline.spans.groups(by: \.result)
      .map { "\($0.elements.count) \($0.key)" }
    let notRun = [
      (timeline.skippedSteps.count, "skipped"), (end?.steps["not-begun"] ?? 0, "not started"),
    ]
    .filter { $0.0 > 0 }.map { "\($0) \($1)" }
    let facts: [(name: String, value: String?)] = [
      ("Result", isRunning ? "running" : end?.verdict.rawValue ?? "aborted"),
      (
        "Not applied",
        RunText.unappliedSummary(
          leftOut: end?.leftOut ?? [], rolledBackHosts: end?.rolledBackHosts ?? [])
      ),
      ("Duration", DurationText(clamping: timeline.seconds.rounded()).compact),
      ("Steps", (ran + notRun).isEmpty ? "none" : (ran + notRun).joined(separator: ", ")),
      ("Started", timeline.startTime.map { $0.prefix(19).replacing("T", with: " ") + " UTC" }),
      ("User", timeline.start?.user),
      ("Commit", timeline.start?.overview?.git?.text),
    ]
    let entries = facts.compactMap { name, value in
      value.map { value -> Markup in "<div><dt>\(name)</dt><dd>\(value)</dd></div>" }
    }
    return "<dl id=\"summary\">\(html: entries)</dl>\n"
  }

  private var failures: [Markup] {
    timeline.spans.compactMap { span in
      guard case .failed(let why) = span.outcome else { return nil }
      let notes = span.notes.map {
        "\(DurationText(clamping: $0.time).compact)  \(printable($0.text))"
      }
      let log: Markup =
        notes.isEmpty
        ? ""
        : "<details><summary>Messages of the step</summary>\(html: .block(notes.joined(separator: "\n")))</details>"
      return """
        <h3>\(span.step.subject): \(span.action) \
        <span class="\(span.resultClass)">\(span.result) at \(DurationText(clamping: span.end).compact)</span></h3>
        \(html: explanation(why))\(html: why.evidence.map(evidenceMarkup) ?? "")\(html: log)

        """
    }
  }

  private func explanation(_ why: Diagnostic) -> [Markup] {
    let parts: [(label: String, text: String?)] = [
      ("Error", why.summary), ("Why", why.reason), ("Output", why.evidence?.likelyCause),
      ("Fix", why.remedy.map(style.text)),
    ]
    return parts.compactMap { label, text in
      text.map { text -> Markup in "<p><b>\(label):</b> \(text)</p>\n" }
    }
  }

  private func evidenceMarkup(_ evidence: Diagnostic.Evidence) -> Markup {
    let cause = evidence.likelyCause
    let lines = evidence.lastLines.map { line -> Markup in
      line == cause ? "<span class=\"cause\">\(line)</span>" : "<span>\(line)</span>"
    }
    let status = evidence.status.map { " (exit \($0))" } ?? ""
    return "<pre><span class=\"faint\">ran: \(evidence.command)\(status)</span>\(html: lines)</pre>"
  }
}

extension RunTimeline.Span {
  /// The step's title without the node's name.
  var action: String { omittingNodeName(step.subject, in: title) }

  var result: String {
    guard let outcome else { return "unfinished" }
    return outcome.isRolledBack ? "rolled back" : outcome.name
  }

  var resultClass: String { result.replacing(" ", with: "-") }
}
