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
  static func sections(_ changes: [Change]) -> [Section] {
    var order: [ResourceAddress.Scope: Int] = [:]
    for change in changes where order[change.address.scope] == nil {
      order[change.address.scope] = order.count
    }
    let sections = sharedChanges(changes).groups { change in
      change.scopes.sorted { order[$0, default: 0] < order[$1, default: 0] }
    }.map { Section(scopes: $0.key, changes: $0.elements) }
    return sections.filter(\.isHostSection) + sections.filter { !$0.isHostSection }
  }

  private static func sharedChanges(_ changes: [Change]) -> [SharedChange] {
    // Most changes are identical on all hosts, so group them first and render one per group.
    let equal = changes.groups(by: Content.init).map { content, changes in
      SharedChange(scopes: changes.map(\.address.scope), change: changes[0])
    }
    return equal.groups(by: \.mergeKey).flatMap { _, changes in
      changes.count == 1 || changes.contains { $0.scopes.count > 1 } ? changes : merged(changes)
    }
  }

  /// Merges similar changes from different hosts.
  ///
  /// Changes are merged only if each word is either the same on all hosts or different on every host.
  private static func merged(_ changes: [SharedChange]) -> [SharedChange] {
    guard changes.count > 1 else { return changes }
    let texts = changes.map(\.words)
    for line in texts[0].indices {
      for word in texts[0][line].indices {
        let values = texts.map { $0[line][word] }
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

    init(_ change: Change) {
      var content = change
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

  fileprivate init(scopes: [ResourceAddress.Scope], change: Change) {
    var text = ChangeText(change)
    if let bundle = change.bundle, scopes.count > 1 {
      text = ChangeText(mark: text.mark, name: counted(scopes.count, "object"), reason: bundle)
    }
    self.scopes = change.address.host == nil ? [change.address.scope] : scopes
    self.change = change
    self.text = text
  }

  fileprivate init(merging changes: [SharedChange]) {
    self = changes[0]
    scopes = changes.flatMap(\.scopes)
    let texts = changes.map(\.words)
    let lines = texts[0].indices.map { line in
      texts[0][line].indices.map { word in
        let values = texts.map { String($0[line][word]) }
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
  fileprivate var mergeKey: [String] {
    guard let host = change.address.host?.rawValue else { return ["\(change.address)"] }
    return [text.mark.text, text.name.replacingName(host, with: "\0")]
      + words.dropFirst().map { line in
        line.map { wordPattern(String($0), on: host) }.joined(separator: " ")
      } + text.details.filter { $0.role == .command }.map(\.text)
  }

  fileprivate var words: [[Substring]] {
    text.lines.map { $0.split(separator: " ", omittingEmptySubsequences: false) }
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
