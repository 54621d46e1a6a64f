package import HelixModel
import HelixRE2

extension SOPSConfig {
  /// A diagnostic for each rule whose files all match an earlier rule; it is an error if values stay in plaintext.
  package var unreachableRuleProblems: [Diagnostic] {
    let rules: [CreationRule] = rules ?? []
    return rules.indices.compactMap { (index: Int) -> Diagnostic? in
      let rule: CreationRule = rules[index]
      guard let earlier = rules[..<index].first(where: { $0.matchesAllFiles(of: rule) })
      else { return nil }
      let leavesPlaintext: Bool = earlier.selection != nil && earlier.selection != rule.selection
      return Diagnostic(
        "creation rule \(rule.number) can never apply",
        reason:
          "SOPS uses the first rule that matches, and rule \(earlier.number) matches all of its files"
          + (leavesPlaintext
            ? "; the values that only rule \(rule.number) selects stay in plaintext" : ""),
        remedy: "merge the two rules, or put the more specific one first", at: rule.location,
        severity: leavesPlaintext ? .error : .warning)
    }
  }
}

extension CreationRule {
  fileprivate func matchesAllFiles(of other: CreationRule) -> Bool {
    // This pattern may exclude any character that it names, or one that it does not.
    Set(("q_-." + (pathPattern?.text ?? "")).unicodeScalars).allSatisfy {
      (filler: Unicode.Scalar) in
      SamplePaths(filler: filler).matching(other.pathPattern)?.allSatisfy {
        pathPattern?.matches($0) ?? true
      } ?? false
    }
  }
}

/// Generates paths that a regular expression matches, with each of its alternatives and several fillers for a wildcard.
private struct SamplePaths {
  private static let limit: Int = 20_000

  /// The character that is tried first for a wildcard.
  let filler: Unicode.Scalar

  /// Returns nil if the pattern has too many variants, or syntax that is not supported here.
  func matching(_ pattern: RE2Pattern?) -> [String]? {
    let text: String = pattern?.text ?? ""
    let paths: [String] = (variants(of: text[...]) ?? []).flatMap { (path: String) -> [String] in
      // Each end that is not anchored can continue.
      ["", "Zq/"].flatMap { [$0 + path, $0 + path + "Zq"] }
    }.filter { pattern?.matches($0) ?? true }
    return paths.isEmpty ? nil : paths
  }

  private func variants(of pattern: Substring) -> [String]? {
    let term = #/(\\.|\[(?:\\.|[^\]])+\]|\((?:\\.|[^()])*\)|.)([*+?]*)/#
    var finished: [String] = []
    var paths: [String] = [""]
    for match in pattern.matches(of: term) {
      if match.1 == "|" {
        (finished, paths) = (finished + paths, [""])
        continue
      }
      guard var parts = variants(ofAtom: match.1) else { return nil }
      if match.2.contains(where: { $0 != "?" }) { parts = [parts[0], parts.joined()] }
      if ["*", "?"].contains(match.2.first) { parts.append("") }
      guard paths.count * parts.count <= Self.limit else { return nil }
      paths = paths.flatMap { (path: String) -> [String] in parts.map { path + $0 } }
    }
    return finished + paths
  }

  private func variants(ofAtom atom: Substring) -> [String]? {
    if atom == "^" || atom == "$" { return [""] }
    if atom.count > 1, atom.first == "(" {
      let body: Substring = atom.dropFirst().dropLast().trimmingPrefix("?:")
      return body.first == "?" ? nil : variants(of: body)
    }
    guard atom != "{", let pattern = try? RE2Pattern(String(atom), isAnchored: true) else {
      return nil
    }
    let characters: [String] = ("\(filler)Z0/" + atom).map(String.init).uniqued().filter(
      pattern.matches)
    return characters.isEmpty ? nil : characters
  }
}
