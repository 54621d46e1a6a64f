package import HelixModel

extension FactAnswer {
  package var lines: [Substring] { output.split(separator: "\n") }
}

/// JSON in a cell of an answer; nil where that is empty.
package func json(_ cell: some StringProtocol) throws(Diagnostic) -> YAMLNode? {
  cell.isEmpty ? nil : try JSONReader.read(cell)
}

/// The fields of an object whose values are all text, such as labels.
package func texts(_ node: YAMLNode?) -> [String: String] {
  let pairs = (node?.mapping?.entries ?? []).map { ($0.key, $0.value.scalarText ?? "") }
  return Dictionary(pairs, uniquingKeysWith: { first, _ in first })
}
