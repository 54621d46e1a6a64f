internal import HelixInventory
internal import HelixModel
import HelixTemplates
internal import HelixYAML

/// An unparsed play, with the settings that it inherits from imports.
struct PlayEntry {
  /// The diagnostic for an import condition that only Ansible can evaluate.
  var conditionProblem: Diagnostic?
  /// Whether the entry comes at or after an import that only Ansible can resolve.
  var followsUnresolvedImport = false
  var mapping: Mapping
  var location: SourceLocation
  var file: String
  var tags: Set<String>
  var variables: Mapping

  /// Whether the play may add hosts or groups with `add_host` or `group_by`.
  var mayCreateGroups: Bool { Self.mayCreateGroups(YAMLNode(.mapping(mapping), at: location)) }

  private static func mayCreateGroups(_ node: YAMLNode) -> Bool {
    node.list?.contains(where: mayCreateGroups)
      ?? node.mapping?.entries.contains { entry in
        ["add_host", "group_by"].contains(entry.key.split(separator: ".").last)
          || mayCreateGroups(entry.value)
      } ?? false
  }
}

/// Loads playbook files and follows their imports.
struct PlaybookLoader {
  private let context: PlaybookContext
  /// The maximum number of playbooks, which stops repeated imports from growing exponentially.
  private static let maxPlaybooks = 1000
  /// The maximum import depth.
  private static let maxDepth = 50

  /// The stack of importing files, used to detect cycles.
  private var importStack: [String] = []
  private var playbookCount = 0
  /// The first import that only Ansible can resolve.
  ///
  /// The indexes of all plays after this import are unknown.
  private var unresolvedImport: Diagnostic?

  init(_ context: PlaybookContext) { self.context = context }

  private var problems: ProblemCollector { context.problems }

  /// Returns the plays of a top-level playbook, in Ansible's order.
  mutating func plays(of path: String) -> [PlayEntry] {
    unresolvedImport = nil
    return plays(of: path, namedAt: nil, inheriting: Inheritance())
  }

  /// The settings that plays inherit from `import_playbook`.
  private struct Inheritance {
    var tags: Set<String> = []
    var variables = Mapping()
    var conditionProblem: Diagnostic?
  }

  private mutating func plays(
    of path: String, namedAt place: SourceLocation?, inheriting: Inheritance
  ) -> [PlayEntry] {
    guard !importStack.contains(path) else {
      problems.add(importCycleError(path, at: place))
      return []
    }
    playbookCount += 1
    guard importStack.count < Self.maxDepth else {
      problems.add(importDepthError(at: place))
      return []
    }
    guard playbookCount <= Self.maxPlaybooks else {
      // Report the limit once, and read no more playbooks.
      if playbookCount <= Self.maxPlaybooks + 1 { problems.add(tooManyImportsError(at: place)) }
      playbookCount = Self.maxPlaybooks + 1
      return []
    }
    guard let text = text(of: path, namedAt: place) else { return [] }
    importStack.append(path)
    defer { importStack.removeLast() }
    let root = problems.catchingAll { () throws(Diagnostics) in
      try YAMLReader.readOne(text, file: path)
    }
    guard let root else { return [] }
    guard let list = root?.list, !list.isEmpty else {
      problems.add(noPlaysError(in: path, root))
      return []
    }
    return list.flatMap { entry(of: $0, in: path, inheriting: inheriting) }
  }

  private func text(of path: String, namedAt place: SourceLocation?) -> String? {
    do {
      guard try !context.sources.isFolder(path) else {
        problems.add(directoryError(path, at: place))
        return nil
      }
      if let text = try context.sources.text(of: path) { return text }
      problems.add(missingPlaybookError(path, at: place))
    } catch {
      problems.add(error)
    }
    return nil
  }

  private mutating func entry(
    of node: YAMLNode, in path: String, inheriting: Inheritance
  ) -> [PlayEntry] {
    guard let mapping = node.mapping else {
      problems.add(
        Diagnostic(
          "a play must be a mapping", reason: "the value is \(node.value.typeName)",
          remedy: "start the play with \"- hosts:\" or \"- import_playbook:\"", at: node.location))
      return []
    }
    let keys = ["import_playbook", "ansible.builtin.import_playbook"]
    if let imported = keys.lazy.compactMap({ mapping[$0] }).first {
      return plays(importedBy: mapping, imported, in: path, inheriting: inheriting)
    }
    return [entry(mapping, at: node.location, in: path, inheriting)]
  }

  private func entry(
    _ mapping: Mapping, at place: SourceLocation, in path: String, _ inherited: Inheritance
  ) -> PlayEntry {
    PlayEntry(
      conditionProblem: unresolvedImport ?? inherited.conditionProblem,
      followsUnresolvedImport: unresolvedImport != nil, mapping: mapping,
      location: place, file: path, tags: inherited.tags, variables: inherited.variables)
  }

  private mutating func plays(
    importedBy mapping: Mapping, _ imported: YAMLNode, in path: String, inheriting: Inheritance
  ) -> [PlayEntry] {
    var conditionProblem = inheriting.conditionProblem
    for entry in mapping.entries {
      guard let problem = PlaybookKeywords.importPlaybook.problem(with: entry) else { continue }
      if problem.delegation == .always {
        conditionProblem = conditionProblem ?? problem
      } else {
        problems.add(problem)
      }
    }
    let keywords = KeywordReader(mapping: mapping, context: context)
    let inherited = Inheritance(
      tags: inheriting.tags.union(keywords.tags()),
      variables: keywords.variables().merging(inheriting.variables),
      conditionProblem: conditionProblem)
    guard let name = imported.text else {
      problems.add(KeywordReader.wrongTypeError(of: "import_playbook", imported, wanted: "a path"))
      return []
    }
    let target = FilePath.joined(FilePath.folder(of: path), name)
    guard isFileImport(name, as: target) else {
      unresolvedImport =
        unresolvedImport
        ?? Diagnostic("only Ansible can resolve this import", at: imported.location).delegated()
      return [entry(mapping, at: imported.location, in: path, inherited)]
    }
    return plays(of: target, namedAt: imported.location, inheriting: inherited)
  }

  /// Returns whether an import is a file path, not a template or a collection playbook like `k3s.orchestration.site`.
  private func isFileImport(_ name: String, as target: String) -> Bool {
    guard !name.contains("{{") else { return false }
    let parts = name.split(separator: ".")
    guard parts.count >= 3, !name.contains("/"), !["yaml", "yml"].contains(parts.last) else {
      return true
    }
    return ((try? context.sources.text(of: target)) ?? nil) != nil
  }

  // MARK: - Messages

  private func importCycleError(_ path: String, at place: SourceLocation?) -> Diagnostic {
    let start = importStack.firstIndex(of: path) ?? 0
    return Diagnostic(
      "the playbook \"\(path)\" imports itself",
      reason: (importStack[start...] + [path]).joined(separator: " → "),
      remedy: "remove one of these imports",
      at: place.map(Diagnostic.Place.source))
  }

  private func importDepthError(at place: SourceLocation?) -> Diagnostic {
    Diagnostic(
      "playbook imports are nested too deeply",
      reason: "the limit is \(Self.maxDepth) levels",
      remedy: "import the playbooks from the top-level playbook",
      at: place.map(Diagnostic.Place.source))
  }

  private func tooManyImportsError(at place: SourceLocation?) -> Diagnostic {
    Diagnostic(
      "too many playbooks are imported",
      reason: "the limit is \(Self.maxPlaybooks), including repeated imports",
      remedy: "import each playbook once", at: place.map(Diagnostic.Place.source))
  }

  private func missingPlaybookError(_ path: String, at place: SourceLocation?) -> Diagnostic {
    let folder = FilePath.folder(of: path)
    let names = context.sources.names(in: folder)
    let nearest = nearestName(to: FilePath.name(of: path), among: names)
    return Diagnostic(
      "playbook \"\(path)\" does not exist",
      remedy: nearest.map { "did you mean \"\(FilePath.joined(folder, $0))\"?" }
        ?? "correct the path, or create the playbook", at: place.map(Diagnostic.Place.source))
  }

  private func directoryError(_ path: String, at place: SourceLocation?) -> Diagnostic {
    let names = context.sources.names(in: path).filter {
      $0.hasSuffix(".yaml") || $0.hasSuffix(".yml")
    }
    let first = names.contains("site.yaml") ? "site.yaml" : names.first
    return Diagnostic(
      "\"\(path)\" is a directory, not a playbook",
      remedy: first.map { "specify a file in it, for example \(FilePath.joined(path, $0))" }
        ?? "specify a playbook file", at: place.map(Diagnostic.Place.source))
  }

  private func noPlaysError(in path: String, _ root: YAMLNode?) -> Diagnostic {
    Diagnostic(
      "\"\(path)\" contains no plays",
      reason: root.map { "a playbook must be a list of plays, not \($0.value.typeName)" },
      remedy: "start the file with \"- hosts:\" or \"- import_playbook:\"",
      at: root?.location ?? SourceLocation(file: path))
  }
}

/// Lexical path operations that do not access the file system.
enum FilePath {
  /// Returns a file's directory, or an empty string for a bare name.
  static func folder(of path: String) -> String {
    path.lastIndex(of: "/").map { $0 == path.startIndex ? "/" : String(path[..<$0]) } ?? ""
  }

  /// Returns the last path component.
  static func name(of path: String) -> String {
    path.lastIndex(of: "/").map { String(path[path.index(after: $0)...]) } ?? path
  }

  /// Resolves a path against a directory, collapsing `.` and `..` where possible.
  static func joined(_ folder: String, _ path: String) -> String {
    let whole = path.hasPrefix("/") || folder.isEmpty ? path : "\(folder)/\(path)"
    return (whole.hasPrefix("/") ? "/" : "") + whole.normalizedPathComponents.joined(separator: "/")
  }
}
