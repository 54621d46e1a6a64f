/// Writes maps and lists in YAML block style.
struct YAMLBlockWriter {
  let lineBreak: [UInt8]
  /// The column of the outermost keys or dashes.
  let baseColumn: Int
  /// The indentation per level; nil selects the metadata layout of SOPS 3.13.
  var indentWidth: Int?

  /// Serializes map fields at the base column, with a trailing line break.
  func lines(_ fields: [SOPSTree.Field]) -> [UInt8] {
    var result: [UInt8] = []
    write(fields, column: 0, to: &result, isIndented: false)
    return result
  }

  /// Serializes a value without leading indentation or a trailing line break.
  func serializeInPlace(_ tree: SOPSTree) -> [UInt8] {
    var result: [UInt8] = []
    switch tree {
    case .map(let fields): write(fields, column: 0, to: &result, isIndented: true)
    case .list(let items): write(items, column: 0, to: &result, isIndented: true)
    case .leaf: writeLeaf(tree, column: 0, to: &result)
    }
    return result.dropLast(lineBreak.count)
  }

  /// Serializes a map entry, or a list item if `name` is nil.
  ///
  /// The result has no leading indentation or trailing line break.
  func entry(_ name: String?, _ value: SOPSTree) -> [UInt8] {
    serializeInPlace(name.map { .map([SOPSTree.Field($0, value)]) } ?? .list([value]))
  }

  /// Returns the column of the next nesting level.
  ///
  /// SOPS indents to multiples of four, measured from the left margin even inside a list item.
  private func nextColumn(_ column: Int) -> Int {
    indentWidth.map { column + $0 } ?? (column / 4 + 1) * 4
  }

  private func indent(_ column: Int) -> [UInt8] {
    Array(repeating: UInt8(ascii: " "), count: baseColumn + column)
  }

  private func write(
    _ fields: [SOPSTree.Field], column: Int, to result: inout [UInt8], isIndented: Bool
  ) {
    for (index, field) in fields.enumerated() {
      if index > 0 || !isIndented { result += indent(column) }
      let name = YAMLScalarEncoder.encode(
        .text(Array(field.name.utf8)),
        at: YAMLScalarEncoder.Position(style: .plain, isInFlow: false, contentIndent: nil))
      if case .inline(let text) = name { result += text }
      result.append(UInt8(ascii: ":"))
      guard field.value.isContainer else {
        result.append(UInt8(ascii: " "))
        writeLeaf(field.value, column: column, to: &result)
        continue
      }
      result += lineBreak
      switch field.value {
      case .map(let fields):
        write(fields, column: nextColumn(column), to: &result, isIndented: false)
      case .list(let items):
        write(items, column: nextColumn(column), to: &result, isIndented: false)
      case .leaf: break
      }
    }
  }

  private func write(
    _ items: [SOPSTree], column: Int, to result: inout [UInt8], isIndented: Bool
  ) {
    for (index, item) in items.enumerated() {
      if index > 0 || !isIndented { result += indent(column) }
      result += Array("- ".utf8)
      switch item {
      case .map(let fields) where !fields.isEmpty:
        write(fields, column: column + 2, to: &result, isIndented: true)
      case .list(let items) where !items.isEmpty:
        write(items, column: column + 2, to: &result, isIndented: true)
      default: writeLeaf(item, column: column, to: &result)
      }
    }
  }

  private func writeLeaf(_ value: SOPSTree, column: Int, to result: inout [UInt8]) {
    switch value {
    case .list: result += Array("[]".utf8)
    case .map: result += Array("{}".utf8)
    case .leaf(let value):
      let position = YAMLScalarEncoder.Position(
        style: .plain, isInFlow: false, contentIndent: baseColumn + nextColumn(column),
        parentIndent: baseColumn + column)
      switch YAMLScalarEncoder.encode(value, at: position) {
      case .inline(let text): result += text
      case .block(let header, let lines):
        result += header
        for line in lines {
          result += lineBreak
          if !line.isEmpty { result += indent(nextColumn(column)) + line }
        }
      }
    }
    result += lineBreak
  }
}
