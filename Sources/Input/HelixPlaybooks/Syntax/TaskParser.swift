internal import HelixModel
import HelixSpec
internal import HelixTemplates

/// Validates and parses one task.
struct TaskParser {
  private let mapping: Mapping
  private let location: SourceLocation
  private let folder: String
  private let context: PlaybookContext
  private let keywords: KeywordReader

  /// Records an error and returns nil if the node is not a mapping.
  init?(_ node: YAMLNode, folder: String, context: PlaybookContext) {
    guard let mapping = node.mapping else {
      context.problems.add(
        Diagnostic(
          "a task must be a mapping", reason: "the value is \(node.value.typeName)",
          remedy: "specify a module and its arguments", at: node.location))
      return nil
    }
    self.mapping = mapping
    self.folder = folder
    self.context = context
    location = node.location
    keywords = KeywordReader(mapping: mapping, context: context)
  }

  private var problems: ProblemCollector { context.problems }

  /// Returns the parsed task, or nil if its module is unsupported or its arguments are invalid.
  func parse(inheritedTags: Set<String>) -> TaskSyntax? {
    let chosen = findModule()
    let (name, become, tags) = (keywords.name(), keywords.become(), keywords.tags())
    let variables = keywords.variables()
    let loop = parseLoop()
    guard let (entry, module) = chosen else { return nil }
    let parser = CallParser(module, entry, args: mapping.entry("args"), folder: folder, context)
    guard let call = parser.parse() else { return nil }
    return TaskSyntax(
      name: name, call: call, loop: loop, variables: variables, become: become,
      tags: inheritedTags.union(tags), location: entry.keyLocation)
  }

  // MARK: - The module

  /// Returns the task's module, and reports unknown or unsupported keys.
  private func findModule() -> (Mapping.Entry, ModuleSpec)? {
    var found: [(Mapping.Entry, ModuleSpec)] = []
    var unknownKeys: [Mapping.Entry] = []
    var isExplained = false
    for entry in mapping.entries {
      if let module = context.catalogue.module(entry.key) {
        found.append((entry, module))
      } else if PlaybookKeywords.task.isKeyword(entry.key) {
        guard let problem = PlaybookKeywords.task.problem(with: entry) else { continue }
        isExplained = isExplained || Self.keysUsedInsteadOfModule.contains(entry.key)
        problems.add(problem)
      } else {
        unknownKeys.append(entry)
      }
    }
    for entry in unknownKeys {
      problems.add(
        found.isEmpty ? unknownModuleError(entry) : PlaybookKeywords.task.unknownKeyError(entry))
    }
    if let second = found.dropFirst().first {
      problems.add(multipleModulesError(found[0].0, second.0))
      return nil
    }
    if found.isEmpty, unknownKeys.isEmpty, !isExplained {
      problems.add(
        Diagnostic(
          "this task has no module", remedy: "add one, for example copy",
          at: location))
    }
    return found.first
  }

  /// Keys that a task can use instead of a module name.
  private static let keysUsedInsteadOfModule: Set<String> = ["action", "block", "local_action"]

  private func unknownModuleError(_ entry: Mapping.Entry) -> Diagnostic {
    if let short = UnsupportedModules.shortName(of: entry.key) {
      return Diagnostic(
        "the module \"\(entry.key)\" is not supported in native plays",
        reason: UnsupportedModules.reason(for: short),
        remedy: UnsupportedModules.remedy(for: short), at: entry.keyLocation
      ).delegated()
    }
    let modules = context.catalogue.modules.flatMap(\.names)
    let keys = PlaybookKeywords.task.supportedKeywords.union(
      PlaybookKeywords.task.unsupportedKeywords)
    let nearest = nearestName(to: entry.key, among: modules + keys)
    // Treat a very close match as a typo, because no module in an Ansible collection has a short name that closely
    // resembles a native module or a keyword.
    let near =
      entry.key.contains(".")
      ? nil
      : nearestName(
        to: entry.key, among: modules + keys, edits: min(2, entry.key.count / 4))
    let isTypo = near != nil || nearest != nil && entry.key.hasPrefix("ansible.builtin.")
    let supported = context.catalogue.modules.compactMap(\.names.first).sorted()
    let remedy: Remedy =
      nearest.map { "did you mean \"\($0)\"?" }
      ?? "use a supported module: \(supported.joined(separator: ", "))"
    return Diagnostic(
      "unknown module \"\(entry.key)\"",
      reason: "native plays support only modules whose changes can be shown in a plan",
      remedy: remedy, at: entry.keyLocation
    ).delegated(isTypo ? .never : .always)
  }

  private func multipleModulesError(_ first: Mapping.Entry, _ second: Mapping.Entry) -> Diagnostic {
    Diagnostic(
      "a task can have only one module",
      reason: "\"\(first.key)\" is already used on line \(first.keyLocation.line)",
      remedy: "split it into two tasks", at: second.keyLocation)
  }

  // MARK: - Loops

  private func parseLoop() -> LoopSyntax? {
    let control = loopControl()
    guard let entry = mapping.entry("loop") ?? mapping.entry("with_items") else {
      if let control = mapping.entry("loop_control") {
        problems.add(
          Diagnostic(
            "\"loop_control\" requires a loop", remedy: "add \"loop:\", or remove it",
            at: control.keyLocation))
      }
      return nil
    }
    if entry.key == "loop", let other = mapping.entry("with_items") {
      problems.add(
        Diagnostic(
          "a task can have only one loop", remedy: "remove one of them",
          at: other.keyLocation))
    }
    guard let elements = context.template(entry.value) else { return nil }
    if entry.key == "loop", elements.isConstant, entry.value.list == nil {
      problems.add(KeywordReader.wrongTypeError(of: "loop", entry.value, wanted: "a list"))
      return nil
    }
    return LoopSyntax(
      elements: elements, flattens: entry.key == "with_items",
      variable: control?["loop_var"]?.text ?? "item",
      label: control?["label"].flatMap(context.template))
  }

  private func loopControl() -> Mapping? {
    guard let node = mapping["loop_control"] else { return nil }
    guard let control = node.mapping else {
      problems.add(KeywordReader.wrongTypeError(of: "loop_control", node, wanted: "a mapping"))
      return nil
    }
    for entry in control.entries {
      if let problem = PlaybookKeywords.loopControl.problem(with: entry) { problems.add(problem) }
    }
    if let variable = control["loop_var"], variable.text == nil {
      problems.add(
        KeywordReader.wrongTypeError(of: "loop_var", variable, wanted: "a variable name"))
    }
    return control
  }
}
