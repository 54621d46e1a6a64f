package import HelixModel

extension FactAnswer {
  package var lines: [Substring] { output.split(separator: "\n") }
}

/// Parses one field of a fact's output as JSON; returns nil if the field is empty.
package func json(_ cell: some StringProtocol) throws(Diagnostic) -> YAMLNode? {
  cell.isEmpty ? nil : try JSONReader.read(cell)
}

/// Returns the fields of an object whose values are all strings, such as labels.
package func stringFields(_ node: YAMLNode?) -> [String: String] {
  let pairs = (node?.mapping?.entries ?? []).map { ($0.key, $0.value.scalarText ?? "") }
  return Dictionary(pairs, uniquingKeysWith: { first, _ in first })
}
