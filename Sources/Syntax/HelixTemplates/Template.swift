package import HelixModel

/// A parsed Jinja2 template that can be rendered repeatedly.
///
/// Only `{{ expressions }}` and `{# comments #}` are supported. Statements, macros, functions and unknown filters
/// are errors, so they never reach the output unrendered.
package struct Template: Sendable {
  enum Part: Sendable {
    case text(String)
    case output(Expression)
  }

  /// The maximum number of tokens in one expression, to prevent stack overflow.
  private static let maxTokens = 1000

  let source: TemplateSource
  let parts: [Part]
  /// The variables that the template references.
  let variables: Set<String>
  /// The number of trailing newlines, all of which Ansible preserves.
  private let trailingNewlineCount: Int

  package var origin: TextOrigin { source.origin }

  /// Parses a template file.
  ///
  /// - Throws: all syntax errors.
  package init(file: SourceText) throws(Diagnostics) {
    try self.init(file.text, origin: .file(file))
  }

  /// Parses a template.
  ///
  /// - Throws: all syntax errors.
  package init(_ text: String, origin: TextOrigin) throws(Diagnostics) {
    let source = TemplateSource(text: text, origin: origin)
    let scalars = Array(text.unicodeScalars)
    self.source = source
    // Keep text without template syntax unchanged, including CR LF. Ansible does not pass such text to Jinja2.
    guard TemplatedNode.mayBeTemplate(text) || text.hasPrefix("#jinja2:") else {
      (self.parts, variables, trailingNewlineCount) = ([.text(text)], [], 0)
      return
    }
    // Jinja2 drops one trailing newline; `restoringTrailingNewlines` restores it.
    let body = Self.withoutLineEnd(scalars)
    var scanner = Scanner(body, readsEscapes: origin.readsEscapes)
    if case .file = origin { scanner.readHeader() }
    var errors: [TemplateError] = []
    var parts: [Part] = []
    for piece in scanner.scan() {
      switch piece {
      case .text(let text): parts.append(.text(text))
      case .expression(let tokens):
        do { parts.append(.output(try Self.parseExpression(tokens))) } catch {
          errors.append(error)
        }
      }
    }
    errors += scanner.errors
    guard errors.isEmpty else {
      let whole = Span(start: 0, end: scalars.count)
      throw Diagnostics(errors.map { source.diagnostic($0, at: whole) })
    }
    self.parts = parts
    // If the template has no output, do not restore trailing newlines, because Ansible evaluates such a template to
    // None.
    trailingNewlineCount = parts.isEmpty ? 0 : scalars.reversed().prefix { $0 == "\n" }.count
    variables = Set(
      parts.flatMap { part -> [String] in
        if case .output(let expression) = part { expression.variables } else { [] }
      })
  }

  private static func parseExpression(_ tokens: [Token]) throws(TemplateError) -> Expression {
    guard tokens.count <= maxTokens else {
      throw TemplateError(
        "this expression is too long", reason: "it has \(tokens.count) tokens",
        remedy: "move parts of it into variables", at: tokens[0].span)
    }
    var parser = Parser(tokens)
    return try parser.parse()
  }

  private static func withoutLineEnd(_ scalars: [Unicode.Scalar]) -> [Unicode.Scalar] {
    guard scalars.last == "\n" || scalars.last == "\r" else { return scalars }
    return scalars.suffix(2) == ["\r", "\n"] ? scalars.dropLast(2) : scalars.dropLast()
  }

  /// Restores the template's trailing newlines in the result, as Ansible's template module does.
  ///
  /// A trailing secret is assumed not to end in a newline.
  func restoringTrailingNewlines(_ result: Value) -> Value {
    var end = ""
    switch result {
    case .text(let text): end = text
    case .sensitive(let text): if case .literal(let literal)? = text.parts.last { end = literal }
    default: return result
    }
    let present = end.unicodeScalars.reversed().prefix { $0 == "\n" }.count
    guard trailingNewlineCount > present else { return result }
    let missing = String(repeating: "\n", count: trailingNewlineCount - present)
    if case .sensitive(let text) = result {
      return .sensitive(TemplateText(joining: text.parts + [.literal(missing)]))
    }
    return .text(end + missing)
  }
}

extension TextOrigin {
  /// Whether escape sequences such as `\n` are decoded in string literals.
  fileprivate var readsEscapes: Bool {
    if case .file = self { true } else { false }
  }
}
