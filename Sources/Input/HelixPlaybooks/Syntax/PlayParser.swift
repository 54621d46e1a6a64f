internal import HelixModel
import HelixSpec
internal import HelixTemplates

/// Validates and parses one play.
struct PlayParser {
  private let entry: PlayEntry
  private let context: PlaybookContext
  private let keywords: KeywordReader

  init(_ entry: PlayEntry, context: PlaybookContext) {
    self.entry = entry
    self.context = context
    keywords = KeywordReader(mapping: entry.mapping, context: context)
  }

  private var mapping: Mapping { entry.mapping }
  private var location: SourceLocation { entry.location }
  private var problems: ProblemCollector { context.problems }

  /// Returns the parsed play, or nil if `hosts` is missing.
  func parse() -> PlaySyntax? {
    if let conditionProblem = entry.conditionProblem { problems.add(conditionProblem) }
    for entry in mapping.entries {
      if let problem = PlaybookKeywords.play.problem(with: entry) { problems.add(problem) }
    }
    rejectAnyErrorsFatal()
    _ = keywords.boolean("gather_facts")
    let tags = entry.tags.union(keywords.tags())
    let folder = FilePath.folder(of: entry.file)
    let variables = PlayVariables(
      declaredVariables: keywords.variables(), importedVariables: entry.variables,
      files: variableFiles())
    let play = PlaySyntax(
      name: keywords.name(), hosts: mapping["hosts"] ?? YAMLNode(.null, at: location),
      become: keywords.become(), variables: variables, tags: tags,
      roles: keywords.list("roles").compactMap { parseRole($0, tags: tags) },
      tasksBeforeRoles: parseTasks("pre_tasks", tags, folder),
      tasksAfterRoles: parseTasks("tasks", tags, folder) + parseTasks("post_tasks", tags, folder),
      folder: folder, location: location)
    guard mapping["hosts"] != nil else {
      problems.add(
        Diagnostic(
          "this play has no hosts", remedy: "add \"hosts:\" with a host pattern",
          at: location))
      return nil
    }
    return play
  }

  private func parseTasks(_ key: String, _ tags: Set<String>, _ folder: String) -> [TaskSyntax] {
    keywords.list(key).compactMap { node in
      TaskParser(node, folder: folder, context: context)?.parse(inheritedTags: tags)
    }
  }

  /// Rejects `any_errors_fatal: true`, because a failed step stops only the steps that depend on it.
  private func rejectAnyErrorsFatal() {
    guard keywords.boolean("any_errors_fatal") == true,
      let entry = mapping.entry("any_errors_fatal")
    else { return }
    problems.add(
      Diagnostic(
        "\"any_errors_fatal: true\" is not supported in native plays",
        reason: "a failed step stops only the steps that depend on it", remedy: "remove it",
        at: entry.keyLocation
      ).delegated())
  }

  private func variableFiles() -> [TemplatedNode] {
    guard let node = mapping["vars_files"], node.value != .null else { return [] }
    var files: [TemplatedNode] = []
    for element in node.list ?? [node] {
      guard element.text != nil else {
        problems.add(KeywordReader.wrongTypeError(of: "vars_files", element, wanted: "a path"))
        continue
      }
      if let file = context.template(element) { files.append(file) }
    }
    return files
  }

  // MARK: - Roles

  private func parseRole(_ node: YAMLNode, tags: Set<String>) -> RoleSyntax? {
    let nameNode = node.mapping.flatMap { $0["role"] ?? $0["name"] } ?? node
    guard let name = nameNode.text else {
      problems.add(
        Diagnostic(
          "a role name must be a string", reason: "the value is \(nameNode.value.typeName)",
          remedy: "specify the role as NAME or \"role: NAME\"", at: nameNode.location))
      return nil
    }
    guard let role = context.catalogue.role(name) else {
      problems.add(unsupportedRoleError(name, at: nameNode.location))
      return nil
    }
    var own: Set<String> = []
    if let mapping = node.mapping {
      for entry in mapping.entries {
        if let problem = PlaybookKeywords.role.problem(with: entry) { problems.add(problem) }
      }
      own = KeywordReader(mapping: mapping, context: context).tags()
    }
    return RoleSyntax(role: role, tags: tags.union(own), location: nameNode.location)
  }

  private func unsupportedRoleError(_ name: String, at place: SourceLocation) -> Diagnostic {
    guard name.hasPrefix("helix.infra.") else {
      return Diagnostic(
        "\"\(name)\" is an Ansible role", reason: "native plays support only built-in roles",
        remedy: "move it to a separate play, which ansible-playbook runs", at: place
      ).delegated()
    }
    let known = context.catalogue.roles.map(\.name)
    return Diagnostic(
      "unknown role \"\(name)\"",
      reason: "native plays support only built-in roles",
      remedy: suggestion(for: name, among: known) ?? "move the role's tasks into the play",
      at: place)
  }
}

/// A parsed play that has passed all host-independent checks.
struct PlaySyntax {
  var name: TemplatedNode?
  var hosts: YAMLNode
  var become: BecomeKeywords
  /// The variables from `vars` and `vars_files`; later sources take precedence.
  var variables: PlayVariables
  var tags: Set<String>
  var roles: [RoleSyntax]
  /// The `pre_tasks`.
  var tasksBeforeRoles: [TaskSyntax]
  var tasksAfterRoles: [TaskSyntax]
  /// The playbook's directory, as the user specified it.
  var folder: String
  var location: SourceLocation
}

/// The sources of a play's variables.
struct PlayVariables {
  var declaredVariables: Mapping
  /// The variables from enclosing `import_playbook` entries, which override the play's `vars`.
  var importedVariables: Mapping
  var files: [TemplatedNode]
}

/// A native role in a play.
struct RoleSyntax {
  var role: RoleSpec
  var tags: Set<String>
  var location: SourceLocation
}

/// A parsed task, before rendering.
struct TaskSyntax {
  var name: TemplatedNode?
  var call: ModuleCall
  var loop: LoopSyntax?
  var variables: Mapping
  var become: BecomeKeywords
  /// The task's tags, including the tags inherited from its play.
  var tags: Set<String>
  var location: SourceLocation
}

/// A parsed `loop` or `with_items`.
struct LoopSyntax {
  var elements: TemplatedNode
  /// Whether to flatten nested lists by one level, as `with_items` does.
  var flattens: Bool
  var variable = "item"
  var label: TemplatedNode?
}
