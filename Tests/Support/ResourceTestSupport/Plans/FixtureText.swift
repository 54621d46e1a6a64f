import Foundation
import HelixModel
import HelixPlan

/// Formats a plan: the changes with their reasons, then the steps with their dependencies.
func fixtureText(of plan: Plan, omitting isOmitted: (Change) -> Bool = { _ in false }) -> String {
  var changes = plan.changes.filter { !isOmitted($0) }.map(fixtureText)
  let omitted = plan.changes.count - changes.count
  if omitted > 0 { changes.append("  (\(omitted) unchanged)") }
  let steps = plan.graph.steps.map(fixtureText)
  let warnings =
    plan.warnings.isEmpty ? [] : ["warnings:"] + plan.warnings.map { "  \($0.summary)" }
  return
    (["changes:"] + changes + warnings + ["steps:"] + (steps.isEmpty ? ["  none"] : steps) + [""])
    .joined(separator: "\n")
}

private func fixtureText(of change: Change) -> String {
  var lines: [String] = []
  switch change.status {
  case .planned:
    lines.append("  \(change.action.rawValue) \(change.address): \(change.reason)")
  case .deferred(let diagnostic):
    lines.append("  deferred \(change.address): \(diagnostic.summary)")
    lines += [diagnostic.reason].compactMap(\.self).map { "    why: \($0)" }
    return lines.joined(separator: "\n")
  case .refused(let diagnostic):
    return "  refused \(change.address): \(diagnostic.summary)"
  }
  for field in change.fields {
    // For generated scripts, print the digest instead of the diff.
    if let diff = field.diff, field.isGenerated != true || field.after == nil {
      lines.append("    \(field.name):")
      // Omit diffs that only add lines to a systemd file. The unit is the same on every host, and scripts are tested
      // separately.
      if !field.name.hasPrefix("/etc/systemd") || field.diff?.contains("\n-") == true {
        lines += diff.split(separator: "\n").map { "      \($0)" }
      }
    } else if let note = field.note, field.before == nil, field.after == nil {
      lines.append("    \(field.name): \(note)")
    } else {
      lines.append("    \(field.name): \(field.before ?? "nothing") → \(field.after ?? "nothing")")
    }
  }
  lines += [change.disruption].compactMap(\.self).map { "    ! \($0)" }
  return lines.joined(separator: "\n")
}

private func fixtureText(of step: Step) -> String {
  let dependencies = list("after", step.after)
  let ordering = list("once ended", step.follows)
  let undo = step.undo.isEmpty ? "" : "\n      undone when it fails"
  let budget = step.quorumCost.map { " (\($0))" } ?? ""
  return "  \(step.id): \(step.title)\(budget)\(dependencies)\(ordering)\(undo)"
}

/// Formats diagnostics as in refused.txt.
func fixtureText(of refusals: [Diagnostic]) -> String {
  refusals.map { diagnostic in
    var lines = [diagnostic.summary]
    lines += [diagnostic.reason].compactMap(\.self).map { "why: \($0)" }
    lines += [diagnostic.remedy?.text].compactMap(\.self).map { "fix: \($0)" }
    return lines.joined(separator: "\n") + "\n"
  }.joined(separator: "\n")
}

/// Lists steps on one line or, if that line would be long, on one line for each host.
private func list(_ label: String, _ steps: some Collection<StepID>) -> String {
  let names = steps.map(\.description).sorted()
  let isLong = names.joined().count > 300
  let groups = Dictionary(grouping: names) { isLong ? $0.prefix { $0 != "/" } : "" }
  return groups.sorted { $0.key < $1.key }
    .map { "\n      \(label) \($0.value.joined(separator: ", "))" }.joined()
}
