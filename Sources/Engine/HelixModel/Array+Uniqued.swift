extension Array where Element: Hashable {
  /// Returns the first occurrence of each element, in order.
  package func uniqued() -> [Element] {
    guard count > 1 else { return self }
    var seen: Set<Element> = []
    return filter { seen.insert($0).inserted }
  }
}
