import HelixModel
import HelixPlan
import HelixRun

/// The HTML report of a plan, with a summary, the service interruptions and the changes of each group of hosts.
///
/// The report omits step scripts and command-line options. Extra variables in the options may contain secrets.
struct PlanReport {
  /// The maximum number of sections that are all expanded by default.
  private static let maxExpandedSections = 12

  let plan: Plan
  let hostCount: Int
  let estimate: RunEstimate
  var style = Style.plain

  var page: ReportPage {
    let interruptions = plan.interruptionLines.map { line -> Markup in "<li>\(line)</li>\n" }
    return ReportPage(
      title: "Plan" + (plan.cluster.map { " for \($0)" } ?? ""),
      body: [
        summary,
        ReportPage.section("Refused", id: "refused", plan.refusals.map(diagnosticBlock)),
        ReportPage.section("Warnings", id: "warnings", plan.warnings.map(diagnosticBlock)),
        ReportPage.section(
          "Interruptions, in this order", id: "interruptions",
          interruptions.isEmpty ? [] : ["<ol>\n\(html: interruptions)</ol>\n"]),
        ReportPage.section("Changes", id: "changes", changes),
      ])
  }

  private var summary: Markup {
    let time = plan.refusals.isEmpty ? EstimateText.line(estimate, of: plan) : nil
    let totals = [PlanText().closingLine(plan, hostCount: hostCount), time].compactMap(\.self)
    let lines = PlanSummary(plan).essentialLines + totals
    return "<div id=\"summary\">\(html: lines.map { "<p>\($0)</p>" })</div>\n"
  }

  private func diagnosticBlock(_ diagnostic: Diagnostic) -> Markup {
    .block(DiagnosticText(style: style).render(diagnostic))
  }

  private var changes: [Markup] {
    let sections = SharedChanges.sections(of: plan)
    guard !sections.isEmpty else { return [] }
    return [ReportPage.filter]
      + sections.map { section in
        let changes = section.changes.map(\.change)
        let needsReview = changes.contains {
          $0.status != .planned || [.delete, .replace].contains($0.action)
        }
        let open: Markup = needsReview || sections.count <= Self.maxExpandedSections ? " open" : ""
        let hosts = section.scopes.map(\.name).joined(separator: " ")
        return """
          <details class="group" data-names="\(hosts)"\(html: open)>
          <summary><span class="name">\(section.title)</span></summary>
          \(html: section.changes.map(changeItem))</details>

          """
      }
  }

  private func changeItem(_ shared: SharedChange) -> Markup {
    let (change, text) = (shared.change, shared.text)
    var generated = change
    generated.fields = change.fields.filter(\.isWholeGeneratedFile)
    var files: Markup = ""
    if change.status == .planned, !generated.fields.isEmpty {
      let contents = lines(ChangeText(generated, generated: .contents).details)
      let title = "Generated files" + (change.address.host.map { " on \($0)" } ?? "")
      files = "<details><summary>\(title)</summary>\(html: contents)</details>"
    }
    return """
      <div class="item"><p><b class="\(cssClass(of: text.mark))">\(text.mark.text)</b> <code>\(text.name)</code> \
      <span class="faint">\(text.reason)</span></p>\(html: lines(text.details))\(html: files)</div>

      """
  }

  private func lines(_ details: [PlanLine]) -> Markup {
    guard !details.isEmpty else { return "" }
    return
      "<pre>\(html: details.map { "<span class=\"\(cssClass(of: $0))\">\($0.remedy.map { "fix: " + style.text(of: $0) } ?? $0.text)</span>" })</pre>"
  }

  /// Returns the CSS class of a line; uncoloured file content has its own class.
  private func cssClass(of line: PlanLine) -> String {
    switch line.colour {
    case .green: "added"
    case .red: "removed"
    case .yellow: "changed"
    case .cyan, .faint: "faint"
    case .bold, nil: line.role == .content ? "content" : "plain"
    }
  }
}
