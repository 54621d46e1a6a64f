package import HelixModel

extension FactAnswer {
  package var lines: [Substring] { output.split(separator: "\n") }

  /// The answer's `name=value` lines.
  package var properties: [String: String] {
    var properties: [String: String] = [:]
    for line in lines {
      guard let mark = line.firstIndex(of: "=") else { continue }
      properties[String(line[..<mark])] = String(line[line.index(after: mark)...])
    }
    return properties
  }

  /// The values of all lines with one name, in order.
  package func values(of name: String) -> [String] {
    lines.filter { $0.hasPrefix("\(name)=") }.map { String($0.dropFirst(name.count + 1)) }
  }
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
