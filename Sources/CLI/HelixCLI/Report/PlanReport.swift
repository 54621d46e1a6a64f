import HelixModel
import HelixPlan
import HelixRun

/// The HTML report of a plan, with a summary, the service interruptions and each host's changes.
///
/// The report omits step scripts and command-line options. Extra variables in the options may contain secrets.
struct PlanReport {
  /// The maximum number of hosts for which the changes are expanded by default.
  private static let maxExpandedHosts = 4

  let plan: Plan
  let hostCount: Int
  let estimate: RunEstimate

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
    let lines = [PlanText().closingLine(plan, hostCount: hostCount), time].compactMap(\.self)
    return "<div id=\"summary\">\(html: lines.map { "<p>\($0)</p>" })</div>\n"
  }

  private func diagnosticBlock(_ diagnostic: Diagnostic) -> Markup {
    .block(DiagnosticText().render(diagnostic))
  }

  private var changes: [Markup] {
    let hosts = plan.changesByScope.filter { $0.elements.contains(where: \.isDifference) }
    guard !hosts.isEmpty else { return [] }
    let open: Markup = hosts.count <= Self.maxExpandedHosts ? " open" : ""
    return [ReportPage.filter]
      + hosts.map { scope, changes in
        """
        <details class="group"\(html: open)>
        <summary><span class="name">\(scope.name)</span> <span class="faint">\(changes.tally)</span></summary>
        \(html: changes.filter(\.isDifference).map(changeItem))</details>

        """
      }
  }

  private func changeItem(_ change: Change) -> Markup {
    let text = ChangeText(change)
    var generated = change
    generated.fields = change.fields.filter(\.isWholeGeneratedFile)
    var files: Markup = ""
    if change.status == .planned, !generated.fields.isEmpty {
      let contents = lines(ChangeText(generated, generated: .contents).details)
      files = "<details><summary>Generated files</summary>\(html: contents)</details>"
    }
    return """
      <div class="item"><p><b class="\(cssClass(of: text.mark))">\(text.mark.text)</b> <code>\(text.name)</code> \
      <span class="faint">\(text.reason)</span></p>\(html: lines(text.details))\(html: files)</div>

      """
  }

  private func lines(_ details: [PlanLine]) -> Markup {
    guard !details.isEmpty else { return "" }
    return
      "<pre>\(html: details.map { "<span class=\"\(cssClass(of: $0))\">\($0.text)</span>" })</pre>"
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
