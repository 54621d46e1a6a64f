internal import HelixModel
import HelixSpec
internal import HelixTemplates

/// A module with its arguments: what is the same for every host is already checked and filled in.
struct ModuleCall {
  /// One argument under its parameter's own name.
  struct Argument {
    var parameter: ModuleSpec.Parameter
    var keyLocation: SourceLocation
    var content: Content
  }

  enum Content {
    /// Checked, and the same everywhere.
    case fixed(YAMLNode)
    case template(TemplatedNode)
    /// A file or folder whose path is the same everywhere.
    case source(CopySource, at: SourceLocation)
    /// A file whose path is the same everywhere, and whose templates are filled in.
    case fileTemplate(Template, path: String, at: SourceLocation)
    /// A file whose path is a template.
    case file(TemplatedNode, rendered: Bool)
  }

  let module: ModuleSpec
  /// The module's name as the task writes it.
  let writtenName: String
  let location: SourceLocation
  let arguments: [Argument]
  /// The playbook's folder, beside which files are looked for.
  let folder: String
  /// The arguments that are the same for every host.
  private let fixed: Mapping

  init(
    module: ModuleSpec, writtenName: String, location: SourceLocation, arguments: [Argument],
    folder: String
  ) {
    self.module = module
    self.writtenName = writtenName
    self.location = location
    self.arguments = arguments
    self.folder = folder
    fixed = Mapping(
      arguments.compactMap { argument in
        if case .fixed(let node) = argument.content { Self.entry(argument, node) } else { nil }
      })
  }

  /// The name the module is known by: `ansible.builtin.copy`.
  var fullName: String { module.names.first ?? writtenName }

  /// Fills in a task's arguments with the variables of its host, and makes a call of each file and folder
  /// that it copies.
  func calls(
    _ task: TaskCall, in scope: TaskScope, _ renderer: Renderer, _ sources: SourceFiles
  ) throws(Diagnostic) -> [TaskCall] {
    var task = task
    task.arguments = fixed
    var source: (files: CopySource, place: SourceLocation)?
    for argument in arguments {
      if case .fixed = argument.content { continue }
      if let files = try files(of: argument, in: scope, renderer, sources) {
        source = files
      } else if case .template(let template) = argument.content,
        let node = try Coercion(argument.parameter, of: writtenName)
          .coerced(renderer.render(template, in: scope))
      {
        task.arguments.set(Self.entry(argument, node))
      } else if argument.parameter.isRequired {
        throw missing(argument.parameter)
      }
    }
    return source.map { $0.files.calls(task, at: $0.place) } ?? [task]
  }

  /// What is copied; nil when the argument says something else, or is left out.
  private func files(
    of argument: Argument, in scope: TaskScope, _ renderer: Renderer, _ sources: SourceFiles
  ) throws(Diagnostic) -> (files: CopySource, place: SourceLocation)? {
    switch argument.content {
    case .fixed, .template: return nil
    case .source(let files, let place): return (files, place)
    case .fileTemplate(let template, let path, let place):
      return (.file(path, try text(of: template, in: scope, renderer, at: place)), place)
    case .file(let path, let rendered):
      let node = try renderer.render(path, in: scope)
      if node.value.holdsSecret {
        _ = try Coercion(argument.parameter, of: writtenName).coerced(node)
      }
      guard node.value != .null, node.text != TaskScope.omitPlaceholder else { return nil }
      let place = node.location
      let path = node.value.templateText
      guard rendered else {
        return (try sources.copied(path, beside: folder, at: place), place)
      }
      let template = try template(path, sources, at: place)
      return (.file(path, try text(of: template, in: scope, renderer, at: place)), place)
    }
  }

  /// A template whose path only a host's variables tell; of its mistakes the first is thrown.
  private func template(
    _ path: String, _ sources: SourceFiles, at place: SourceLocation
  ) throws(Diagnostic) -> Template {
    do { return try sources.template(path, beside: folder, at: place) } catch {
      throw error.all[0]
    }
  }

  private func text(
    of template: Template, in scope: TaskScope, _ renderer: Renderer, at place: SourceLocation
  ) throws(Diagnostic) -> YAMLNode {
    let result = try renderer.render(template, in: scope.forFiles)
    try Coercion.rejectNestedOmit(in: result.value, at: place)
    // Ansible writes an empty file for a template whose only result is none.
    if result.value == .null { return YAMLNode(.text(""), at: place) }
    if case .sensitive = result.value { return YAMLNode(result.value, at: place) }
    guard let text = result.value.written else {
      throw Diagnostic(
        "cannot render a list or mapping that contains secrets",
        reason:
          "Python's quoting of a string depends on its value, and secret values are unknown at plan time",
        remedy: "add the to_json filter", at: place)
    }
    return YAMLNode(.text(text.plain ?? ""), at: place)
  }

  func missing(_ parameter: ModuleSpec.Parameter) -> Diagnostic {
    Diagnostic(
      "\"\(writtenName)\" requires the argument \"\(parameter.name)\"",
      remedy: "add \(parameter.name)",
      at: location
    ).delegated(UnsupportedArguments.isOptional(parameter.name, writtenName) ? .always : .never)
  }

  private static func entry(_ argument: Argument, _ node: YAMLNode) -> Mapping.Entry {
    Mapping.Entry(key: argument.parameter.name, keyLocation: argument.keyLocation, value: node)
  }
}
