import ArgumentParser
import HelixPlan
import HelixRun

/// Renders a step graph for Graphviz or Mermaid.
///
/// An edge is solid if the earlier step must succeed, and dashed if it only has to finish.
struct GraphText {
  enum Format: String, ExpressibleByArgument, CaseIterable {
    case dot, mermaid
  }

  /// Mermaid's default limit on edges.
  ///
  /// Source: maxEdges in https://mermaid.js.org/config/schema-docs/config.html.
  static let maxMermaidEdges = 500
  /// The fill colour of steps that restart a node.
  private static let highlightColour = "#ffe0a3"

  let diagram: StepDiagram
  /// Whether to show every step and dependency, instead of an overview that is grouped by host.
  private let isComplete: Bool

  init(_ graph: StepGraph, isComplete: Bool) {
    self.isComplete = isComplete
    diagram = isComplete ? StepDiagram(graph) : StepDiagram(graph).simplified
  }

  func render(as format: Format) -> String {
    switch format {
    case .dot: dot
    case .mermaid: mermaid
    }
  }

  /// The step indices grouped by host, or an empty array if `isComplete` is true.
  private var groups: [(key: String, elements: [Int])] {
    isComplete ? [] : diagram.nodes.indices.groups { diagram.nodes[$0].step.id.subject }
  }

  private var dot: String {
    let name = { (index: Int) in quoted(diagram.nodes[index].step.id.description) }
    var lines = [
      "digraph plan {", "  rankdir = \(isComplete ? "LR" : "TB");", "  node [shape = box];",
    ]
    // Left-align group labels, because arrows entering from the top would cross a centred label.
    if !isComplete { lines.append("  labeljust = l;") }
    for (index, node) in diagram.nodes.enumerated() {
      let fill =
        isHighlighted(node.step) ? ", style = filled, fillcolor = \"\(Self.highlightColour)\"" : ""
      lines.append("  \(name(index)) [label = \(quoted(label(of: node.step)))\(fill)];")
      lines += node.edges.map {
        "  \(name($0.source)) -> \(name(index))\($0.needsSuccess ? "" : " [style = dashed]");"
      }
    }
    for (number, group) in groups.enumerated() {
      lines += ["  subgraph cluster_\(number + 1) {", "    label = \(quoted(group.key));"]
      lines += group.elements.map { "    \(name($0));" } + ["  }"]
    }
    return lines.joined(separator: "\n") + "\n}\n"
  }

  private var mermaid: String {
    var lines = ["flowchart \(isComplete ? "LR" : "TB")"]
    for (index, node) in diagram.nodes.enumerated() {
      let name = "s\(index + 1)"
      lines.append("  \(name)[\"\(escapedForMermaid(label(of: node.step)))\"]")
      lines += node.edges.map { "  s\($0.source + 1) \($0.needsSuccess ? "-->" : "-.->") \(name)" }
      if isHighlighted(node.step) {
        lines.append("  style \(name) fill:\(Self.highlightColour),color:#000")
      }
    }
    for (number, group) in groups.enumerated() {
      lines.append("  subgraph host\(number + 1)[\"\(escapedForMermaid(group.key))\"]")
      lines += group.elements.map { "    s\($0 + 1)" } + ["  end"]
    }
    return lines.joined(separator: "\n") + "\n"
  }

  private func isHighlighted(_ step: Step) -> Bool {
    !isComplete && (step.restartsK3s || step.reboots)
  }

  private func label(of step: Step) -> String {
    guard isComplete else {
      let watch = step.watch.map { ["canary, watched for \($0) s"] } ?? []
      return
        (wrapped(omittingNodeName(step.id.subject, in: step.title), width: 28, indent: 0) + watch)
        .joined(separator: "\n")
    }
    return "\(step.id.address)\n\(step.title)"
      + step.undo.map { "\nif it fails: \($0.summary)" }.joined()
  }

  private func quoted(_ text: String) -> String {
    let escaped = text.map { character in
      switch character {
      case "\"": "\\\""
      case "\\": "\\\\"
      case "\n": "\\n"
      default: String(character)
      }
    }
    return "\"\(escaped.joined())\""
  }

  // Source: https://mermaid.js.org/syntax/flowchart.html#entity-codes-to-escape-characters
  private func escapedForMermaid(_ text: String) -> String {
    text.unicodeScalars.map { scalar in
      switch scalar {
      case "\n": "<br/>"
      case "\"", "#", "&", "<", ">", "`", "\\": "#\(scalar.value);"
      default: String(scalar)
      }
    }.joined()
  }
}
