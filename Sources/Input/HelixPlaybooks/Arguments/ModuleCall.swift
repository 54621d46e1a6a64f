internal import HelixModel
import HelixSpec
internal import HelixTemplates

/// A module and its arguments, with the host-independent arguments already validated.
struct ModuleCall {
  /// An argument, with any alias resolved to its parameter.
  struct Argument {
    var parameter: ModuleSpec.Parameter
    var keyLocation: SourceLocation
    var content: Content
  }

  enum Content {
    /// A validated value that is the same for every host.
    case fixed(YAMLNode)
    case template(TemplatedNode)
    /// A file or directory with a constant path.
    case source(CopySource, at: SourceLocation)
    /// A template file with a constant path.
    case fileTemplate(Template, path: String, at: SourceLocation)
    /// A file whose path is a template.
    case file(TemplatedNode, rendered: Bool)
  }

  let module: ModuleSpec
  /// The module name as written in the task.
  let writtenName: String
  let location: SourceLocation
  let arguments: [Argument]
  /// The playbook's directory, against which source paths are resolved.
  let folder: String
  /// The arguments that are the same for every host.
  private let constantArguments: Mapping

  init(
    module: ModuleSpec, writtenName: String, location: SourceLocation, arguments: [Argument],
    folder: String
  ) {
    self.module = module
    self.writtenName = writtenName
    self.location = location
    self.arguments = arguments
    self.folder = folder
    constantArguments = Mapping(
      arguments.compactMap { argument in
        if case .fixed(let node) = argument.content { Self.entry(argument, node) } else { nil }
      })
  }

  /// The fully qualified module name, such as `ansible.builtin.copy`.
  var fullName: String { module.names.first ?? writtenName }

  /// Renders a task's arguments for its host; a copy task produces one call per file and directory.
  func calls(
    _ task: TaskCall, in scope: TaskScope, _ renderer: Renderer, _ sources: SourceFiles
  ) throws(Diagnostic) -> [TaskCall] {
    var task = task
    task.arguments = constantArguments
    var source: (files: CopySource, place: SourceLocation)?
    for argument in arguments {
      if case .fixed = argument.content { continue }
      if let files = try files(of: argument, in: scope, renderer, sources) {
        source = files
      } else if case .template(let template) = argument.content,
        let node = try ArgumentCoercion(argument.parameter, of: writtenName)
          .coerced(renderer.render(template, in: scope))
      {
        task.arguments.set(Self.entry(argument, node))
      } else if argument.parameter.isRequired {
        throw missingArgumentError(argument.parameter)
      }
    }
    return source.map { $0.files.calls(task, at: $0.place) } ?? [task]
  }

  /// Returns the files to copy, or nil if the argument is omitted or is not a source path.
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
      if node.value.containsSecret {
        _ = try ArgumentCoercion(argument.parameter, of: writtenName).coerced(node)
      }
      guard node.value != .null, node.text != TaskScope.omitPlaceholder else { return nil }
      let place = node.location
      let path = node.value.templateText
      guard rendered else {
        return (try sources.copySource(path, beside: folder, at: place), place)
      }
      let template = try template(path, sources, at: place)
      return (.file(path, try text(of: template, in: scope, renderer, at: place)), place)
    }
  }

  /// Loads a template whose path depends on host variables, throwing only its first error.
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
    let result = try renderer.render(template, in: scope.forTemplateFiles)
    try ArgumentCoercion.rejectNestedOmit(in: result.value, at: place)
    // If the template evaluates to `none`, write an empty file, as Ansible does.
    if result.value == .null { return YAMLNode(.text(""), at: place) }
    if case .sensitive = result.value { return YAMLNode(result.value, at: place) }
    guard let text = result.value.templateOutput else {
      throw Diagnostic(
        "cannot render a list or mapping that contains secrets",
        reason:
          "Python's quoting of a string depends on its value, and secret values are unknown at plan time",
        remedy: "add the to_json filter", at: place)
    }
    return YAMLNode(.text(text.plain ?? ""), at: place)
  }

  func missingArgumentError(_ parameter: ModuleSpec.Parameter) -> Diagnostic {
    Diagnostic(
      "\"\(writtenName)\" requires the argument \"\(parameter.name)\"",
      remedy: "add \(parameter.name)",
      at: location
    ).delegated(
      UnsupportedArguments.isOptionalInAnsible(parameter.name, writtenName) ? .always : .never)
  }

  private static func entry(_ argument: Argument, _ node: YAMLNode) -> Mapping.Entry {
    Mapping.Entry(key: argument.parameter.name, keyLocation: argument.keyLocation, value: node)
  }
}
