import HelixCluster
import HelixModel
import HelixPlan

/// Groups equivalent changes on several hosts, so that a plan shows them once.
///
/// Equivalent changes may differ in numbers and host names, but only if no two hosts share the differing value.
/// Example: `node-ip: 10.0.0.{11 … 13}`.
enum SharedChanges {
  /// A set of hosts and the changes that they share.
  struct Section {
    var scopes: [ResourceAddress.Scope]
    var changes: [SharedChange]

    /// The section heading, such as `worker-1 … worker-4 (4 hosts)`.
    var title: String {
      nameRanges(scopes.map(\.name)) + (scopes.count > 1 ? " (\(scopes.count) hosts)" : "")
    }

    var isHostSection: Bool { if case .host = scopes.first { true } else { false } }
  }

  /// Groups changes by the hosts that share them; the cluster and providers come last.
  static func sections(of plan: Plan) -> [Section] {
    let changes = plan.changes.filter(\.isDifference)
    var order: [ResourceAddress.Scope: Int] = [:]
    for change in changes where order[change.address.scope] == nil {
      order[change.address.scope] = order.count
    }
    let sections = sharedChanges(changes, servers: plan.serversWithServiceSteps).groups { change in
      change.scopes.sorted { order[$0, default: 0] < order[$1, default: 0] }
    }.map { Section(scopes: $0.key, changes: $0.elements) }
    return sections.filter(\.isHostSection) + sections.filter { !$0.isHostSection }
  }

  private static func sharedChanges(_ changes: [Change], servers: Set<HostName>) -> [SharedChange] {
    // Most changes are identical on all hosts, so group them first and render one per group.
    let equal = changes.groups { Content($0, servers: servers) }.map { SharedChange($0.elements) }
    var patterns = LinePatterns()
    return equal.groups { $0.mergeKey(&patterns) }.flatMap { _, changes in
      changes.contains { $0.scopes.count > 1 || $0.change.isNewConfig } ? changes : merged(changes)
    }
  }

  /// Merges similar changes from different hosts.
  ///
  /// Changes are merged only if each word is either the same on all hosts or different on every host.
  private static func merged(_ changes: [SharedChange]) -> [SharedChange] {
    guard changes.count > 1 else { return changes }
    let texts = changes.map(\.text.lines)
    for line in texts[0].indices {
      guard let words = differingWords(inLine: line, of: texts) else { continue }
      for word in words[0].indices {
        let values = words.map { $0[word] }
        let distinct = Set(values).count
        guard distinct > 1, distinct < values.count else { continue }
        return zip(values, changes).groups(by: \.0).flatMap { merged($0.elements.map(\.1)) }
      }
    }
    return [SharedChange(merging: changes)]
  }

  /// The host-independent content of a change, used as a grouping key.
  private struct Content: Hashable {
    private let change: Change
    private let scope: ResourceAddress.Scope?
    private var isServerConfig = false

    init(_ change: Change, servers: Set<HostName>) {
      var content = change
      // Show the new config.yaml once for each role.
      if change.isNewConfig {
        content.fields.removeAll { $0.diff != nil }
        isServerConfig = change.address.host.map(servers.contains) ?? false
      }
      // Show all objects of a manifest bundle as one change.
      if let bundle = change.bundle {
        content = Change(
          address: ResourceAddress(.cluster, kind: "bundle", name: bundle), action: change.action,
          reason: "", status: change.status)
      }
      content.address = ResourceAddress(
        .cluster, kind: content.address.kind, name: content.address.name)
      content.disruption = nil
      content.usedFacts = []
      content.steps = []
      self.change = content
      scope = change.address.host == nil ? change.address.scope : nil
    }
  }
}

/// A change and the hosts that share it.
struct SharedChange {
  private(set) var scopes: [ResourceAddress.Scope]
  let change: Change
  /// The text of the change, with the values that differ between hosts in braces.
  private(set) var text: ChangeText
  /// The indices of the detail lines that differ between hosts.
  private(set) var differingLineIndices: Set<Int> = []

  /// Whether the text only names the objects of a bundle, or generated files.
  var omitsContents: Bool {
    change.bundle != nil || change.fields.contains(where: \.isWholeGeneratedFile)
  }

  /// Combines changes with the same `Content`.
  fileprivate init(_ changes: [Change]) {
    change = changes[0]
    scopes = change.address.host == nil ? [change.address.scope] : changes.map(\.address.scope)
    text = ChangeText(change)
    if let bundle = change.bundle, changes.count > 1 {
      let names = changes.map { printable($0.address.name) }.joined(separator: ", ")
      text = ChangeText(
        mark: text.mark, name: counted(changes.count, "object"), reason: bundle,
        details: change.status == .planned ? [PlanLine(names)] : [])
    } else if change.isNewConfig {
      let files = changes.map { change in
        let lines = ChangeText(change).details.filter { $0.role == .content }
        return (host: change.address.scope.name, lines: lines.map(\.text))
      }
      text.details =
        text.details.filter { $0.role != .content && $0.role != .label }
        + NewConfigText(files: files).lines.map { PlanLine($0, role: .content) }
    }
  }

  fileprivate init(merging changes: [SharedChange]) {
    self = changes[0]
    scopes = changes.flatMap(\.scopes)
    let texts = changes.map(\.text.lines)
    let lines = texts[0].indices.map { line -> String in
      guard let words = differingWords(inLine: line, of: texts) else { return texts[0][line] }
      return words[0].indices.map { word in
        let values = words.map { String($0[word]) }
        return values[0] == values[1] ? values[0] : HelixCLI.variants(values)
      }.joined(separator: " ")
    }
    let isNew = zip(lines, text.lines).map { $0 != $1 }
    differingLineIndices = Set(text.details.indices.filter { isNew[$0 + 2] })
    text.replaceLines(with: lines)
  }

  /// The grouping key for merging changes.
  ///
  /// Only changes with the same key can be merged.
  fileprivate func mergeKey(_ patterns: inout LinePatterns) -> [String] {
    guard let host = change.address.host?.rawValue else { return ["\(change.address)"] }
    let lines: [String] = text.lines.dropFirst().map { patterns.pattern(of: $0, on: host) }
    return [text.mark.text, text.name.replacingName(host, with: "\0")] + lines
      + text.details.filter { $0.role == .command }.map(\.text)
  }
}

extension Change {
  fileprivate var isNewConfig: Bool {
    address.kind == K3sResourceType.config && action == .create && status == .planned
  }
}

/// Returns the words of one line in each text; nil if the line is the same in all texts.
private func differingWords(inLine line: Int, of texts: [[String]]) -> [[Substring]]? {
  guard texts.contains(where: { $0[line] != texts[0][line] }) else { return nil }
  return texts.map { $0[line].split(separator: " ", omittingEmptySubsequences: false) }
}

/// Applies `wordPattern` to lines, and caches the result for lines that do not name their host.
private struct LinePatterns {
  private var known: [ExactText: String] = [:]

  mutating func pattern(of line: String, on host: String) -> String {
    let namesHost = line.contains(host)
    if !namesHost, let pattern = known[ExactText(line)] { return pattern }
    let pattern = line.split(separator: " ", omittingEmptySubsequences: false)
      .map { wordPattern(String($0), on: host) }.joined(separator: " ")
    if !namesHost { known[ExactText(line)] = pattern }
    return pattern
  }
}

/// Replaces the host name, numbers, checksums and addresses in a word with placeholders.
private func wordPattern(_ word: String, on host: String) -> String {
  if word.utf8.count(where: { $0 == UInt8(ascii: ":") }) > 1,
    word.allSatisfy({ $0.isHexDigit || ":./[]".contains($0) })
  {
    return "#"
  }
  let word = word.replacingName(host, with: "\0")
  guard word.utf8.contains(where: \.isDigit) else { return word }
  var pattern: [UInt8] = []
  var run: [UInt8] = []
  for byte in word.utf8 + [0] {
    if byte.isHexDigit {
      run.append(byte)
    } else {
      pattern += run.contains(where: \.isDigit) ? [UInt8(ascii: "#")] : run
      run = []
      pattern.append(byte)
    }
  }
  return String(decoding: pattern.dropLast(), as: UTF8.self)
}

extension UInt8 {
  fileprivate var isDigit: Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(self) }
  fileprivate var isHexDigit: Bool {
    isDigit || (UInt8(ascii: "a")...UInt8(ascii: "f")).contains(self)
  }
}
