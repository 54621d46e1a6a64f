internal import HelixModel

/// Evaluates the expressions of one template in one scope.
struct Evaluation {
  let source: TemplateSource
  let scope: any VariableScope
  let renderer: Renderer

  /// Returns the fully rendered value of an expression.
  func value(of expression: Expression) throws(Diagnostic) -> Value {
    try resolved(operand(of: expression), at: expression.span)
  }

  func operand(of expression: Expression) throws(Diagnostic) -> Operand {
    switch expression.form {
    case .literal(let value): return .value(value)
    case .variable(let name): return try variable(name, at: expression.span)
    case .list(let elements): return .value(try evaluateList(elements))
    case .mapping(let pairs): return .value(try evaluateMapping(pairs))
    case .member(let base, let name):
      return try member(name, of: operand(of: base), at: expression.span)
    case .item(let base, let key):
      return try item(value(of: key), of: operand(of: base), at: expression.span)
    case .filter(let base, let call): return try applyFilter(call, on: base)
    case .test(let base, let test, let negated):
      return .value(.bool(try self.evaluateTest(test, on: base) != negated))
    case .conditional(let first, let condition, let otherwise):
      if try isTrue(condition) { return try operand(of: first) }
      return try otherwise.map { other throws(Diagnostic) in try operand(of: other) }
        ?? .value(.null)
    default: return .value(try evaluateOperation(expression))
    }
  }

  // MARK: - Operators

  private func evaluateOperation(_ expression: Expression) throws(Diagnostic) -> Value {
    let span = expression.span
    switch expression.form {
    case .not(let inner): return .bool(try !isTrue(inner))
    case .and(let left, let right):
      let first = try value(of: left)
      return try isTrue(first, at: left.span) ? try value(of: right) : first
    case .or(let left, let right):
      let first = try value(of: left)
      return try isTrue(first, at: left.span) ? first : try value(of: right)
    case .sign(let inner, let negative):
      let number = try value(of: inner)
      return try withLocation(span) { () throws(TemplateError) in
        try Operators.applyUnarySign(number, negative: negative)
      }
    case .arithmetic(let operation, let left, let right):
      let (first, second) = (try value(of: left), try value(of: right))
      return try withLocation(span) { () throws(TemplateError) in
        try Operators.apply(operation, first, second)
      }
    case .concatenation(let parts):
      let texts = try parts.map { part throws(Diagnostic) in
        try outputText(value(of: part), at: part.span)
      }
      return try withLocation(span) { () throws(TemplateError) in try SecretText.joined(texts) }
    case .comparison(let first, let rest):
      return .bool(try evaluateComparison(first, rest, at: span))
    default: return try value(of: expression)
    }
  }

  private func evaluateComparison(
    _ first: Expression, _ rest: [(Comparison, Expression)], at span: Span
  ) throws(Diagnostic) -> Bool {
    var left = try value(of: first)
    for (comparison, expression) in rest {
      let right = try value(of: expression)
      let holds = try withLocation(span) { () throws(TemplateError) in
        try Operators.compare(left, comparison, right)
      }
      guard holds else { return false }
      left = right
    }
    return true
  }

  private func isTrue(_ expression: Expression) throws(Diagnostic) -> Bool {
    try isTrue(value(of: expression), at: expression.span)
  }

  private func isTrue(_ value: Value, at span: Span) throws(Diagnostic) -> Bool {
    try withLocation(span) { () throws(TemplateError) in try Operators.isTrue(value) }
  }

  /// Converts a value to template output.
  func outputText(_ value: Value, at span: Span) throws(Diagnostic) -> TemplateText {
    try withLocation(span) { () throws(TemplateError) in try SecretText.text(of: value) }
  }

  // MARK: - Collections

  private func evaluateList(_ elements: [Expression]) throws(Diagnostic) -> Value {
    .list(try elements.map { element throws(Diagnostic) in try node(value(of: element)) })
  }

  private func evaluateMapping(_ pairs: [Expression.Pair]) throws(Diagnostic) -> Value {
    var mapping = Mapping()
    for pair in pairs {
      let written = try value(of: pair.key)
      try withLocation(pair.key.span) { () throws(TemplateError) in
        try SecretText.rejectSecrets([written])
      }
      guard case .text(let key) = written else {
        let error = TemplateError(
          "a key must be a string", remedy: "quote the key", at: pair.key.span)
        throw source.diagnostic(error, at: pair.key.span)
      }
      let value = node(try value(of: pair.value))
      mapping.set(.init(key: key, keyLocation: value.location, value: value))
    }
    return .mapping(mapping)
  }

  /// Wraps a computed value in a node located at the start of the template.
  private func node(_ value: Value) -> YAMLNode { YAMLNode(value, at: source.origin.start) }

  // MARK: - Filters and tests

  private func applyFilter(
    _ call: Expression.FilterCall, on base: Expression
  ) throws(Diagnostic) -> Operand {
    // Only `default` accepts an undefined input.
    if call.filter.name == Filter.defaultName { return try applyDefaultFilter(call, on: base) }
    let input = try value(of: base)
    let arguments = try call.arguments.map { argument throws(Diagnostic) in
      try argument.map { one throws(Diagnostic) in try value(of: one) }
    }
    let use = Filter.Invocation(value: input, arguments: arguments, location: source.origin.start)
    return .value(
      try withLocation(call.span) { () throws(TemplateError) in
        let result: Value = try call.filter.applied(use)
        try TemplateLimit.check(result)
        return result
      })
  }

  private func applyDefaultFilter(
    _ call: Expression.FilterCall, on base: Expression
  ) throws(Diagnostic) -> Operand {
    let operand = try operand(of: base)
    let alsoForFalse = try call.arguments[1].map { one throws(Diagnostic) in try isTrue(one) }
    if case .undefined = operand {
      // Fall through to the default value.
    } else if alsoForFalse != true {
      return operand
    } else {
      let present = try resolved(operand, at: base.span)
      if try isTrue(present, at: base.span) { return .value(present) }
    }
    guard let other = call.arguments[0] else { return .value(.text("")) }
    return try self.operand(of: other)
  }

  private func evaluateTest(_ test: ValueTest, on base: Expression) throws(Diagnostic) -> Bool {
    let operand = try operand(of: base)
    if case .undefined = operand {
      guard test == .none else { return test == .undefined }
    }
    switch test {
    case .defined: return true
    case .undefined: return false
    case .none: return try resolved(operand, at: base.span) == .null
    }
  }

  /// Runs `work` and adds a source location to any error that it throws.
  func withLocation<Result>(
    _ span: Span, _ work: () throws(TemplateError) -> Result
  ) throws(Diagnostic) -> Result {
    do { return try work() } catch { throw source.diagnostic(error, at: span) }
  }
}
