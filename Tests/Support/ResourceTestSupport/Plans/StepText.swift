import HelixModel
import HelixPlan

/// Returns every field of the steps in a saved plan, with each script file as its name and inputs.
func fixtureText(ofSteps graph: StepGraph) throws -> String {
  let steps = try encoded(graph).list ?? []
  return steps.compactMap(\.mapping).map { step in
    let fields = Mapping(step.entries.filter { $0.key != "id" })
    return (["step \(step["id"]?.text ?? "")"] + indented(lines(of: fields))).map { "\($0)\n" }
      .joined()
  }.joined(separator: "\n")
}

/// Returns every encoded field of a value, in the same form.
func fieldLines(of value: some Encodable) throws -> [String] { lines(of: try encoded(value)) }

private func encoded(_ value: some Encodable) throws -> YAMLNode {
  try JSONReader.read(sortedJSON(value))
}

/// Returns the fields in the style of YAML, without empty lists.
private func lines(of mapping: Mapping) -> [String] {
  mapping.entries.flatMap { entry -> [String] in
    let value = lines(of: entry.value)
    if value.isEmpty { return [] }
    return value.count == 1 && entry.value.list == nil && entry.value.mapping == nil
      ? ["\(entry.key): \(value[0])"] : ["\(entry.key):"] + indented(value)
  }
}

private func lines(of node: YAMLNode) -> [String] {
  switch node.value {
  case .text(let text): text.isEmpty ? ["''"] : ScriptFiles.abridge(text)
  case .mapping(let mapping): mapping.isEmpty ? ["{}"] : lines(of: mapping)
  case .list(let items):
    items.map { lines(of: $0) }.flatMap {
      ["- \($0.first ?? "")"] + indented(Array($0.dropFirst()))
    }
  default: [JSONText.write(node).trimmingWhitespace]
  }
}

private func indented(_ lines: [String]) -> [String] { lines.map { $0.isEmpty ? "" : "  \($0)" } }
