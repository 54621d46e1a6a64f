import HelixModel

/// Wildcard matching for ssh_config and known_hosts patterns.
enum ConfigPattern {
  /// The result of matching a name against a pattern list.
  enum Verdict { case matches, excluded, noMatch }

  /// Returns whether a pattern matches the whole name; `*` matches any text and `?` matches one character.
  ///
  /// Backtracks only to the last `*`, so that no pattern takes exponential time.
  static func matches(_ pattern: String, _ name: String) -> Bool {
    let pattern = Array(pattern.utf8)
    let name = Array(name.utf8)
    var (at, position) = (0, 0)
    var retry: (at: Int, position: Int)?
    while position < name.count {
      if at < pattern.count, pattern[at] == UInt8(ascii: "*") {
        retry = (at, position)
        at += 1
      } else if at < pattern.count,
        pattern[at] == UInt8(ascii: "?") || pattern[at] == name[position]
      {
        at += 1
        position += 1
      } else if let last = retry {
        retry = (last.at, last.position + 1)
        at = last.at + 1
        position = last.position + 1
      } else {
        return false
      }
    }
    return pattern[at...].allSatisfy { $0 == UInt8(ascii: "*") }
  }

  /// Matches a name against a pattern list.
  ///
  /// If a negated (`!`) pattern matches, the name is excluded regardless of the other patterns.
  static func evaluate(_ patterns: [String], _ name: String) -> Verdict {
    var verdict = Verdict.noMatch
    for pattern in patterns {
      if pattern.hasPrefix("!") {
        if matches(String(pattern.dropFirst()), name) { return .excluded }
      } else if matches(pattern, name) {
        verdict = .matches
      }
    }
    return verdict
  }

  /// Matches a name against a comma-separated pattern list.
  static func evaluate(_ list: String, _ name: String) -> Verdict {
    evaluate(list.split(separator: ",", omittingEmptySubsequences: false).map(String.init), name)
  }

  /// Matches a hostname against a comma-separated pattern list, ignoring case.
  static func evaluate(host list: String, _ name: String) -> Verdict {
    evaluate(list.lowercased(), name.lowercased())
  }
}
