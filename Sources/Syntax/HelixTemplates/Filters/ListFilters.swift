internal import HelixModel

extension Filter {
  static let listFilters: [Filter] = [
    Filter("length", takesSecrets: true) { use throws(TemplateError) in .integer(try length(use)) },
    Filter("first", takesSecrets: true) { use throws(TemplateError) in try firstOrLast(use, \.first)
    },
    Filter("last", takesSecrets: true) { use throws(TemplateError) in try firstOrLast(use, \.last)
    },
    Filter("join", ["d"], takesSecrets: true) { use throws(TemplateError) in try joined(use) },
    Filter("unique", ["case_sensitive"]) { use throws(TemplateError) in try unique(use) },
    Filter("sort", ["reverse", "case_sensitive"]) { use throws(TemplateError) in try sorted(use) },
  ]

  private static func joined(_ use: Invocation) throws(TemplateError) -> Value {
    let separator = try SecretText.text(of: use.arguments[0] ?? .text(""))
    var texts: [TemplateText] = []
    for element in try use.elements() {
      if !texts.isEmpty { texts.append(separator) }
      texts.append(try SecretText.text(of: element))
    }
    return try SecretText.joined(texts)
  }

  private static func length(_ use: Invocation) throws(TemplateError) -> Int {
    switch use.value {
    case .list(let list): return list.count
    case .mapping(let mapping): return mapping.entries.count
    case .text(let text): return text.unicodeScalars.count
    default:
      try SecretText.rejectSecrets([use.value])
      throw TemplateError(
        "\(use.value.typeName) has no length", remedy: "use this filter on a list or a string")
    }
  }

  private static func firstOrLast(
    _ use: Invocation, _ choose: ([Value]) -> Value?
  ) throws(TemplateError) -> Value {
    guard let element = choose(try use.elements()) else {
      throw TemplateError(
        "the sequence is empty", remedy: "check its length first, or add an element")
    }
    return element
  }

  private static func unique(_ use: Invocation) throws(TemplateError) -> Value {
    // Bucket by hash to avoid a quadratic number of comparisons.
    var seen: [Int: [Value]] = [:]
    var kept: [Value] = []
    let caseSensitive = try use.isTrue(0)
    for element in try use.elements() {
      let key = comparisonKey(element, caseSensitive: caseSensitive)
      let hash = Operators.hash(of: key)
      guard seen[hash]?.contains(where: { Operators.areEqual($0, key) }) != true else { continue }
      seen[hash, default: []].append(key)
      kept.append(element)
    }
    return use.list(kept)
  }

  /// Implements the `sort` filter with a merge sort, which is stable like Python's sort.
  private static func sorted(_ use: Invocation) throws(TemplateError) -> Value {
    let caseSensitive = try use.isTrue(1)
    var pairs: [(key: Value, value: Value)] = try use.elements().map {
      (comparisonKey($0, caseSensitive: caseSensitive), $0)
    }
    let reverse = try use.isTrue(0)
    pairs = try mergeSorted(pairs[...]) { left, right throws(TemplateError) in
      reverse ? try Operators.isLess(left, right) : try Operators.isLess(right, left)
    }
    return use.list(pairs.map(\.value))
  }

  private static func mergeSorted(
    _ pairs: ArraySlice<(key: Value, value: Value)>,
    isAfter: (Value, Value) throws(TemplateError) -> Bool
  ) throws(TemplateError) -> [(key: Value, value: Value)] {
    guard pairs.count > 1 else { return Array(pairs) }
    let middle = pairs.startIndex + pairs.count / 2
    let left = try mergeSorted(pairs[..<middle], isAfter: isAfter)
    let right = try mergeSorted(pairs[middle...], isAfter: isAfter)
    var result: [(key: Value, value: Value)] = []
    var (first, second) = (0, 0)
    while first < left.count, second < right.count {
      if try isAfter(left[first].key, right[second].key) {
        result.append(right[second])
        second += 1
      } else {
        result.append(left[first])
        first += 1
      }
    }
    return result + left[first...] + right[second...]
  }

  /// Returns Jinja2's comparison key, which lowercases strings unless `caseSensitive` is set.
  private static func comparisonKey(_ value: Value, caseSensitive: Bool) -> Value {
    guard !caseSensitive, case .text(let text) = value else { return value }
    return .text(text.lowercased())
  }
}

extension Filter.Invocation {
  fileprivate func list(_ values: [Value]) -> Value {
    .list(values.map { YAMLNode($0, at: location) })
  }
}
