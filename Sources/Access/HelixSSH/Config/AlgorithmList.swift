import HelixModel

/// An ssh_config algorithm list, which either replaces or modifies the default list.
struct AlgorithmList: Hashable, Sendable {
  private enum Change: Unicode.Scalar { case add = "+", remove = "-", prefer = "^" }

  private let change: Change?
  private let patterns: [String]
  /// The original text of the list.
  let text: String

  /// Parses an algorithm list.
  ///
  /// Returns nil if the list is empty. Also returns nil for a negated pattern, unless the list starts with `-`.
  init?(_ text: String) {
    self.text = text
    change = text.first.flatMap(Change.init)
    patterns = (change == nil ? text[...] : text.dropFirst()).split(separator: ",").map(String.init)
    guard !patterns.isEmpty else { return nil }
    guard change == .remove || !patterns.contains(where: { $0.hasPrefix("!") }) else { return nil }
  }

  /// Returns the result of applying the list to the defaults, in order of preference.
  func applied(to defaults: [String], known: [String]) -> [String] {
    let wanted: [String]
    switch change {
    case .remove:
      return defaults.filter { ConfigPattern.evaluate(patterns, $0) != .matches }
    case .add: wanted = defaults + patterns
    case .prefer: wanted = patterns + defaults
    case nil: wanted = patterns
    }
    var chosen: [String] = []
    for pattern in wanted {
      for name in known where ConfigPattern.matches(pattern, name) && !chosen.contains(name) {
        chosen.append(name)
      }
    }
    return chosen
  }
}

/// A host's configured algorithm lists, by purpose.
///
/// If a purpose has no list, the default algorithms are used.
typealias AlgorithmChoice = [Algorithms.Purpose: AlgorithmList]

extension AlgorithmChoice {
  /// Returns the default algorithms for a purpose, filtered and reordered by the configured list.
  func applied(_ purpose: Algorithms.Purpose, to defaults: [String]) -> [String] {
    self[purpose]?.applied(to: defaults, known: defaults) ?? defaults
  }

  /// A message for each configured list that excludes all algorithms supported by libssh2.
  var unsupportedChoices: [String] {
    Algorithms.Purpose.allCases.compactMap { purpose in
      guard let list = self[purpose] else { return nil }
      let usable = applied(purpose, to: purpose.defaults)
      guard Set(usable).isDisjoint(with: Algorithms.available[purpose] ?? []) else { return nil }
      return "\(purpose.keyword) \(list.text) leaves no algorithm that libssh2 supports"
    }
  }
}
