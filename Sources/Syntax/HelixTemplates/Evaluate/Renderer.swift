package import HelixModel

/// Renders templates.
///
/// Parsed templates are cached, so a variable shared by many hosts is parsed only once.
package final class Renderer {
  /// The maximum length of a chain of variable references.
  private static let maxDepth = 100

  /// The number of undefined names that get a spelling suggestion; each one is compared with all defined names.
  private static let maxSuggestions: Int = 100

  /// A cache key that identifies a template by its text and source location.
  private struct TemplateCacheKey: Hashable {
    var text: String
    var location: SourceLocation
  }

  /// A variable that is being rendered.
  private struct VariableReference: Hashable {
    var identity: String
    var name: String
    var location: SourceLocation
  }

  private let sources: SourceTexts?
  private var parsedTemplates: [TemplateCacheKey: TemplatedNode] = [:]
  private var referenceChain: [VariableReference] = []
  /// A cache of the variables rendered for the current template, so that each is rendered once.
  private var renderedVariables: [VariableReference: Value] = [:]
  /// A cache of rendered results that are the same on every host.
  private var hostIndependentResults: [TemplateCacheKey: Value] = [:]
  private var namesWithSuggestion: Set<String> = []
  /// The names of the user-defined variables that any template has read so far.
  package private(set) var usedVariables: Set<String> = []

  /// - Parameter sources: Reads source files, so that diagnostics can point inside YAML scalars; see `TextOrigin`.
  package init(sources: SourceTexts? = nil) { self.sources = sources }

  /// Renders a template.
  ///
  /// If the template consists of a single expression, the result keeps that expression's type.
  package func render(
    _ template: Template, in scope: some VariableScope
  ) throws(Diagnostic) -> YAMLNode {
    renderedVariables.removeAll(keepingCapacity: true)
    return YAMLNode(try value(of: template, in: scope), at: template.origin.start)
  }

  /// Renders every template in a node.
  package func render(
    _ template: TemplatedNode, in scope: some VariableScope
  ) throws(Diagnostic) -> YAMLNode {
    renderedVariables.removeAll(keepingCapacity: true)
    return try node(of: template, in: scope)
  }

  /// Renders every template in a node; syntax errors are reported one at a time.
  package func render(_ node: YAMLNode, in scope: some VariableScope) throws(Diagnostic) -> YAMLNode
  {
    try render(template(of: node), in: scope)
  }

  // MARK: - Templates

  func node(
    of template: TemplatedNode, in scope: any VariableScope
  ) throws(Diagnostic) -> YAMLNode {
    switch template.form {
    case .constant: return template.node
    case .template(let text):
      var node = template.node
      node.value = try value(of: text, in: scope)
      return node
    case .list(let elements):
      let nodes = try elements.map { one throws(Diagnostic) in try node(of: one, in: scope) }
      return YAMLNode(.list(nodes), at: template.node.location)
    case .mapping(let entries):
      var mapping = Mapping()
      for (entry, value) in entries {
        var filled = entry
        filled.value = try node(of: value, in: scope)
        mapping.set(filled)
      }
      return YAMLNode(.mapping(mapping), at: template.node.location)
    }
  }

  func value(of template: Template, in scope: any VariableScope) throws(Diagnostic) -> Value {
    guard template.variables.isSubset(of: scope.sharedNames) else {
      return try uncachedValue(template, in: scope)
    }
    let key = TemplateCacheKey(text: template.source.text, location: template.origin.start)
    if let known = hostIndependentResults[key] { return known }
    let value = try uncachedValue(template, in: scope)
    hostIndependentResults[key] = value
    return value
  }

  private func uncachedValue(
    _ template: Template, in scope: any VariableScope
  ) throws(Diagnostic) -> Value {
    let evaluation = Evaluation(source: template.source, scope: scope, renderer: self)
    if case .output(let expression)? = template.parts.first, template.parts.count == 1 {
      let value = try evaluation.value(of: expression)
      switch value {
      case .text, .sensitive: return template.restoringTrailingNewlines(value)
      default:
        try evaluation.withLocation(expression.span) { () throws(TemplateError) in
          try TemplateLimit.check(value)
        }
        return value
      }
    }
    var whole: [TemplateText] = []
    for part in template.parts {
      switch part {
      case .text(let text): whole.append(TemplateText(text))
      case .output(let expression):
        let value = try evaluation.value(of: expression)
        // As in Ansible, null renders as an empty string, not as "None".
        guard value != .null else { continue }
        whole.append(try evaluation.outputText(value, at: expression.span))
      }
    }
    let joined = try evaluation.withLocation(Span(start: 0, end: 1)) { () throws(TemplateError) in
      try SecretText.joined(whole)
    }
    return template.restoringTrailingNewlines(joined)
  }

  private func template(of node: YAMLNode) throws(Diagnostic) -> TemplatedNode {
    let key = node.text.map { TemplateCacheKey(text: $0, location: node.location) }
    if let key, let known = parsedTemplates[key] { return known }
    let template: TemplatedNode
    do { template = try TemplatedNode(node, sources: sources) } catch { throw error.all[0] }
    if let key { parsedTemplates[key] = template }
    return template
  }

  // MARK: - Variables

  /// Returns a variable as an operand, rendering strings immediately and collections on access.
  func operand(
    for node: YAMLNode, named name: String, in scope: any VariableScope
  ) throws(Diagnostic) -> Operand {
    usedVariables.insert(name)
    switch node.value {
    case .list, .mapping: return .unrendered(node, scope, name: name)
    case .text(let text) where TemplatedNode.mayBeTemplate(text):
      return .value(try resolved(node, named: name, in: scope))
    default: return .value(node.value)
    }
  }

  /// Returns a variable's value with all templates rendered.
  func resolved(
    _ node: YAMLNode, named name: String, in scope: any VariableScope
  ) throws(Diagnostic) -> Value {
    let template = try template(of: node)
    guard !template.isConstant else { return node.value }
    let link = VariableReference(identity: scope.identity, name: name, location: node.location)
    if let known = renderedVariables[link] { return known }
    guard !referenceChain.contains(link) else { throw recursionError(to: link) }
    guard referenceChain.count < Self.maxDepth else { throw depthLimitError(at: link) }
    referenceChain.append(link)
    defer { referenceChain.removeLast() }
    let value = try self.node(of: template, in: scope).value
    do { try TemplateLimit.check(value) } catch {
      throw Diagnostic(
        "the variable \"\(name)\" is too large", reason: error.reason, remedy: error.remedy,
        at: node.location)
    }
    renderedVariables[link] = value
    return value
  }

  /// Returns whether the error about an undefined name may suggest another; the answer is the same for every host.
  func allowsSuggestion(for name: String) -> Bool {
    if namesWithSuggestion.count < Self.maxSuggestions { namesWithSuggestion.insert(name) }
    return namesWithSuggestion.contains(name)
  }

  private func depthLimitError(at link: VariableReference) -> Diagnostic {
    let ends = (referenceChain.prefix(3) + referenceChain.suffix(2)).map(\.name)
    return Diagnostic(
      "the variable \"\(link.name)\" is nested more than \(Self.maxDepth) variable references deep",
      reason: (ends.prefix(3) + ["…"] + ends.suffix(2) + [link.name]).joined(separator: " → "),
      remedy: "use its value directly", at: link.location)
  }

  private func recursionError(to link: VariableReference) -> Diagnostic {
    let start = referenceChain.firstIndex(of: link) ?? 0
    let names = (referenceChain[start...] + [link]).map(\.name)
    return Diagnostic(
      "the variable \"\(link.name)\" refers to itself",
      reason: names.joined(separator: " → "),
      remedy: "set one of these variables to a literal value",
      at: link.location)
  }
}
