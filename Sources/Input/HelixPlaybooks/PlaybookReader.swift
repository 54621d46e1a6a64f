internal import HelixInventory
package import HelixModel
package import HelixSpec
internal import HelixTemplates

/// The command-line options that affect playbooks.
package struct PlaybookOptions: Sendable {
  /// `--limit`: a host pattern that narrows every play.
  package var limit: Located<String>?
  /// The tags from `--tags`; an empty list selects all tasks.
  package var tags: [String]
  /// The tags from `--skip-tags`.
  package var skipTags: [String]
  /// The variables from `-e`, which have the highest precedence.
  package var extraVariables: Mapping

  package init(
    limit: Located<String>? = nil, tags: [String] = [], skipTags: [String] = [],
    extraVariables: Mapping = Mapping()
  ) {
    self.limit = limit
    self.tags = tags
    self.skipTags = skipTags
    self.extraVariables = extraVariables
  }
}

/// Parses playbooks and renders their templates, producing the tasks and roles of each play.
package struct PlaybookReader: Sendable {
  private let inventory: Inventory
  private let catalogue: ModuleCatalogue
  private let sources: any SourceReader
  private let options: PlaybookOptions

  package init(
    inventory: Inventory, catalogue: ModuleCatalogue, sources: any SourceReader,
    options: PlaybookOptions = PlaybookOptions()
  ) {
    self.inventory = inventory
    self.catalogue = catalogue
    self.sources = sources
    self.options = options
  }

  /// Reads the playbooks and returns their plays in order, filtered by `--limit` and tags.
  ///
  /// The warnings and the inventory's connection settings reflect the variable files next to the playbooks.
  ///
  /// - Throws: all independent errors, even in plays excluded by tags.
  package func read(
    _ paths: [String]
  ) throws(Diagnostics) -> (plays: [PlayCall], warnings: [Diagnostic], inventory: Inventory) {
    let problems = ProblemCollector()
    var context = PlaybookContext(
      catalogue: catalogue, sources: SourceFiles(sources), problems: problems)
    var loader = PlaybookLoader(context)
    let selection = selection(problems)
    var seen: [String: Inventory.PlaybookView] = [:]
    var scopes: [String: InventoryScope] = [:]
    var noted: Set<String> = []
    var playCalls: [PlayCall] = []
    var warnings: [Diagnostic] = []
    for (playbook, path) in paths.enumerated() {
      let entries = loader.plays(of: path)
      let known = entries.prefix { !$0.followsUnresolvedImport }.count
      for (number, entry) in entries.enumerated() {
        let folder = FilePath.folder(of: entry.file)
        let own =
          seen[folder]?.inventory ?? inventory(besidePlaybooksIn: folder, problems, &warnings)
        seen[folder] = seen[folder] ?? (own, [])
        let scope = scopes[folder] ?? InventoryScope(own, extraVariables: options.extraVariables)
        scopes[folder] = scope
        let reading = PlayReader(
          entry,
          source: PlaySource(
            playbook: playbook, number: min(number, known), includesLaterPlays: number >= known),
          selection, scope, context)
        let isDelegated = playCalls.contains(where: \.isDelegated)
        guard let play = reading.playCall(afterOthers: isDelegated) else { continue }
        playCalls.append(play)
        seen[folder]?.hosts.formUnion(play.hosts)
        context.mayCreateGroups = context.mayCreateGroups || entry.mayCreateGroups
        if play.isDelegated, noted.insert(folder).inserted {
          context.sources.trackFiles(beside: folder)
        }
      }
    }
    let reached = problems.catchingAll { () throws(Diagnostics) in
      try inventory.withConnections(as: seen.sorted { $0.key < $1.key }.map(\.value))
    }
    try problems.throwIfAny()
    return (playCalls, warnings.uniqued(), reached ?? inventory)
  }

  /// Returns the inventory with a playbook directory's group_vars/ and host_vars/ applied.
  ///
  /// As in Ansible, an imported playbook uses its own directory, not the importing playbook's.
  private func inventory(
    besidePlaybooksIn folder: String, _ problems: ProblemCollector, _ warnings: inout [Diagnostic]
  ) -> Inventory {
    let seen = problems.catchingAll { () throws(Diagnostics) in
      try InventoryReader.inventory(
        inventory, besidePlaybooksIn: folder, reader: sources,
        extraVariables: options.extraVariables)
    }
    warnings += (seen?.warnings ?? []).dropFirst(inventory.warnings.count)
    return seen ?? inventory
  }

  private func selection(_ problems: ProblemCollector) -> PlaySelection {
    let tags = TagFilter(only: options.tags, skip: options.skipTags)
    var hosts: Set<HostName>?
    if let limit = options.limit {
      hosts = problems.catching { () throws(Diagnostic) in
        Set(try HostPattern(limit).select(from: inventory))
      }
    }
    return PlaySelection(inventory: inventory, limit: hosts, tags: tags)
  }
}

/// The state shared by all stages of reading playbooks.
struct PlaybookContext {
  let catalogue: ModuleCatalogue
  let sources: SourceFiles
  var problems: ProblemCollector
  /// Whether an earlier play may add hosts or groups at run time.
  var mayCreateGroups = false

  /// Parses the templates in a node.
  ///
  /// If parsing fails, this method records the errors and returns nil.
  func template(_ node: YAMLNode) -> TemplatedNode? {
    problems.catchingAll { () throws(Diagnostics) in
      try TemplatedNode(node, sources: sources.indexed)
    }
  }
}

/// The hosts and tasks that the options select.
struct PlaySelection {
  let inventory: Inventory
  /// The hosts selected by `--limit`; nil means all hosts.
  let limit: Set<HostName>?
  let tags: TagFilter

  /// Returns the hosts that match both the pattern and `--limit`.
  func hosts(of pattern: HostPattern) throws(Diagnostic) -> [HostName] {
    let hosts = try pattern.select(from: inventory)
    guard let limit else { return hosts }
    return hosts.filter(limit.contains)
  }
}

/// Filters tasks by `--tags` and `--skip-tags`, following Ansible's rules.
struct TagFilter {
  private static let untagged: Set<String> = ["untagged"]

  private let only: Set<String>
  private let skip: Set<String>

  init(only: [String], skip: [String]) {
    let wanted = Set(only.flatMap(ArgumentCoercion.splitAtCommas))
    self.only = wanted.isEmpty ? ["all"] : wanted
    self.skip = Set(skip.flatMap(ArgumentCoercion.splitAtCommas))
  }

  /// Returns whether a task or role with these tags runs.
  func selects(_ tags: Set<String>) -> Bool {
    let tags = tags.isEmpty ? Self.untagged : tags
    return isWanted(tags) && !isSkipped(tags)
  }

  private func isWanted(_ tags: Set<String>) -> Bool {
    if tags.contains("always") || !tags.isDisjoint(with: only) { return true }
    guard !tags.contains("never") else { return false }
    return only.contains("all") || only.contains("tagged") && tags != Self.untagged
  }

  private func isSkipped(_ tags: Set<String>) -> Bool {
    if skip.contains("all") { return !tags.contains("always") || skip.contains("always") }
    return !tags.isDisjoint(with: skip) || skip.contains("tagged") && tags != Self.untagged
  }
}

/// Collects errors, merging the same error from multiple hosts.
final class ProblemCollector {
  private struct Key: Hashable {
    var location: SourceLocation?
    var summary: String
  }

  private struct Entry {
    var diagnostic: Diagnostic
    /// The affected hosts; empty if the error is not host-specific.
    var hosts: [HostName]
  }

  private var entries: [Entry] = []
  private var positions: [Key: Int] = [:]

  func add(_ diagnostic: Diagnostic, on host: HostName? = nil) {
    let key = Key(location: diagnostic.location, summary: diagnostic.summary)
    if let position = positions[key] {
      if let host, !entries[position].hosts.contains(host) { entries[position].hosts.append(host) }
    } else {
      positions[key] = entries.count
      entries.append(Entry(diagnostic: diagnostic, hosts: host.map { [$0] } ?? []))
    }
  }

  func add(_ diagnostics: Diagnostics) {
    for diagnostic in diagnostics.all { add(diagnostic) }
  }

  /// Returns the result of `work`, or records its error and returns nil.
  func catching<Result>(_ work: () throws(Diagnostic) -> Result) -> Result? {
    do { return try work() } catch {
      add(error)
      return nil
    }
  }

  /// Returns the result of `work`, or records its errors and returns nil.
  func catchingAll<Result>(_ work: () throws(Diagnostics) -> Result) -> Result? {
    do { return try work() } catch {
      add(error)
      return nil
    }
  }

  /// The errors, in the order in which they were found.
  var all: [Diagnostic] { entries.map(Self.annotatedWithHosts) }

  func throwIfAny() throws(Diagnostics) {
    guard !entries.isEmpty else { return }
    throw Diagnostics(all)
  }

  private static func annotatedWithHosts(_ entry: Entry) -> Diagnostic {
    guard let first = entry.hosts.first else { return entry.diagnostic }
    var diagnostic = entry.diagnostic
    let others = entry.hosts.count - 1
    let seen =
      switch others {
      case 0: "occurs on \(first)"
      case 1: "occurs on \(first) and \(entry.hosts[1])"
      default: "occurs on \(first) and \(others) other hosts"
      }
    diagnostic.reason = diagnostic.reason.map { "\($0); \(seen)" } ?? seen
    return diagnostic
  }
}
