import HelixModel
import HelixYAML

/// Edits the `sops` blocks of YAML and JSON files.
extension TreeFileEditor {
  /// Sets the `sops` block of every document, or removes the blocks if `metadata` is nil.
  mutating func setMetadata(_ metadata: MetadataValue?) throws(Diagnostic) {
    for (number, document) in tree.documents.enumerated() {
      let key = body.metadataKeys[number]
      switch (metadata, key) {
      case (nil, nil): break
      case (nil, let key?): removeMetadata(key, document)
      case (let metadata?, nil): try appendMetadata(metadata, document)
      case (let metadata?, let key?):
        let value = tree.nodes[key].next
        if hasShape(of: metadata, value) {
          try update(value, to: metadata)
        } else if isFlowStyle(document) {
          let start = tree.nodes[key].start
          splices.replace(
            start..<tree.nodes[value].end,
            with: jsonWriter(document).member(Self.metadataField(metadata), level: 1))
        } else {
          let start = layout.lineStart(tree.nodes[key].start)
          let text = yamlMetadataBlock(metadata, document)
          let end = layout.lineEnd(tree.nodes[value].end)
          splices.replace(start..<end, with: Array(text.dropLast(layout.lineBreak.count)))
        }
      }
    }
  }

  private static func metadataField(_ metadata: MetadataValue) -> SOPSTree.Field {
    SOPSTree.Field("sops", metadata.sorted.tree)
  }

  func isFlowStyle(_ document: TextTree.Document) -> Bool {
    tree.nodes[document.root].style == .flow
  }

  // MARK: Changing scalars only

  /// Whether `value` has the same field names and list lengths as the node.
  private func hasShape(of value: MetadataValue, _ node: Int) -> Bool {
    let place = tree.nodes[node]
    switch (value, place.kind) {
    case (.list(let items), .list):
      let nodes = tree.children(of: node)
      return items.count == nodes.count && zip(items, nodes).allSatisfy { hasShape(of: $0, $1) }
    case (.fields(let fields), .map):
      let entries = entries(of: node)
      guard fields.count == entries.count else { return false }
      return fields.allSatisfy { field in
        entries[field.name].map { hasShape(of: field.value, $0) } ?? false
      }
    case (.list, _), (.fields, _), (_, .map), (_, .list), (_, .alias): return false
    default: return true
    }
  }

  private mutating func update(_ node: Int, to value: MetadataValue) throws(Diagnostic) {
    switch value {
    case .list(let items):
      for (item, child) in zip(items, tree.children(of: node)) { try update(child, to: item) }
    case .fields(let fields):
      let entries = entries(of: node)
      for field in fields {
        if let child = entries[field.name] { try update(child, to: field.value) }
      }
    default:
      guard (try? body.values.metadata(node)) != value else { return }
      if source.format == .yaml {
        try replace(node: node, with: value.leaf)
      } else {
        splices.replace(
          tree.nodes[node].start..<tree.nodes[node].end,
          with: JSONScalarEncoder.encode(value.leaf) ?? [])
      }
    }
  }

  /// Returns the value node for each key of a map.
  private func entries(of map: Int) -> [String: Int] {
    let values = body.values
    return tree.entries(of: map).reduce(into: [:]) { $0[values.name(of: $1.key)] = $1.value }
  }

  // MARK: Whole blocks

  /// Serializes the block as SOPS 3.13 does, with a trailing line break.
  private func yamlMetadataBlock(_ metadata: MetadataValue, _ document: TextTree.Document)
    -> [UInt8]
  {
    let root = tree.nodes[document.root]
    let writer = YAMLBlockWriter(
      lineBreak: layout.lineBreak, baseColumn: root.kind == .map ? root.column : 0)
    return writer.lines([Self.metadataField(metadata)])
  }

  private mutating func appendMetadata(
    _ metadata: MetadataValue, _ document: TextTree.Document
  ) throws(Diagnostic) {
    let root = tree.nodes[document.root]
    guard root.kind == .map || root.start == root.end,
      tree.extras[document.root] == nil
        || root.kind == .map
    else {
      throw Diagnostic(
        "cannot add keys to a null document",
        remedy: "leave the document empty, or make it a mapping",
        at: .start(of: source.file))
    }
    if isFlowStyle(document) { return insertIntoFlowMapping(metadata, document) }
    let text = yamlMetadataBlock(metadata, document)
    let end = document.end
    if end == layout.bytes.count, layout.lacksTrailingNewline {
      addStripIndicator(document)
      splices.insert(
        layout.lineBreak + text.dropLast(layout.lineBreak.count), at: end)
    } else {
      splices.insert(text, at: end)
    }
  }

  /// If the document ends with a block scalar, adds the strip indicator (`-`) to the scalar.
  ///
  /// Without the indicator, appending a line break would change the scalar's value.
  mutating func addStripIndicator(_ document: TextTree.Document) {
    guard let last = trailingBlockScalar(document) else { return }
    let start = tree.nodes[last].start + 1
    var end = start
    while end < layout.bytes.count, Array("123456789".utf8).contains(layout.bytes[end]) { end += 1 }
    let sign = end < layout.bytes.count ? layout.bytes[end] : 0
    if sign == UInt8(ascii: "-") { return }
    splices.replace(end..<(sign == UInt8(ascii: "+") ? end + 1 : end), with: "-")
  }

  /// Returns the block scalar at the end of the document, ignoring the `sops` block.
  ///
  /// Returns nil if the last node is not a block scalar or is being edited.
  private func trailingBlockScalar(_ document: TextTree.Document) -> Int? {
    let root = tree.nodes[document.root]
    guard root.kind == .map else { return nil }
    let number = tree.documents.firstIndex { $0.root == document.root } ?? 0
    var last = root.next - 1
    if let key = body.metadataKeys[number], tree.nodes[tree.nodes[key].next].next == root.next {
      last = key - 1
    }
    guard last > document.root else { return nil }
    let style = tree.nodes[last].style
    guard style == .literal || style == .folded, !isEdited(last) else { return nil }
    return last
  }

  private mutating func removeMetadata(_ key: Int, _ document: TextTree.Document) {
    let value = tree.nodes[tree.nodes[key].next]
    if isFlowStyle(document) { return removeFromFlowMapping(key, document) }
    let start = layout.lineStart(tree.nodes[key].start)
    let end = layout.nextLine(value.end)
    guard end == layout.bytes.count, layout.lacksTrailingNewline else {
      return splices.replace(start..<end, with: [])
    }
    // If the file has no trailing line break, also remove the line break before the `sops` block, unless that line
    // break is part of a block scalar's value.
    let keepsBreak = trailingBlockScalar(document).map {
      YAMLScalar(text: body.text).chomping(tree.nodes[$0].start) != UInt8(ascii: "-")
    }
    splices.replace(
      (keepsBreak == true ? start : layout.offsetBeforeLineBreak(start))..<end, with: [])
  }

  // MARK: Flow style

  func jsonWriter(_ document: TextTree.Document) -> JSONWriter {
    let root = tree.nodes[document.root]
    let first = root.next > document.root + 1 ? tree.nodes[document.root + 1].start : root.end - 1
    let inner = layout.bytes[(root.start + 1)..<first]
    guard let lineBreak = inner.lastIndex(of: 0x0A) else {
      let isEmpty = root.next == document.root + 1
      return JSONWriter(
        indentUnit: isEmpty ? [0x09] : nil, lineBreak: layout.lineBreak)
    }
    let indentUnit = Array(inner[(lineBreak + 1)...].prefix { $0 == 0x20 || $0 == 0x09 })
    return JSONWriter(indentUnit: indentUnit, lineBreak: layout.lineBreak)
  }

  private mutating func insertIntoFlowMapping(
    _ metadata: MetadataValue, _ document: TextTree.Document
  ) {
    let root = tree.nodes[document.root]
    let writer = jsonWriter(document)
    let member =
      writer.lineBreakAndIndent(1) + writer.member(Self.metadataField(metadata), level: 1)
    guard root.next > document.root + 1 else {
      let inside = (root.start + 1)..<(root.end - 1)
      return splices.replace(inside, with: member + writer.lineBreakAndIndent(0))
    }
    var last = document.root + 1
    while tree.nodes[last].next < root.next { last = tree.nodes[last].next }
    splices.insert(
      Array((writer.indentUnit == nil ? ", " : ",").utf8) + member, at: tree.nodes[last].end)
  }

  private mutating func removeFromFlowMapping(_ key: Int, _ document: TextTree.Document) {
    let root = tree.nodes[document.root]
    let value = tree.nodes[tree.nodes[key].next]
    if key > document.root + 1 {
      var before = document.root + 1
      while tree.nodes[before].next < key { before = tree.nodes[before].next }
      return splices.replace(tree.nodes[before].end..<value.end, with: [])
    }
    if value.next < root.next {
      return splices.replace(tree.nodes[key].start..<tree.nodes[value.next].start, with: [])
    }
    splices.replace((root.start + 1)..<(root.end - 1), with: [])
  }
}
