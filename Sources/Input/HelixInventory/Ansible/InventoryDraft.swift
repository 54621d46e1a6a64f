internal import HelixModel

/// The groups and hosts collected while parsing hosts files.
struct InventoryDraft {
  struct Group {
    var name: String
    var location: SourceLocation?
    var children: [String] = []
    var parents: [String] = []
    var hosts: [HostName] = []
    var variables = Mapping()
    /// The value of `ansible_group_priority`.
    ///
    /// Among groups of equal depth, the higher priority takes precedence.
    var priority = 1
    /// The length of the longest path from `all`.
    var depth = 0
  }

  struct Host {
    var name: HostName
    var location: SourceLocation
    var variables = Mapping()
    /// The groups that list the host directly.
    var groups: [String] = []
  }

  static let all = "all"
  static let ungrouped = "ungrouped"

  private(set) var groups: [String: Group] = [:]
  /// The group names in order of first appearance.
  private(set) var groupNames: [String] = []
  private(set) var hosts: [HostName: Host] = [:]
  private(set) var hostNames: [HostName] = []
  var problems: [Diagnostic] = []
  var warnings: [Diagnostic] = []
  private var entryCount: Int = 0

  var hasTooManyHosts: Bool { entryCount > HostRange.maxNames }

  init() {
    addGroup(Self.all, at: nil)
    addGroup(Self.ungrouped, at: nil)
    link(Self.all, to: Self.ungrouped)
  }

  mutating func addGroup(_ name: String, at location: SourceLocation?) {
    if groups[name] == nil {
      groups[name] = Group(name: name, location: location)
      groupNames.append(name)
    } else if groups[name]?.location == nil {
      groups[name]?.location = location
    }
  }

  /// Adds a child group, or records a problem if that would create a cycle.
  mutating func addChild(_ child: String, to parent: String, at location: SourceLocation) {
    guard child != parent, !isAncestor(child, of: parent) else {
      problems.append(
        Diagnostic(
          child == parent
            ? "the group \"\(child)\" is its own child"
            : "the group \"\(child)\" is already an ancestor of \"\(parent)\"",
          reason: "groups cannot contain themselves, directly or indirectly",
          remedy: "remove one of the two children: entries", at: location))
      return
    }
    link(parent, to: child)
  }

  /// Expands the ranges in a host entry, within the limit for the whole inventory.
  mutating func expand(_ text: Located<String>) throws(Diagnostic) -> (
    names: [HostName], variables: Mapping
  ) {
    guard !hasTooManyHosts else { return ([], Mapping()) }
    let hosts = try HostRange.expand(text)
    entryCount += hosts.names.count
    guard !hasTooManyHosts else {
      throw Diagnostic(
        "the inventory lists more than \(HostRange.maxNames) hosts",
        reason: "a host counts once for each group that lists it",
        remedy: "check the start and end of each range",
        at: text.location)
    }
    return hosts
  }

  mutating func addHost(_ name: HostName, to group: String, at location: SourceLocation) {
    if hosts[name] == nil {
      hosts[name] = Host(name: name, location: location)
      hostNames.append(name)
    }
    guard hosts[name]?.groups.contains(group) == false else { return }
    hosts[name]?.groups.append(group)
    groups[group]?.hosts.append(name)
  }

  mutating func setVariables(_ variables: Mapping, ofHost name: HostName) {
    guard !variables.isEmpty, let known = hosts[name]?.variables else { return }
    hosts[name]?.variables = known.merging(variables)
  }

  mutating func setVariables(_ variables: Mapping, ofGroup name: String) {
    guard let known = groups[name]?.variables else { return }
    var others = Mapping()
    for entry in variables.entries {
      if entry.key == "ansible_group_priority" {
        setPriority(entry.value, ofGroup: name)
      } else {
        others.set(entry)
      }
    }
    groups[name]?.variables = known.merging(others)
  }

  private mutating func setPriority(_ value: YAMLNode, ofGroup name: String) {
    guard case .integer(let priority) = value.value else {
      problems.append(
        Diagnostic(
          "ansible_group_priority must be an integer, not \(value.value.typeName)",
          remedy: "use a number, for example 10", at: value.location))
      return
    }
    groups[name]?.priority = priority
  }

  private mutating func link(_ parent: String, to child: String) {
    guard groups[child]?.parents.contains(parent) == false else { return }
    groups[parent]?.children.append(child)
    groups[child]?.parents.append(parent)
  }

  /// Returns whether the group `upper` is an ancestor of the group `lower`.
  ///
  /// To limit its cost, the search runs from both groups and stops as soon as either direction is exhausted.
  private func isAncestor(_ upper: String, of lower: String) -> Bool {
    // `reconcile` makes every group a descendant of `all`.
    guard upper != Self.all else { return true }
    var (upward, downward) = ([lower], [upper])
    var (above, below) = (Set<String>(), Set<String>())
    while visitNext(&upward, &above, along: \.parents),
      visitNext(&downward, &below, along: \.children)
    {}
    return above.contains(upper) || below.contains(lower)
  }

  /// Visits the next group in a graph search; returns false if no groups remain.
  private func visitNext(
    _ waiting: inout [String], _ found: inout Set<String>, along edges: (Group) -> [String]
  ) -> Bool {
    guard let next = waiting.popLast() else { return false }
    if found.insert(next).inserted { waiting += groups[next].map(edges) ?? [] }
    return true
  }
}

// MARK: - Reconciliation

extension InventoryDraft {
  /// Attaches top-level groups to `all`, populates `ungrouped` and computes depths, as Ansible does after parsing.
  mutating func reconcile() {
    for name in groupNames where name != Self.all && groups[name]?.parents.isEmpty == true {
      link(Self.all, to: name)
    }
    let lone = Set([Self.all, Self.ungrouped])
    for name in hostNames {
      let direct = Set(hosts[name]?.groups ?? [])
      if direct.isSubset(of: lone) {
        guard !direct.contains(Self.ungrouped) else { continue }
        hosts[name]?.groups.append(Self.ungrouped)
        groups[Self.ungrouped]?.hosts.append(name)
      } else if direct.contains(Self.ungrouped) {
        hosts[name]?.groups.removeAll { $0 == Self.ungrouped }
        groups[Self.ungrouped]?.hosts.removeAll { $0 == name }
      }
    }
    computeDepths()
    warnAboutHostsNamedLikeGroups()
  }

  /// Computes the depth of each group, visiting parents before their children.
  private mutating func computeDepths() {
    var unvisitedParents = groups.mapValues(\.parents.count)
    var waiting = [Self.all]
    while let name = waiting.popLast(), let parent = groups[name] {
      for child in parent.children {
        let depth = max(groups[child]?.depth ?? 0, parent.depth + 1)
        groups[child]?.depth = depth
        unvisitedParents[child]? -= 1
        if unvisitedParents[child] == 0 { waiting.append(child) }
      }
    }
  }

  private mutating func warnAboutHostsNamedLikeGroups() {
    for name in groupNames {
      guard let host = hosts[HostName(name)] else { continue }
      warnings.append(
        Diagnostic(
          "\"\(name)\" is the name of both a group and a host",
          reason:
            "the pattern \"\(name)\" selects only the host, but \"!\(name)\" excludes the group",
          remedy: "rename one of them", at: host.location, severity: .warning))
    }
  }

  /// Returns a host's groups and their ancestors, except `all`, from lowest to highest variable precedence.
  func groupsByPrecedence(of host: HostName) -> [String] {
    var waiting = hosts[host]?.groups ?? []
    var names: Set<String> = []
    while visitNext(&waiting, &names, along: \.parents) {}
    names.remove(Self.all)
    return names.compactMap { groups[$0] }
      .sorted { ($0.depth, $0.priority, $0.name) < ($1.depth, $1.priority, $1.name) }
      .map(\.name)
  }
}
