import HelixModel
import HelixPlan
import HelixRun

/// A plan as a comment for a pull request: what a person decides by, and all changes folded below.
struct PlanMarkdown {
  /// GitHub refuses more than 65,536, and whoever posts the comment may add some.
  /// Source: https://github.com/mshick/add-pr-comment/issues/93
  static let mostCharacters = 60_000
  private static let mostRows = 40
  private static let widestCell = 200

  func render(_ plan: Plan, hostCount: Int, estimate: RunEstimate? = nil) -> String {
    let heading = "**helix-infra** · \(PlanText().closingLine(plan, hostCount: hostCount))\n"
    let time = estimate.flatMap { EstimateText.line($0, of: plan) }.map { $0 + "\n" } ?? ""
    let warnings = plan.warnings.isEmpty ? "" : DiagnosticText().render(plan.warnings) + "\n"
    let summary = block(warnings + body(plan, .summary), most: Self.mostCharacters / 3)
    let top = [heading, time, table(plan), summary].filter { !$0.isEmpty }.joined(separator: "\n")
    let all = body(plan, .changes)
    guard !all.isEmpty else { return top }
    let (before, after) = ("\n<details><summary>All changes</summary>\n\n", "\n</details>\n")
    let room = Self.mostCharacters - [top, before, after].reduce(0) { $0 + $1.utf16.count }
    return top + before + block(all, most: room) + after
  }

  private func body(_ plan: Plan, _ detail: PlanText.Detail) -> String {
    var text = PlanText(detail: detail)
    text.isDiff = true
    return text.body(plan)
  }

  /// Returns the table of nodes in the order of their interruptions; consecutive equal nodes share a row.
  private func table(_ plan: Plan) -> String {
    let interruptions = plan.interruptions.groups(by: \.host)
    let order = Dictionary(interruptions.enumerated().map { ($1.key, $0) }) { first, _ in first }
    let canaries = Set(plan.graph.steps.filter { $0.watch != nil }.map(\.id.subject))
    let nodes = plan.changesByScope.filter { $0.elements.contains(where: \.isDifference) }
      .sorted { order[$0.key.name, default: .max] < order[$1.key.name, default: .max] }
    var rows: [(names: [String], changes: String, interruption: String)] = []
    for (scope, changes) in nodes {
      let own = changes.filter { $0.status == .planned }.compactMap(\.disruption).map {
        omitting(scope.name, in: $0)
      }
      let text = own.joined(separator: "; ") + (canaries.contains(scope.name) ? " (canary)" : "")
      if let last = rows.last, last.changes == changes.tally, last.interruption == text {
        rows[rows.count - 1].names.append(scope.name)
      } else {
        rows.append(([scope.name], changes.tally, text))
      }
    }
    guard !rows.isEmpty else { return "" }
    var lines = rows.prefix(Self.mostRows).map { row in
      let places = row.names.compactMap { order[$0] }.map { String($0 + 1) }
      let cells = [
        nameRanges(row.names, most: 6), row.changes, row.interruption, nameRanges(places),
      ]
      return "| \(cells.map(escaped).joined(separator: " | ")) |\n"
    }
    let rest = rows.dropFirst(Self.mostRows).flatMap(\.names).count
    if rest > 0 { lines.append("| \(rest) more | | | |\n") }
    return "| Node | Changes | Interruption | Order |\n|---|---|---|---|\n" + lines.joined()
  }

  /// Returns the text of a cell, in which nothing is markup.
  private func escaped(_ text: String) -> String {
    let text = printable(text)
    let escaped = text.map { "\\`*_[]<>|&~$".contains($0) ? "\\\($0)" : String($0) }
    return escaped.prefix(Self.widestCell).joined() + (escaped.count > Self.widestCell ? "…" : "")
  }

  /// Text as it is, whatever it holds, in at most so many UTF-16 units; what does not fit is counted.
  private func block(_ text: String, most: Int) -> String {
    guard !text.isEmpty else { return "" }
    let ticks = text.split { $0 != "`" }.map(\.count).max() ?? 0
    let fence = String(repeating: "`", count: max(3, ticks + 1))
    // Each part of a plan ends with an empty line.
    let lines = text.split(separator: "\n", omittingEmptySubsequences: false).dropLast(2)
    var room = most - 2 * fence.count - "diff\n\n… 1000000 more lines: see the saved plan\n".count
    let shown = lines.prefix { line in
      room -= line.utf16.count + 1
      return room >= 0
    }
    let left = lines.count - shown.count
    let rest = left > 0 ? "… \(left) more lines: see the saved plan\n" : ""
    return "\(fence)diff\n" + shown.map { $0 + "\n" }.joined() + rest + "\(fence)\n"
  }
}
