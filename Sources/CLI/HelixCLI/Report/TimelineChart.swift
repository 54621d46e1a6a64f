import HelixModel
import HelixPlan
import HelixRun

/// The timeline chart of a run, with one lane for etcd and one lane per node.
///
/// Each lane expands to a table of its data.
struct TimelineChart {
  private typealias Span = RunTimeline.Span

  private static let maxTicks = 8
  /// The minimum width at which a bar shows its title, as a fraction of the timeline's width.
  private static let minLabelledBarWidth = 0.06

  private let timeline: RunTimeline
  private let spans: [Span]
  /// The duration covered by the time axis, in seconds.
  private let axisSeconds: Double

  init(_ timeline: RunTimeline) {
    self.timeline = timeline
    spans = timeline.spans.filter { $0.host != nil }
    axisSeconds = max(timeline.seconds, 0.001)
  }

  var content: [Markup] {
    guard !spans.isEmpty else { return [] }
    // Order the lanes like the hosts in the run record, which uses inventory order.
    let lanes = Dictionary(grouping: spans, by: \.step.subject)
    let names = ((timeline.start?.hosts ?? []) + spans.map(\.step.subject)).uniqued()
    let nodes = names.map { name in lanes[name].map { lane(name, $0) } ?? emptyLane(name) }
    return [legend, ReportPage.filter, axis, quorumLane] + nodes + [criticalPath]
  }

  private var legend: Markup {
    var keys = [("done", "step")]
    if spans.contains(where: \.isCritical) { keys.append(("done critical", "critical path")) }
    keys += spans.filter { $0.outcome != .done }.groups(by: \.result).map {
      ($0.elements[0].resultClass, $0.key)
    }
    if spans.contains(where: { $0.rollbackStart != nil }) {
      keys.append(("attempt", "change before its rollback"))
    }
    if !timeline.voters.isEmpty {
      keys += [
        ("healthy", "healthy etcd member"), ("changing", "member being changed"),
        ("majority", "quorum"),
      ]
    }
    let items = keys.map { style, text -> Markup in "<li><i class=\"\(style)\"></i>\(text)</li>" }
    return "<ul class=\"legend\">\(html: items)</ul>\n"
  }

  private var axis: Markup {
    let steps: [Double] = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600]
    let least = axisSeconds / Double(Self.maxTicks)
    let step = steps.first { $0 >= least } ?? (least / 3600).rounded(.up) * 3600
    let ticks = stride(from: 0, to: axisSeconds * 0.96, by: step).map { time -> Markup in
      "<span style=\"left:\(percent: time / axisSeconds)\">\(DurationText(clamping: time).compact)</span>"
    }
    return
      "<div class=\"axis\" aria-hidden=\"true\"><span class=\"track\">\(html: ticks)</span></div>\n"
  }

  private func positionStyle(from start: Double, to end: Double) -> Markup {
    "left:\(percent: start / axisSeconds);width:\(percent: (end - start) / axisSeconds)"
  }

  private func lane(_ name: String, _ spans: [Span]) -> Markup {
    let rows = rows(of: spans)
    let bars = rows.enumerated().flatMap { row, spans in
      spans.flatMap { self.bars(of: $0, row: row) }
    }
    return lane(name, rows: rows.count, track: bars, details: table(spans) { $0.action })
  }

  /// Distributes a node's steps over rows, so that no bar covers the label of a parallel step.
  private func rows(of spans: [Span]) -> [[Span]] {
    let hasLabel = { (span: Span) in isLabelled(from: span.start, to: span.end) }
    var rows: [[Span]] = []
    for span in spans.filter(hasLabel) + spans.filter({ !hasLabel($0) }) {
      let free = rows.firstIndex { row in
        !row.prefix(while: hasLabel).contains { $0.start < span.end && span.start < $0.end }
      }
      if let free { rows[free].append(span) } else { rows.append([span]) }
    }
    return rows
  }

  private func isLabelled(from start: Double, to end: Double) -> Bool {
    (end - start) / axisSeconds >= Self.minLabelledBarWidth
  }

  private func emptyLane(_ name: String) -> Markup {
    lane(
      name, track: ["<span class=\"faint\">no step ran</span>"],
      details: "<p class=\"item\">The plan had changes for this node, but no step ran on it.</p>")
  }

  private func bars(of span: Span, row: Int) -> [Markup] {
    func bar(_ style: String, _ title: String, from start: Double, to end: Double) -> Markup {
      let label = isLabelled(from: start, to: end) ? title : ""
      return """
        <i class="\(style)\(span.isCritical ? " critical" : "")" \
        style="\(html: positionStyle(from: start, to: end));--row:\(String(row))" \
        title="\(title), \(formattedSeconds(end - start))">\(label)</i>
        """
    }
    guard let failure = span.rollbackStart else {
      return [bar(span.resultClass, span.action, from: span.start, to: span.end)]
    }
    return [
      bar("attempt", span.action, from: span.start, to: failure),
      bar(span.resultClass, "rollback", from: failure, to: span.end),
    ]
  }

  private func lane(_ name: String, rows: Int = 1, track: [Markup], details: Markup) -> Markup {
    """
    <details class="group lane">
    <summary><span class="name" title="\(name)">\(name)</span>\
    <span class="track" style="--rows:\(String(rows))" aria-hidden="true">\(html: track)</span></summary>
    \(html: details)</details>

    """
  }

  private func table(_ spans: [Span], title: (Span) -> String) -> Markup {
    let rows = spans.map { span -> Markup in
      """
      <tr class="item"><td>\(formattedSeconds(span.start))</td><td>\(formattedSeconds(span.end - span.start))</td>\
      <td>\(title(span))</td><td><span class="\(span.resultClass)">\(span.result)</span>\
      \(span.isCritical ? ", critical path" : "")</td></tr>

      """
    }
    return
      "<table><tr><th>Start</th><th>Duration</th><th>Step</th><th>Result</th></tr>\n\(html: rows)</table>"
  }

  private var criticalPath: Markup {
    let path = spans.filter(\.isCritical)
    guard !path.isEmpty else {
      return
        "<p class=\"faint\">This record has no dependencies, so the critical path is unknown.</p>\n"
    }
    return """
      <details id="critical-path"><summary>Steps on the critical path</summary>
      \(html: table(path) { "\($0.step.subject): \($0.action)" })</details>

      """
  }

  private var quorumLane: Markup {
    let counts = timeline.voters
    guard let most = counts.map(\.voters.total).max(), most > 0 else { return "" }
    let ends: [Double?] = counts.dropFirst().map { $0.time } + [nil]
    let share = { (members: Int) in Double(members) / Double(most) }
    let columns = zip(counts, ends).filter { $0.0.voters.total > 0 }.map { count, end -> Markup in
      let voters = count.voters
      // Extend the last member count past the end of the axis, so that a change made by the final step is visible.
      let place: Markup =
        end.map { positionStyle(from: count.time, to: $0) }
        ?? "left:\(percent: count.time / axisSeconds);right:-1.25rem"
      return """
        <i class="healthy" style="\(html: place);height:\(percent: share(voters.healthy))" \
        title="\(voters.text)"></i>\
        <i class="changing" style="\(html: place);bottom:\(percent: share(voters.healthy));\
        height:\(percent: share(voters.changing))" title="\(voters.text)"></i>\
        <i class="majority" style="\(html: place);bottom:\(percent: share(voters.majority))"></i>
        """
    }
    let scale = [1, most / 2 + 1, most].uniqued().map { members -> Markup in
      "<span class=\"level\" style=\"bottom:\(percent: share(members))\"><span>\(String(members))</span></span>"
    }
    let rows = counts.map { time, voters -> Markup in
      "<tr><td>\(formattedSeconds(time))</td><td>\(voters.text)</td></tr>\n"
    }
    return """
      <details class="lane" id="voters">
      <summary><span class="name">etcd, \(counted(most, "member"))</span>\
      <span class="track" aria-hidden="true">\(html: columns + scale)</span></summary>
      <p class="faint">Members are counted before each step that can stop one. That member is shown as being changed \
      until the step ends, although it is down for only a part of that time.</p>
      <table><tr><th>From</th><th>Voting members</th></tr>
      \(html: rows)</table></details>

      """
  }

  private func formattedSeconds(_ time: Double) -> String {
    time < 60 ? "\((time * 10).rounded() / 10)s" : DurationText(clamping: time).compact
  }
}
