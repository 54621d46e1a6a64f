internal import HelixModel

extension Parser {
  // MARK: - Values

  mutating func parsePrimary() throws(TemplateError) -> Expression {
    let token = current
    switch token.form {
    case .name(let name): return try variableOrConstant(name, token)
    case .text: return parseStringLiteral()
    case .integer(let number):
      advance()
      return Expression(form: .literal(.integer(number)), span: token.span)
    case .number(let number):
      advance()
      return Expression(form: .literal(.number(number)), span: token.span)
    case .symbol("("): return try parseParenthesised()
    case .symbol("["): return try parseList()
    case .symbol("{"): return try parseMapping()
    case .symbol("."):
      throw TemplateError(
        "\".\" is not expected here", reason: "a leading dot is Go template syntax, not Jinja2",
        remedy: #"use {{ "{{.name}}" }} to output a literal {{.name}}"#, at: token.span)
    case .symbol, .end: throw unexpectedTokenError(wanted: "a value")
    }
  }

  private mutating func variableOrConstant(_ name: String, _ token: Token) throws(TemplateError)
    -> Expression
  {
    let value: Value
    switch name {
    case "true", "True": value = .bool(true)
    case "false", "False": value = .bool(false)
    case "none", "None": value = .null
    case "not", "and", "or", "if", "else", "in", "is": throw unexpectedTokenError(wanted: "a value")
    default:
      advance()
      return Expression(form: .variable(name), span: token.span)
    }
    advance()
    return Expression(form: .literal(value), span: token.span)
  }

  /// Parses and concatenates adjacent string literals.
  private mutating func parseStringLiteral() -> Expression {
    let start = current.span
    var end = start
    var whole = ""
    while case .text(let text) = current.form {
      whole += text
      end = current.span
      advance()
    }
    return Expression(form: .literal(.text(whole)), span: start...end)
  }

  private mutating func parseParenthesised() throws(TemplateError) -> Expression {
    let start = current
    advance()
    guard !isSymbol(")") else { throw unsupportedTupleError(start.span...current.span) }
    var inner = try parseConditional()
    guard !isSymbol(",") else { throw unsupportedTupleError(current.span) }
    inner.span = start.span...current.span
    try expect(")")
    return inner
  }

  private func unsupportedTupleError(_ span: Span) -> TemplateError {
    TemplateError(
      "tuples are not supported", remedy: "use a list: [a, b]", at: span
    ).delegated()
  }

  private mutating func parseList() throws(TemplateError) -> Expression {
    let start = current.span
    advance()
    var elements: [Expression] = []
    while !isSymbol("]") {
      if !elements.isEmpty {
        try expect(",")
        if isSymbol("]") { break }
      }
      elements.append(try parseConditional())
    }
    let end = current.span
    advance()
    return Expression(form: .list(elements), span: start...end)
  }

  private mutating func parseMapping() throws(TemplateError) -> Expression {
    let start = current.span
    advance()
    var pairs: [Expression.Pair] = []
    while !isSymbol("}") {
      if !pairs.isEmpty {
        try expect(",")
        if isSymbol("}") { break }
      }
      let key = try parseConditional()
      try expect(":")
      pairs.append(.init(key: key, value: try parseConditional()))
    }
    let end = current.span
    advance()
    return Expression(form: .mapping(pairs), span: start...end)
  }

  // MARK: - Postfix expressions

  mutating func parsePostfix(_ expression: Expression) throws(TemplateError) -> Expression {
    var expression = expression
    while true {
      if skip(".") {
        expression = try parseMemberAccess(of: expression)
      } else if skip("[") {
        expression = try parseSubscript(of: expression)
      } else if isSymbol("(") {
        throw unsupportedCallError(of: expression)
      } else {
        return expression
      }
    }
  }

  private mutating func parseMemberAccess(of base: Expression) throws(TemplateError) -> Expression {
    let token = current
    advance()
    switch token.form {
    case .name(let name):
      return Expression(form: .member(base, name), span: base.span...token.span)
    case .integer(let index):
      let key = Expression(form: .literal(.integer(index)), span: token.span)
      return Expression(form: .item(base, key), span: base.span...token.span)
    default:
      throw TemplateError(
        "\(token.displayText) is not expected here", reason: "expected a name after the dot",
        remedy: "correct the expression", at: token.span)
    }
  }

  private mutating func parseSubscript(of base: Expression) throws(TemplateError) -> Expression {
    guard !isSymbol(":") else { throw unsupportedSliceError() }
    let key = try parseConditional()
    guard !isSymbol(":") else { throw unsupportedSliceError() }
    guard !isSymbol(",") else { throw unsupportedTupleError(current.span) }
    let end = current.span
    try expect("]")
    return Expression(form: .item(base, key), span: base.span...end)
  }

  private func unsupportedSliceError() -> TemplateError {
    TemplateError(
      "slices are not supported",
      remedy: "use first or last, or set the list in a variable", at: current.span
    ).delegated()
  }

  private func unsupportedCallError(of expression: Expression) -> TemplateError {
    let name =
      switch expression.form {
      case .variable(let name): name
      case .member(_, let name): name
      default: ""
      }
    let subject = name.isEmpty ? "a function call" : "\"\(name)(…)\""
    return TemplateError(
      "\(subject) is not supported",
      reason: "helix-infra supports filters, but not functions, lookups or methods",
      remedy: "use a filter, or set the value in a variable", at: expression.span
    ).delegated()
  }

  // MARK: - Filters and tests

  mutating func parseFiltersAndTests(_ expression: Expression) throws(TemplateError) -> Expression {
    var expression = expression
    while true {
      if skip("|") {
        expression = try parseFilterCall(on: expression)
      } else if isWord("is") {
        advance()
        expression = try parseTest(on: expression)
      } else if isSymbol("(") {
        throw unsupportedCallError(of: expression)
      } else {
        return expression
      }
    }
  }

  /// Parses a possibly qualified name, such as `ansible.builtin.bool`.
  private mutating func parseDottedName() throws(TemplateError) -> (name: String, span: Span) {
    let start = current.span
    var end = start
    var parts: [String] = []
    repeat {
      guard case .name(let part) = current.form else {
        throw unexpectedTokenError(wanted: "a name")
      }
      parts.append(part)
      end = current.span
      advance()
    } while skip(".")
    return (parts.joined(separator: "."), start...end)
  }

  private mutating func parseFilterCall(on base: Expression) throws(TemplateError) -> Expression {
    let (name, span) = try parseDottedName()
    guard let filter = Filter.named(name) else { throw Filter.unknownFilterError(name, at: span) }
    var end = span
    var arguments = CallArguments()
    if skip("(") { (arguments, end) = try self.parseArguments() }
    let bound = try filter.bind(arguments, at: span)
    let call = Expression.FilterCall(filter: filter, arguments: bound, span: span)
    return Expression(form: .filter(base, call), span: base.span...end)
  }

  private mutating func parseArguments() throws(TemplateError) -> (CallArguments, Span) {
    var arguments = CallArguments()
    while !isSymbol(")") {
      if !arguments.isEmpty {
        try expect(",")
        if isSymbol(")") { break }
      }
      if case .name(let name) = current.form, let value = try parseKeywordArgument() {
        arguments.named.append((name, value))
      } else {
        arguments.positional.append(try parseConditional())
      }
    }
    let end = current.span
    advance()
    return (arguments, end)
  }

  /// Parses `name=value` and returns the value; otherwise returns nil without consuming tokens.
  private mutating func parseKeywordArgument() throws(TemplateError) -> Expression? {
    let before = self
    advance()
    if skip("=") { return try parseConditional() }
    self = before
    return nil
  }

  private mutating func parseTest(on base: Expression) throws(TemplateError) -> Expression {
    let negated = isWord("not")
    if negated { advance() }
    let (name, span) = try parseDottedName()
    let known = ValueTest.allCases.map(\.rawValue)
    guard let test = ValueTest(rawValue: name) else {
      throw TemplateError(
        "unknown test \"\(name)\"",
        reason: "supported tests: \(known.sorted().joined(separator: ", "))",
        remedy: correction(of: name, among: known)
          ?? "compare with ==, or compute the value in vars", at: span
      ).delegated()
    }
    if isSymbol("(") {
      throw unexpectedTokenError(wanted: "an operator or the end of the expression")
    }
    return Expression(form: .test(base, test, negated: negated), span: base.span...span)
  }
}

/// The arguments of a filter as written.
struct CallArguments {
  var positional: [Expression] = []
  var named: [(String, Expression)] = []

  var isEmpty: Bool { positional.isEmpty && named.isEmpty }
}
