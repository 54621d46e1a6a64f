internal import HelixInventory
internal import HelixModel
import HelixSpec
internal import HelixTemplates

/// Renders a parsed play into task and role calls for its hosts.
struct PlayRenderer {
  private let context: PlaybookContext
  private let inventoryScope: InventoryScope
  private let selection: PlaySelection
  private let renderer: Renderer

  init(context: PlaybookContext, inventoryScope: InventoryScope, selection: PlaySelection) {
    self.context = context
    self.inventoryScope = inventoryScope
    self.selection = selection
    renderer = Renderer(sources: context.sources.indexed)
  }

  private var problems: ProblemCollector { context.problems }

  /// Returns the rendered play, or nil if its variables, hosts or name are invalid.
  func playCall(of play: PlaySyntax) -> PlayCall? {
    guard let scope = scope(of: play), let (pattern, hosts) = hosts(of: play, in: scope),
      let name = name(of: play, pattern, in: scope)
    else { return nil }
    var items = tasks(play.tasksBeforeRoles, of: play, on: hosts, in: scope)
    for role in play.roles where selection.tags.selects(role.tags) && !hosts.isEmpty {
      items.append(
        .role(RoleCall(role: role.role.name, hosts: hosts, location: role.location)))
    }
    items += tasks(play.tasksAfterRoles, of: play, on: hosts, in: scope)
    return PlayCall(name: name, hosts: hosts, items: items, location: play.location)
  }

  private func tasks(
    _ tasks: [TaskSyntax], of play: PlaySyntax, on hosts: [HostName], in scope: PlayScope
  ) -> [PlayItem] {
    let scopes = hosts.compactMap { inventoryScope.hosts[$0] }
    return tasks.filter { selection.tags.selects($0.tags) }.compactMap { task in
      let taskRenderer = TaskRenderer(
        task: task, playBecome: play.become, play: scope, renderer: renderer, context: context)
      let taskCalls = taskRenderer.taskCalls(on: scopes)
      return taskCalls.isEmpty ? nil : .tasks(taskCalls)
    }
  }

  /// Returns the hosts of a delegated play, or nil if only Ansible can resolve them.
  func hosts(of play: PlaySyntax) -> [HostName]? {
    scope(of: play).flatMap { hosts(of: play, in: $0)?.hosts }
  }

  var allHosts: [HostName] { selection.inventory.hosts.map(\.name) }

  // MARK: - Play keywords

  private func hosts(
    of play: PlaySyntax, in scope: PlayScope
  ) -> (pattern: String, hosts: [HostName])? {
    problems.catching { () throws(Diagnostic) in
      let node = try renderer.render(play.hosts, in: scope)
      var patterns: [Located<String>] = []
      for part in node.list ?? [node] {
        guard let text = part.text else {
          throw KeywordReader.wrongTypeError(of: "hosts", part, wanted: "a host pattern")
        }
        patterns.append(Located(text, at: part.location))
      }
      guard let pattern = try HostPattern(joining: patterns) else {
        throw KeywordReader.wrongTypeError(of: "hosts", node, wanted: "a host pattern")
      }
      do throws(Diagnostic) {
        return (pattern.text.value, try selection.hosts(of: pattern))
      } catch {
        throw error.delegated(context.mayCreateGroups ? .always : .never)
      }
    }
  }

  private func name(of play: PlaySyntax, _ pattern: String, in scope: PlayScope) -> String? {
    guard let name = play.name else { return pattern }
    return problems.catching { () throws(Diagnostic) in
      try renderer.render(name, in: scope).value.templateText
    }
  }

  /// Builds the play's variable scope, with the highest-precedence layer first.
  private func scope(of play: PlaySyntax) -> PlayScope? {
    let written = [play.variables.importedVariables, play.variables.declaredVariables]
    let outer = PlayScope(
      folder: play.folder, extraVariables: inventoryScope.extraVariables, layers: written)
    var files: [Mapping] = []
    var isValid = true
    for file in play.variables.files {
      if let mapping = variables(in: file, of: play, scope: outer) {
        files.insert(mapping, at: 0)
      } else {
        isValid = false
      }
    }
    guard isValid else { return nil }
    return PlayScope(
      folder: play.folder, extraVariables: inventoryScope.extraVariables, layers: files + written)
  }

  private func variables(
    in file: TemplatedNode, of play: PlaySyntax, scope: PlayScope
  ) -> Mapping? {
    let found = problems.catching { () throws(Diagnostic) in
      let path = try renderer.render(file, in: scope)
      guard let text = path.text else {
        throw KeywordReader.wrongTypeError(of: "vars_files", path, wanted: "a path")
      }
      return try context.sources.findFile(
        text, in: "vars", beside: play.folder, at: path.location)
    }
    guard let found else { return nil }
    return problems.catchingAll { () throws(Diagnostics) in
      try VariableFile.read(found.text, file: found.path, reader: context.sources.reader)
    }
  }
}
