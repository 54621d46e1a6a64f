internal import HelixModel

/// Parses Ansible's INI inventory format: `[group]`, `[group:children]` and `[group:vars]`.
struct INIInventory {
  private enum Section { case hosts, children, variables }

  /// A reference to a group that may not be defined yet.
  private struct PendingGroup {
    var name: String
    var location: SourceLocation
    var isChild: Bool
  }

  private let file: String
  private(set) var draft: InventoryDraft
  private var group = InventoryDraft.ungrouped
  /// The current section, or nil while skipping the lines after an invalid header.
  private var section: Section? = .hosts
  private var definedGroups: Set<String>
  private var pendingGroups: [PendingGroup] = []

  /// Creates a parser that extends `draft`, the inventory parsed from earlier files.
  init(file: String, _ draft: InventoryDraft) {
    self.file = file
    self.draft = draft
    definedGroups = Set(draft.groupNames)
  }

  mutating func read(_ text: String) {
    // Ansible also ends a line at a lone CR.
    let lines = text.withoutByteOrderMark.replacing("\r\n", with: "\n").split(
      omittingEmptySubsequences: false
    ) {
      $0 == "\n" || $0 == "\r"
    }
    for (number, line) in lines.enumerated() {
      let content = line.trimmingWhitespace
      guard let first = content.first, first != "#", first != ";" else { continue }
      let column = line.count - line.drop(while: \.isWhitespace).count + 1
      let place = SourceLocation(
        file: file, line: number + 1, column: column, length: content.count)
      do throws(Diagnostic) {
        try readLine(content, at: place)
      } catch {
        draft.problems.append(error)
      }
    }
    reportUndefinedGroups()
  }

  private mutating func readLine(_ line: String, at place: SourceLocation) throws(Diagnostic) {
    if line.first == "[", Self.isHeader(line) {
      section = nil
      return try readHeader(line, at: place)
    }
    switch section {
    case .hosts: try readHost(line, at: place)
    case .children: readChild(line, at: place)
    case .variables: try readVariable(line, at: place)
    case nil: break
    }
  }

  // MARK: - Lines

  /// Distinguishes a section header from a host line such as `[1:3].example.org` or `[fd00::57]:2022`.
  private static func isHeader(_ line: String) -> Bool {
    withoutComment(line).last == "]" || !line.contains("]")
  }

  private static func withoutComment(_ line: String) -> String {
    line.split(separator: "#", maxSplits: 1)[0].description.trimmingWhitespace
  }

  private mutating func readHeader(_ line: String, at place: SourceLocation) throws(Diagnostic) {
    let code = Self.withoutComment(line)
    let parts = code.dropFirst().dropLast().split(separator: ":", omittingEmptySubsequences: false)
    guard code.last == "]", let name = parts.first, !name.isEmpty, parts.count <= 2,
      !name.contains(where: \.isWhitespace)
    else {
      throw Diagnostic(
        "invalid section header \"\(line)\"",
        reason: "a section header must be a group name without spaces",
        remedy: "use [group], [group:children] or [group:vars]", at: place)
    }
    section =
      switch parts.count == 1 ? "hosts" : parts[1] {
      case "hosts": .hosts
      case "children": .children
      case "vars": .variables
      case let other:
        throw Diagnostic(
          "unknown section type \"\(other)\"",
          remedy: suggestion(for: String(other), among: ["children", "hosts", "vars"]), at: place)
      }
    group = String(name)
    if section == .variables {
      pendingGroups.append(PendingGroup(name: group, location: place, isChild: false))
    } else {
      definedGroups.insert(group)
    }
    draft.addGroup(group, at: place)
  }

  private mutating func readHost(_ line: String, at place: SourceLocation) throws(Diagnostic) {
    guard let words = ShellWords.split(line, comments: true), let name = words.first else {
      throw Diagnostic(
        "this line has an unclosed quotation mark", remedy: "add the closing quotation mark",
        at: place)
    }
    let namePlace = SourceLocation(
      file: file, line: place.line, column: place.column, length: name.count)
    var hosts = try draft.expand(Located(name, at: namePlace))
    for word in words.dropFirst() {
      guard let equals = word.firstIndex(of: "=") else {
        throw Diagnostic(
          "invalid host variable \"\(word)\"", reason: "only variables can follow a host name",
          remedy: "use name=value, and quote values that contain spaces",
          at: wordLocation(word, in: line, at: place))
      }
      let value = String(word[word.index(after: equals)...])
      let location = wordLocation(word, in: line, at: place)
      hosts.variables.set(
        .init(
          key: String(word[..<equals]), keyLocation: location,
          value: INIValue.node(value, at: location)))
    }
    for name in hosts.names {
      draft.addHost(name, to: group, at: namePlace)
      draft.setVariables(hosts.variables, ofHost: name)
    }
  }

  private mutating func readChild(_ line: String, at place: SourceLocation) {
    let name = line.split(whereSeparator: { $0.isWhitespace || $0 == "#" })[0].description
    let location = SourceLocation(
      file: file, line: place.line, column: place.column, length: name.count)
    pendingGroups.append(PendingGroup(name: name, location: location, isChild: true))
    draft.addGroup(name, at: location)
    draft.addChild(name, to: group, at: location)
  }

  private mutating func readVariable(
    _ line: String, at place: SourceLocation
  ) throws(Diagnostic) {
    guard let equals = line.firstIndex(of: "=") else {
      throw Diagnostic(
        "invalid variable assignment \"\(line)\"", remedy: "use name=value or name = value",
        at: place)
    }
    let key = line[..<equals].trimmingWhitespace
    let value = line[line.index(after: equals)...].trimmingWhitespace
    let keyPlace = SourceLocation(
      file: file, line: place.line, column: place.column, length: key.count)
    draft.setVariables(
      Mapping([.init(key: key, keyLocation: keyPlace, value: INIValue.node(value, at: place))]),
      ofGroup: group)
  }

  // MARK: - Helpers

  private mutating func reportUndefinedGroups() {
    for one in pendingGroups where !definedGroups.contains(one.name) {
      draft.problems.append(
        Diagnostic(
          "the group \"\(one.name)\" is not defined",
          reason: one.isChild
            ? "a child group must have its own section"
            : "a :vars section must refer to a defined group",
          remedy: correction(of: one.name, among: definedGroups)
            ?? "add a section [\(one.name)]", at: one.location))
    }
  }

  /// Returns the source location of a word, which is exact unless the word was quoted.
  private func wordLocation(
    _ word: String, in line: String, at place: SourceLocation
  ) -> SourceLocation {
    guard let range = line.firstRange(of: word) else { return place }
    return SourceLocation(
      file: file, line: place.line, column: place.column + line[..<range.lowerBound].count,
      length: word.count)
  }
}
