package import HelixModel
package import HelixSpec

/// A value in a generated Kubernetes object, written as Swift literals; keys keep their order.
package indirect enum ManifestValue: Sendable {
  case text(String)
  case number(Int)
  case bool(Bool)
  case list([ManifestValue])
  case fields([(String, ManifestValue)])
  /// A value from a user's file, unchanged.
  case node(YAMLNode)
  /// A placeholder that omits the field from the output.
  case absent

  /// Returns the value as YAML, with the same location for every generated node.
  package func node(at location: SourceLocation) -> YAMLNode {
    switch self {
    case .text(let text): YAMLNode(.text(text), at: location)
    case .number(let number): YAMLNode(.integer(number), at: location)
    case .bool(let flag): YAMLNode(.bool(flag), at: location)
    case .list(let elements): YAMLNode(.list(elements.map { $0.node(at: location) }), at: location)
    case .fields: YAMLNode(.mapping(mapping(at: location)), at: location)
    case .node(let node): node
    case .absent: YAMLNode(.null, at: location)
    }
  }

  /// Converts the fields to a mapping, omitting `.absent` values.
  func mapping(at location: SourceLocation) -> Mapping {
    guard case .fields(let fields) = self else { return Mapping() }
    var mapping = Mapping()
    for (key, value) in fields {
      if case .absent = value { continue }
      mapping.set(.init(key: key, keyLocation: location, value: value.node(at: location)))
    }
    return mapping
  }
}

extension ManifestValue: ExpressibleByStringLiteral, ExpressibleByStringInterpolation,
  ExpressibleByIntegerLiteral, ExpressibleByBooleanLiteral, ExpressibleByArrayLiteral,
  ExpressibleByDictionaryLiteral
{
  package init(stringLiteral text: String) { self = .text(text) }
  package init(integerLiteral number: Int) { self = .number(number) }
  package init(booleanLiteral flag: Bool) { self = .bool(flag) }
  package init(arrayLiteral elements: ManifestValue...) { self = .list(elements) }
  package init(dictionaryLiteral fields: (String, ManifestValue)...) { self = .fields(fields) }
}

extension ManifestValue {
  /// Returns an object with these fields and the given type and metadata.
  package func object(
    _ apiVersion: String, _ kind: String, _ name: String, in namespace: String? = nil,
    labels: ManifestValue = .absent, annotations: ManifestValue = .absent,
    at location: SourceLocation
  ) -> ManifestObject {
    let head: [(String, ManifestValue)] = [
      ("apiVersion", .text(apiVersion)), ("kind", .text(kind)),
      (
        "metadata",
        [
          "name": .text(name), "namespace": namespace.map(ManifestValue.text) ?? .absent,
          "labels": labels, "annotations": annotations,
        ]
      ),
    ]
    let rest = if case .fields(let fields) = self { fields } else { [(String, ManifestValue)]() }
    return ManifestObject(
      apiVersion: apiVersion, kind: kind, namespace: namespace, name: name,
      body: ManifestValue.fields(head + rest).mapping(at: location), location: location)
  }
}
