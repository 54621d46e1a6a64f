package import HelixModel
package import HelixSpec

/// A host pattern of a play, of `--limit` or of cluster.yaml, in Ansible's syntax.
///
/// The terms are `all`, `*`, names, globs, `~regex`, `group[0]`, `group[1:3]` and `group[-1]`, joined by `:` or
/// `,`. `&x` intersects with x, and `!x` excludes x. As in Ansible, plain terms apply first, then `&`, then `!`,
/// regardless of position. Unlike in Ansible, a name that matches nothing is an error: a misspelt `!x` would
/// otherwise select the hosts that it was meant to exclude.
package struct HostPattern: Sendable, Hashable {
  enum TermOperator: Sendable, Hashable { case plain, intersection, exclusion }

  enum Subscript: Sendable, Hashable {
    case index(Int)
    /// An inclusive range; a nil upper bound extends to the last host.
    case range(Int, Int?)
  }

  /// One part of a pattern.
  struct Term: Sendable, Hashable {
    var termOperator: TermOperator
    /// A name, a glob, or `~` and a regular expression.
    var expression: String
    var hostSubscript: Subscript?
    var location: SourceLocation
  }

  /// The pattern as written.
  package let text: Located<String>
  let terms: [Term]

  /// Parses a pattern.
  ///
  /// - Throws: a diagnostic for an empty pattern or term, or a malformed subscript or regular expression.
  package init(_ text: Located<String>) throws(Diagnostic) {
    self.text = text
    terms = try HostPatternParser(text).terms()
  }

  /// Returns the selected hosts in Ansible's order, without duplicates.
  ///
  /// - Throws: a diagnostic for an unknown name or an out-of-range subscript.
  package func select(from inventory: Inventory) throws(Diagnostic) -> [HostName] {
    var selected: [HostName] = []
    var known: Set<HostName> = []
    let lookup = HostLookup(inventory)
    if !terms.contains(where: { $0.termOperator == .plain }) {
      selected = lookup.hosts(ofGroup: "all")
    }
    for termOperator in [TermOperator.plain, .intersection, .exclusion] {
      for term in terms where term.termOperator == termOperator {
        let matched = try lookup.hosts(for: term)
        switch termOperator {
        case .plain: selected += matched.filter { known.insert($0).inserted }
        case .intersection: selected.removeAll { [set = Set(matched)] in !set.contains($0) }
        case .exclusion: selected.removeAll { [set = Set(matched)] in set.contains($0) }
        }
      }
    }
    return selected
  }
}

/// Resolves individual pattern terms against an inventory.
private struct HostLookup {
  /// The names that refer to the controller, unless the inventory defines a host with that name.
  private static let controllerNames: Set<String> = ["localhost", "127.0.0.1", "::1"]

  private let names: [HostName]
  private let knownHosts: Set<HostName>
  private let tree: GroupTree

  init(_ inventory: Inventory) {
    names = inventory.hosts.map(\.name)
    knownHosts = Set(names)
    tree = GroupTree(inventory.groups)
  }

  func hosts(ofGroup name: String) -> [HostName] { tree.hosts(of: name) }

  func hosts(for term: HostPattern.Term) throws(Diagnostic) -> [HostName] {
    // Prefer an exact host name over a group, but only for plain terms. Ansible first compares the whole term,
    // including any "!" or "&", with the host names.
    if term.termOperator == .plain, term.hostSubscript == nil,
      knownHosts.contains(HostName(term.expression))
    {
      return [HostName(term.expression)]
    }
    let matched = try matchingHosts(term)
    guard let hostSubscript = term.hostSubscript else { return matched }
    return try apply(hostSubscript, to: matched, of: term)
  }

  private func matchingHosts(_ term: HostPattern.Term) throws(Diagnostic) -> [HostName] {
    let expression = term.expression
    let test = try Self.nameMatcher(for: term)
    let groups = tree.names.filter(test)
    var matched = tree.hosts(ofEach: groups)
    // A plain name that matches a group is not also matched against hosts.
    let isPattern = expression.hasPrefix("~") || Glob.isPattern(expression)
    if groups.isEmpty || isPattern || expression.contains(".") {
      matched += names.filter { test($0.rawValue) }
    }
    if matched.isEmpty, groups.isEmpty {
      guard expression != "all", expression != "*" else { return [] }
      guard Self.controllerNames.contains(expression) else { throw unknownHostError(term) }
      return [.controller]
    }
    return matched.uniqued()
  }

  private static func nameMatcher(
    for term: HostPattern.Term
  ) throws(Diagnostic) -> (String) -> Bool {
    guard term.expression.hasPrefix("~") else {
      let glob = Glob(term.expression)
      return { glob.matches($0) }
    }
    let regex = try HostPatternParser.regex(term.expression.dropFirst(), at: term.location)
    return { regex.matches($0) }
  }

  private func apply(
    _ hostSubscript: HostPattern.Subscript, to hosts: [HostName], of term: HostPattern.Term
  ) throws(Diagnostic) -> [HostName] {
    switch hostSubscript {
    case .index(let index):
      let position = index < 0 ? hosts.count + index : index
      guard hosts.indices.contains(position) else {
        throw Diagnostic(
          "\"\(term.expression)\" has no host at index \(index)",
          reason: hosts.count == 1
            ? "it matches one host" : "it matches \(hosts.count) hosts, and indexes start at 0",
          remedy: "use an index within that range", at: term.location)
      }
      return [hosts[position]]
    case .range(let first, let last):
      let end = min(last ?? hosts.count - 1, hosts.count - 1)
      return first <= end ? Array(hosts[first...end]) : []
    }
  }

  private func unknownHostError(_ term: HostPattern.Term) -> Diagnostic {
    let expression = term.expression
    if expression.hasPrefix("~") || Glob.isPattern(expression) {
      return Diagnostic(
        "no host or group matches \"\(expression)\"",
        remedy: "list hosts and groups: \(.listHosts)", at: term.location)
    }
    let candidates = names.map(\.rawValue) + tree.names
    return Diagnostic(
      "unknown host or group \"\(expression)\"",
      reason: term.hostSubscript.map { _ in
        "numbers in brackets at the end select a group's hosts by position"
      },
      remedy: RoleNames.remedy(for: expression, among: Set(candidates).sorted())
        ?? "list hosts and groups: \(.listHosts)",
      at: term.location)
  }
}

extension HostPattern {
  /// Joins the patterns of a `hosts:` list; returns nil if the list is empty.
  ///
  /// - Throws: a diagnostic for a malformed pattern.
  package init?(joining patterns: [Located<String>]) throws(Diagnostic) {
    guard let first = patterns.first else { return nil }
    var terms: [Term] = []
    for pattern in patterns { terms += try HostPattern(pattern).terms }
    self.init(
      text: Located(patterns.map(\.value).joined(separator: ","), at: first.location),
      terms: terms)
  }

  private init(text: Located<String>, terms: [Term]) {
    self.text = text
    self.terms = terms
  }
}

/// The group hierarchy of an inventory, traversed in Ansible's order.
package struct GroupTree: Sendable {
  /// The group names in declaration order, with `all` and `ungrouped` first.
  package let names: [String]
  private let groups: [String: HelixSpec.Group]

  package init(_ groups: [HelixSpec.Group]) {
    names = groups.map(\.name)
    self.groups = Dictionary(groups.map { ($0.name, $0) }) { first, _ in first }
  }

  /// Returns the hosts of a group and its descendants in breadth-first order, without duplicates.
  package func hosts(of name: String) -> [HostName] { hosts(ofEach: [name]) }

  /// Returns the hosts of several groups in order, without duplicates.
  func hosts(ofEach names: [String]) -> [HostName] {
    var seen: Set<String> = []
    let ordered = names.flatMap { descendants(of: $0, seen: &seen) }
    return ordered.flatMap { groups[$0]?.hosts ?? [] }.uniqued()
  }

  func contains(_ name: String) -> Bool { groups[name] != nil }

  /// Returns a group and its descendants in breadth-first order, skipping the groups in `seen`.
  private func descendants(of name: String, seen: inout Set<String>) -> [String] {
    guard seen.insert(name).inserted else { return [] }
    var ordered = [name]
    var next = 0
    while next < ordered.count {
      for child in groups[ordered[next]]?.children ?? [] where seen.insert(child).inserted {
        ordered.append(child)
      }
      next += 1
    }
    return ordered
  }
}
