package import HelixModel

/// The fields to read from Kubernetes objects of the given `kinds`.
///
/// Each raw value is a JSONPath expression.
package protocol ObjectColumn: CaseIterable, Hashable, RawRepresentable where RawValue == String {
  /// The name of this set of columns, which must be unique within one kubectl output.
  static var table: String { get }
  static var kinds: [String] { get }
}

/// The name of a namespaced Kubernetes object.
package struct ObjectName: Hashable, Sendable, Comparable, CustomStringConvertible {
  package var namespace: String
  package var name: String

  package init(namespace: String, name: String) {
    self.namespace = namespace
    self.name = name
  }

  /// The name in the `namespace/name` format.
  package var description: String { "\(namespace)/\(name)" }

  package static func < (left: ObjectName, right: ObjectName) -> Bool {
    (left.namespace, left.name) < (right.namespace, right.name)
  }
}

/// Selected fields of one object, parsed from a line of kubectl output.
///
/// Whole objects would exceed the size limit of a fact.
package struct ObjectRow<Column: ObjectColumn> {
  package let kind: String
  package let name: ObjectName
  private let cells: [Column: String]

  /// Returns a field, or an empty string if the object does not have it.
  package subscript(column: Column) -> String { cells[column] ?? "" }

  /// Returns the space-separated values of a column.
  package func words(_ column: Column) -> [String] {
    self[column].split(separator: " ").map(String.init)
  }

  /// Parses a mapping or list field from kubectl's JSON output, or returns nil if the field is absent.
  package func json(_ column: Column) throws(Diagnostic) -> YAMLNode? {
    try JSONReader.readAll(self[column]).first
  }

  /// The JSONPath template that prints the rows of a list.
  package static var template: String {
    let paths =
      [".kind", ".metadata.namespace", ".metadata.name"] + Column.allCases.map(\.rawValue)
    let line = paths.map { "{\($0)}" }.joined(separator: #"{"\t"}"#)
    return Column.kinds.map { #"{range .items[?(@.kind=="\#($0)")]}\#(tag)\#(line){"\n"}{end}"# }
      .joined()
  }

  /// The line prefix that distinguishes this table's rows from other rows of the same kind.
  private static var tag: String { "\(Column.table):" }

  /// Parses the lines of this table, and ignores all others.
  package static func all(in output: String) throws(Diagnostic) -> [ObjectRow] {
    var rows: [ObjectRow] = []
    let tag = Array(tag.utf8)
    for line in output.utf8.split(separator: UInt8(ascii: "\n")) where line.starts(with: tag) {
      let cells = line.dropFirst(tag.count)
        .split(separator: UInt8(ascii: "\t"), omittingEmptySubsequences: false)
        .map { String(decoding: $0, as: UTF8.self) }
      guard cells.count == 3 + Column.allCases.count else {
        throw Diagnostic(
          "cannot parse \(cells.prefix(3).joined(separator: " "))",
          reason: "one of its fields contains a tab or a line break")
      }
      rows.append(
        ObjectRow(
          kind: cells[0], name: ObjectName(namespace: cells[1], name: cells[2]),
          cells: Dictionary(uniqueKeysWithValues: zip(Column.allCases, cells[3...]))))
    }
    return rows
  }
}
