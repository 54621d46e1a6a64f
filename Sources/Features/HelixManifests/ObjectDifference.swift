import HelixKubernetes
package import HelixModel
package import HelixPlan

/// The field-by-field difference between two states of an object, ignoring server-maintained fields.
package struct ObjectDifference {
  private static let maxInlineLength = 100
  /// Metadata fields that the API server maintains.
  private static let serverMetadataFields: Set<String> = [
    "managedFields", "resourceVersion", "generation", "uid", "creationTimestamp", "selfLink",
  ]

  /// Counters that the API server and its controllers maintain.
  private static let counterPaths: Set<String> = [
    "metadata.annotations[deployment.kubernetes.io/revision]",
    "metadata.annotations[deprecated.daemonset.template.generation]",
  ]

  private var fields: [FieldChange] = []

  /// Returns the changes from `live` to `wanted`, or the whole manifest if `live` is nil.
  package static func between(_ live: Mapping?, _ wanted: Mapping) -> [FieldChange] {
    guard let live else {
      guard !wanted.isEmpty else { return [] }
      return [FieldChange("manifest", diff: unifiedDiff(from: "", to: ManifestText.write(wanted)))]
    }
    var difference = ObjectDifference()
    difference.collectEntryDifferences("", live, wanted)
    return difference.fields.filter { !counterPaths.contains($0.name) }
  }

  /// Returns an object without its server-maintained fields, so that equivalent objects are equal.
  static func withoutServerFields(of object: Mapping) -> Mapping {
    var kept = Mapping()
    for var entry in object.entries where entry.key != "status" {
      if entry.key == "metadata", let metadata = entry.value.mapping {
        entry.value.value = .mapping(Self.withoutServerMetadata(metadata))
      }
      kept.set(entry)
    }
    return kept
  }

  private static func withoutServerMetadata(_ metadata: Mapping) -> Mapping {
    var kept = Mapping()
    for var entry in metadata.entries where !serverMetadataFields.contains(entry.key) {
      if entry.key == "annotations", let annotations = entry.value.mapping {
        let others = annotations.entries.filter { $0.key != LiveSecret.lastAppliedAnnotation }
        guard !others.isEmpty else { continue }
        entry.value.value = .mapping(Mapping(others))
      }
      kept.set(entry)
    }
    return kept
  }
}

extension ObjectDifference {
  private mutating func collectDifferences(_ path: String, _ old: YAMLNode?, _ new: YAMLNode?) {
    if let old, let new, old.value == new.value { return }
    switch (old?.value, new?.value) {
    case (.mapping(let old), .mapping(let new)): collectEntryDifferences(path, old, new)
    case (nil, .mapping(let new)) where !new.isEmpty: collectEntryDifferences(path, Mapping(), new)
    case (.mapping(let old), nil) where !old.isEmpty: collectEntryDifferences(path, old, Mapping())
    case (.list(let old), .list(let new)): collectElementDifferences(path, old, new)
    case (nil, .list(let new)) where Self.containsMapping(new):
      collectElementDifferences(path, [], new)
    case (.list(let old), nil) where Self.containsMapping(old):
      collectElementDifferences(path, old, [])
    default: add(path, old, new)
    }
  }

  private mutating func collectEntryDifferences(_ path: String, _ old: Mapping, _ new: Mapping) {
    for key in Set(old.keys + new.keys).sorted() {
      collectDifferences(Self.childPath(path, key), old[key], new[key])
    }
  }

  private mutating func collectElementDifferences(
    _ path: String, _ old: [YAMLNode], _ new: [YAMLNode]
  ) {
    if let before = Self.indexByName(old), let after = Self.indexByName(new) {
      for name in before.names + after.names.filter({ before.nodes[$0] == nil }) {
        collectDifferences("\(path)[\(name)]", before.nodes[name], after.nodes[name])
      }
      let common = before.names.filter { after.nodes[$0] != nil }
      let moved = after.names.filter { before.nodes[$0] != nil }
      guard common != moved else { return }
      fields.append(
        FieldChange(
          "order of \(path)", before: common.joined(separator: ", "),
          after: moved.joined(separator: ", ")))
    } else if Self.containsMapping(old + new) {
      for number in 0..<max(old.count, new.count) {
        collectDifferences(
          "\(path)[\(number)]", old.count > number ? old[number] : nil,
          new.count > number ? new[number] : nil)
      }
    } else {
      let location = SourceLocation(file: "object", line: 1, column: 1)
      add(path, YAMLNode(.list(old), at: location), YAMLNode(.list(new), at: location))
    }
  }

  private static func containsMapping(_ nodes: [YAMLNode]) -> Bool {
    nodes.contains { $0.mapping != nil }
  }

  /// Indexes the elements by name; returns nil unless each is a mapping with a unique name.
  private static func indexByName(_ nodes: [YAMLNode]) -> (
    names: [String], nodes: [String: YAMLNode]
  )? {
    let names = nodes.compactMap { $0.mapping?["name"]?.text }
    guard names.count == nodes.count, Set(names).count == names.count else { return nil }
    return (names, Dictionary(zip(names, nodes), uniquingKeysWith: { first, _ in first }))
  }

  private mutating func add(_ path: String, _ old: YAMLNode?, _ new: YAMLNode?) {
    let before = old.map(Self.displayValue)
    let after = new.map(Self.displayValue)
    if [before, after].contains(where: { Self.isLong($0) }) {
      fields.append(
        FieldChange(path, diff: unifiedDiff(from: before ?? "", to: after ?? "")))
    } else {
      fields.append(FieldChange(path, before: before, after: after))
    }
  }

  private static func isLong(_ text: String?) -> Bool {
    guard let text else { return false }
    return text.utf8.count > maxInlineLength || text.utf8.contains(UInt8(ascii: "\n"))
  }

  private static func displayValue(_ node: YAMLNode) -> String {
    if let text = node.text { return text.isEmpty ? "\"\"" : text }
    if let list = node.list, !containsMapping(list) {
      return "[\(list.map(displayValue).joined(separator: ", "))]"
    }
    return JSONText.write(node)
  }

  /// Appends a key to a path; keys such as `app.kubernetes.io/name` are enclosed in brackets.
  private static func childPath(_ path: String, _ key: String) -> String {
    guard key.allSatisfy({ $0.isLetter || $0.isNumber || $0 == "-" || $0 == "_" }) else {
      return "\(path)[\(key)]"
    }
    return path.isEmpty ? key : "\(path).\(key)"
  }
}

extension ObjectDifference {
  /// Returns an object without its API version, kind, name and namespace.
  package static func withoutIdentity(in body: Mapping) -> Mapping {
    var written = Mapping()
    for var entry in body.entries where !["apiVersion", "kind"].contains(entry.key) {
      if entry.key == "metadata", let metadata = entry.value.mapping {
        let rest = metadata.entries.filter { !["name", "namespace"].contains($0.key) }
        guard !rest.isEmpty else { continue }
        entry.value.value = .mapping(Mapping(rest))
      }
      written.set(entry)
    }
    return written
  }

  /// Returns whether a mapping contains a non-null scalar at any depth.
  static func containsValue(_ mapping: Mapping) -> Bool {
    mapping.entries.contains { containsValue($0.value) }
  }

  private static func containsValue(_ node: YAMLNode) -> Bool {
    switch node.value {
    case .mapping(let mapping): containsValue(mapping)
    case .list(let elements): elements.contains(where: containsValue)
    case .null: false
    case .bool, .integer, .number, .text, .sensitive: true
    }
  }
}
