import HelixModel
import HelixPlan
import HelixRun

/// Renders a plan as a pull request comment: the lost data, a summary, then all changes in a collapsed section.
struct PlanMarkdown {
  /// The maximum length of the rendered comment.
  ///
  /// GitHub allows 65,536 characters, so this value leaves room for additional text. Source:
  /// https://github.com/mshick/add-pr-comment/issues/93
  static let maxCharacters = 60_000
  private static let maxRows = 40
  private static let maxCellWidth = 200

  var style = Style.plain

  func render(_ plan: Plan, hostCount: Int, estimate: RunEstimate? = nil) -> String {
    let cluster = plan.cluster.map { "cluster \(escaped($0)) · " } ?? ""
    let heading =
      "**helix-infra** · \(cluster)\(PlanText().closingLine(plan, hostCount: hostCount))\n"
    let time = estimate.flatMap { EstimateText.line($0, of: plan) }.map { $0 + "\n" } ?? ""
    let warnings =
      plan.warnings.isEmpty ? "" : DiagnosticText(style: style).render(plan.warnings) + "\n"
    let summary = [body(plan, .summary), warnings].map {
      codeBlock($0, limit: Self.maxCharacters / 6)
    }
    let first = PlanSummary(plan).nodeLines.map { "- \(escaped($0))\n" }.joined()
    let top = ([heading, lossList(plan), first, time, summaryTable(plan)] + summary)
      .filter { !$0.isEmpty }.joined(separator: "\n")
    let all = body(plan, .changes)
    guard !all.isEmpty else { return top }
    let (before, after) = ("\n<details><summary>All changes</summary>\n\n", "\n</details>\n")
    let available = Self.maxCharacters - [top, before, after].reduce(0) { $0 + $1.utf16.count }
    return top + before + codeBlock(all, limit: available) + after
  }

  /// Lists every loss, as far as the size of a comment allows.
  private func lossList(_ plan: Plan) -> String {
    guard !plan.losses.isEmpty else { return "" }
    let lines = plan.losses.map { "- \($0.effect.verb) the data of \(printable($0.subject))\n" }
    return "**Data loss.** This plan:\n\n"
      + codeBlock(lines.joined() + "\n", limit: Self.maxCharacters / 3)
  }

  private func body(_ plan: Plan, _ detail: PlanText.Detail) -> String {
    var text = PlanText(style: style, detail: detail)
    text.usesDiffSyntax = true
    return text.body(plan)
  }

  /// Returns a table of nodes, sorted in the order in which they are interrupted.
  ///
  /// Consecutive nodes with identical cells share a row.
  private func summaryTable(_ plan: Plan) -> String {
    let interruptions = plan.interruptions.groups(by: \.host)
    let order = Dictionary(interruptions.enumerated().map { ($1.key, $0) }) { first, _ in first }
    let canaries = Set(plan.graph.steps.filter { $0.watch != nil }.map(\.id.subject))
    let nodes = plan.changesByScope.filter { $0.elements.contains(where: \.isDifference) }
      .sorted { order[$0.key.name, default: .max] < order[$1.key.name, default: .max] }
    var rows: [(names: [String], changes: String, interruption: String)] = []
    for (scope, changes) in nodes {
      let own = changes.filter { $0.status == .planned }.compactMap(\.disruption).map {
        omittingNodeName(scope.name, in: $0)
      }
      let text = own.joined(separator: "; ") + (canaries.contains(scope.name) ? " (canary)" : "")
      if let last = rows.last, last.changes == changes.tally, last.interruption == text {
        rows[rows.count - 1].names.append(scope.name)
      } else {
        rows.append(([scope.name], changes.tally, text))
      }
    }
    guard !rows.isEmpty else { return "" }
    var lines = rows.prefix(Self.maxRows).map { row in
      let positions = row.names.compactMap { order[$0] }.map { String($0 + 1) }
      let cells = [
        nameRanges(row.names, limit: 6), row.changes, row.interruption, nameRanges(positions),
      ]
      return "| \(cells.map(escaped).joined(separator: " | ")) |\n"
    }
    let rest = rows.dropFirst(Self.maxRows).flatMap(\.names).count
    if rest > 0 { lines.append("| \(rest) more | | | |\n") }
    return "| Node | Changes | Interruption | Order |\n|---|---|---|---|\n" + lines.joined()
  }

  /// Escapes Markdown syntax in a table cell, and truncates long text.
  private func escaped(_ text: String) -> String {
    let text = printable(text)
    let escaped = text.map { "\\`*_[]<>|&~$".contains($0) ? "\\\($0)" : String($0) }
    return escaped.prefix(Self.maxCellWidth).joined()
      + (escaped.count > Self.maxCellWidth ? "…" : "")
  }

  /// Returns a fenced code block, truncated to `limit` UTF-16 code units.
  ///
  /// A truncated block ends with the number of omitted lines.
  private func codeBlock(_ text: String, limit: Int) -> String {
    guard !text.isEmpty else { return "" }
    let ticks = text.split { $0 != "`" }.map(\.count).max() ?? 0
    let fence = String(repeating: "`", count: max(3, ticks + 1))
    // Drop the blank line that ends each plan section.
    let lines = text.split(separator: "\n", omittingEmptySubsequences: false).dropLast(2)
    var available =
      limit - 2 * fence.count - "diff\n\n… 1000000 more lines: see the saved plan\n".count
    let shown = lines.prefix { line in
      available -= line.utf16.count + 1
      return available >= 0
    }
    let omitted = lines.count - shown.count
    let rest = omitted > 0 ? "… \(omitted) more lines: see the saved plan\n" : ""
    return "\(fence)diff\n" + shown.map { $0 + "\n" }.joined() + rest + "\(fence)\n"
  }
}
