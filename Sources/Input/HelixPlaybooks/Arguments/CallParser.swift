internal import HelixModel
import HelixSpec
internal import HelixTemplates

/// Checks a module's arguments against its parameters.
struct CallParser {
  /// The argument that passes a source file's contents to resource types.
  static let contentArgumentName = "content"

  private let module: ModuleSpec
  private let entry: Mapping.Entry
  private let args: Mapping.Entry?
  private let folder: String
  private let context: PlaybookContext

  init(
    _ module: ModuleSpec, _ entry: Mapping.Entry, args: Mapping.Entry?, folder: String,
    _ context: PlaybookContext
  ) {
    self.module = module
    self.entry = entry
    self.args = args
    self.folder = folder
    self.context = context
  }

  private var problems: ProblemCollector { context.problems }

  /// Returns the parsed call, or nil if any argument is invalid.
  func parse() -> ModuleCall? {
    guard let written = writtenArguments() else { return nil }
    var taken: [String: Mapping.Entry] = [:]
    var arguments: [ModuleCall.Argument] = []
    var isValid = true
    for entry in written {
      guard let parameter = parameter(entry) else {
        isValid = false
        continue
      }
      if let first = taken[parameter.name] {
        problems.add(duplicateArgumentError(entry, first))
        isValid = false
        continue
      }
      taken[parameter.name] = entry
      guard !ArgumentCoercion(parameter, of: self.entry.key).isOmitted(entry.value) else {
        continue
      }
      if let argument = argument(entry, parameter) {
        arguments.append(argument)
      } else {
        isValid = false
      }
    }
    let call = ModuleCall(
      module: module, writtenName: entry.key, location: entry.keyLocation, arguments: arguments,
      folder: folder)
    return checkRequiredArguments(taken, of: call) && isValid ? call : nil
  }

  // MARK: - Collecting arguments

  private func writtenArguments() -> [Mapping.Entry]? {
    guard var own = arguments(in: entry) else { return nil }
    guard let args else { return own }
    guard let more = args.value.mapping else {
      problems.add(KeywordReader.wrongTypeError(of: "args", args.value, wanted: "a mapping"))
      return nil
    }
    let known = Set(own.map(\.key))
    own += more.entries.filter { !known.contains($0.key) }
    return own
  }

  private func arguments(in entry: Mapping.Entry) -> [Mapping.Entry]? {
    switch entry.value.value {
    case .null: return []
    case .mapping(let mapping): return mapping.entries
    case .text(let text):
      let source = try? context.sources.indexed.file(at: entry.value.location.file)
      let freeForm = FreeForm(text, in: entry.value, source: source)
      return problems.catchingAll { () throws(Diagnostics) in try freeForm.entries() }
    default:
      problems.add(
        KeywordReader.wrongTypeError(of: entry.key, entry.value, wanted: "a mapping of arguments"))
      return nil
    }
  }

  private func parameter(_ entry: Mapping.Entry) -> ModuleSpec.Parameter? {
    let found = module.parameters.first {
      $0.name == entry.key || $0.aliases.contains(entry.key)
    }
    if let found { return found }
    let known = module.parameters.flatMap { [$0.name] + $0.aliases }
    problems.add(
      Diagnostic(
        "\"\(self.entry.key)\" does not support the argument \"\(entry.key)\"",
        reason: "ignoring it would change what the task does",
        remedy: suggestion(for: entry.key, among: known) ?? "remove it", at: entry.keyLocation
      ).delegated(UnsupportedArguments.isAnsibleOnly(entry.key, self.entry.key) ? .always : .never))
    return nil
  }

  // MARK: - Parsing arguments

  private func argument(
    _ entry: Mapping.Entry, _ parameter: ModuleSpec.Parameter
  ) -> ModuleCall.Argument? {
    guard let template = context.template(entry.value) else { return nil }
    let content: ModuleCall.Content?
    if case .sourceFile(let rendered) = parameter.type {
      content =
        template.isConstant
        ? fileContent(entry, rendered: rendered) : .file(template, rendered: rendered)
    } else if template.isConstant {
      let node = problems.catching { () throws(Diagnostic) in
        try ArgumentCoercion(parameter, of: self.entry.key).coerced(entry.value)
      }
      content = (node ?? nil).map(ModuleCall.Content.fixed)
    } else {
      content = .template(template)
    }
    return content.map {
      .init(parameter: parameter, keyLocation: entry.keyLocation, content: $0)
    }
  }

  /// Loads a source file whose path is constant.
  ///
  /// The file is loaded during parsing, so that its errors are reported even if no host matches.
  private func fileContent(_ entry: Mapping.Entry, rendered: Bool) -> ModuleCall.Content? {
    let place = entry.value.location
    guard let path = entry.value.text else {
      problems.add(KeywordReader.wrongTypeError(of: entry.key, entry.value, wanted: "a path"))
      return nil
    }
    guard rendered else {
      return problems.catching { () throws(Diagnostic) in
        .source(try context.sources.copySource(path, beside: folder, at: place), at: place)
      }
    }
    return problems.catchingAll { () throws(Diagnostics) in
      let template = try context.sources.template(path, beside: folder, at: place)
      return .fileTemplate(template, path: path, at: place)
    }
  }

  // MARK: - Missing and conflicting arguments

  private func checkRequiredArguments(_ taken: [String: Mapping.Entry], of call: ModuleCall) -> Bool
  {
    var isValid = true
    for parameter in module.parameters where parameter.isRequired {
      guard (taken[parameter.name]?.value.value ?? .null) == .null else { continue }
      problems.add(call.missingArgumentError(parameter))
      isValid = false
    }
    let sourceFile = module.parameters.first { parameter in
      if case .sourceFile = parameter.type { true } else { false }
    }
    guard let sourceFile, module.parameters.contains(where: { $0.name == Self.contentArgumentName })
    else {
      return isValid
    }
    return checkContent(taken, orFile: sourceFile.name) && isValid
  }

  private func checkContent(_ taken: [String: Mapping.Entry], orFile file: String) -> Bool {
    switch (taken[Self.contentArgumentName], taken[file]) {
    case (nil, nil):
      problems.add(
        Diagnostic(
          "\"\(entry.key)\" requires the argument \"\(Self.contentArgumentName)\" or \"\(file)\"",
          remedy: "add one of them", at: entry.keyLocation))
      return false
    case (let content?, let source?):
      // Ansible accepts both arguments if one of them is null or evaluates to omit.
      let mayOmitOne = [content.value, source.value].contains {
        $0.value == .null || $0.text.map(TemplatedNode.mayBeTemplate) == true
      }
      problems.add(
        Diagnostic(
          "\"\(Self.contentArgumentName)\" and \"\(file)\" are mutually exclusive",
          remedy: "remove one of them", at: max(content.keyLocation, source.keyLocation)
        ).delegated(mayOmitOne ? .always : .never))
      return false
    default: return true
    }
  }

  private func duplicateArgumentError(
    _ entry: Mapping.Entry, _ first: Mapping.Entry
  ) -> Diagnostic {
    let other = first.key == entry.key ? "it" : "its alias \"\(first.key)\""
    return Diagnostic(
      "the argument \"\(entry.key)\" is set twice",
      reason: "\(other) is already set on line \(first.keyLocation.line)",
      remedy: "remove one of them", at: entry.keyLocation)
  }
}
