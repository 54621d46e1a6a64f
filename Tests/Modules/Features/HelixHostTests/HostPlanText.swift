import HelixModel
import HelixPlan

@testable import ResourceTestSupport

/// Formats a plan for host fixtures: the changes with their reasons and facts, then the steps with their scripts.
enum HostPlanText {
  static func of(_ plan: Plan) throws -> String {
    try (plan.changes.map(change) + plan.graph.steps.map(step)).joined(separator: "\n") + "\n"
  }

  static func of(_ diagnostics: [Diagnostic]) -> String {
    diagnostics.map { diagnostic in
      var lines = [diagnostic.summary]
      if let reason = diagnostic.reason { lines.append("why: \(reason)") }
      if let remedy = diagnostic.remedy { lines.append("fix: \(remedy.text)") }
      return lines.joined(separator: "\n") + "\n"
    }.joined(separator: "\n")
  }

  private static func change(_ change: Change) -> String {
    var lines = ["\(change.action.rawValue) \(change.address): \(change.reason)"]
    for field in change.fields {
      if let diff = field.diff {
        lines.append("  \(field.name):")
        lines.append(indented(diff, by: "    "))
      } else {
        let values = [field.before, field.after].map { $0 ?? "nothing" }
        lines.append("  \(field.name): \(values.joined(separator: " → "))")
      }
    }
    if let disruption = change.disruption { lines.append("  ! \(disruption)") }
    lines += change.usedFacts.map { "  relies on \($0.fact): \($0.summary)" }
    return lines.joined(separator: "\n")
  }

  private static func step(_ step: Step) throws -> String {
    let instructions = try step.instructions.map { instruction -> String in
      switch instruction {
      case .run(let script):
        "run:\n" + indented(ScriptFiles.abridge(script).joined(separator: "\n"), by: "    | ")
      case .write(let file):
        "write \(file.path) \(file.mode) \(file.owner):\(file.group):\n"
          + indented(file.content.displayText, by: "    | ")
      default: try fieldLines(of: instruction).joined(separator: "\n  ")
      }
    }
    return (["step \(step.id): \(step.title)"] + instructions.map { "  \($0)" })
      .joined(separator: "\n")
  }

  private static func indented(_ text: String, by margin: String) -> String {
    text.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
      .map { margin + escapingCarriageReturns(Substring($0)) }.joined(separator: "\n")
  }

  /// Replaces carriage returns with `␍`, so that editors do not strip them.
  private static func escapingCarriageReturns(_ line: Substring) -> String {
    String(
      line.unicodeScalars.flatMap { $0 == "\r" ? Array("␍".unicodeScalars) : [$0] }
        .map(Character.init))
  }
}
