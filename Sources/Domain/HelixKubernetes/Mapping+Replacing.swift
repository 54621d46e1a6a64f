package import HelixModel

extension Mapping {
  /// Returns a copy with the value at a key path replaced, or removed if `node` is nil.
  ///
  /// A missing parent is not created.
  package func replacing(_ path: [String], with node: YAMLNode?) -> Mapping {
    guard let key = path.first else { return self }
    var copy = self
    if path.count > 1 {
      guard var parent = entry(key), let inner = parent.value.mapping else { return self }
      parent.value.value = .mapping(inner.replacing(Array(path.dropFirst()), with: node))
      copy.set(parent)
    } else if let node {
      copy.set(Entry(key: key, keyLocation: node.location, value: node))
    } else {
      copy = Mapping(entries.filter { $0.key != key })
    }
    return copy
  }
}
