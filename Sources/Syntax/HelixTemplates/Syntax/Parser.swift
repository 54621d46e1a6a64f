internal import HelixModel

/// Builds an expression from tokens, with Jinja2's grammar and operator precedence.
struct Parser {
  /// The maximum nesting depth, to prevent stack overflow.
  private static let maxDepth = 60

  private let tokens: [Token]
  private var position = 0
  private var depth = 0

  init(_ tokens: [Token]) { self.tokens = tokens }

  /// Parses the whole expression between `{{` and `}}`.
  mutating func parse() throws(TemplateError) -> Expression {
    if current.form == .end {
      throw TemplateError(
        "empty expression between \"{{\" and \"}}\"", remedy: "add a variable or an expression",
        at: current.span)
    }
    let expression = try parseConditional()
    guard current.form == .end else {
      throw unexpectedTokenError(wanted: "an operator or the end of the expression")
    }
    return expression
  }

  // MARK: - Tokens

  var current: Token { tokens[min(position, tokens.count - 1)] }

  private var nextToken: Token { tokens[min(position + 1, tokens.count - 1)] }

  mutating func advance() { position += 1 }

  func isSymbol(_ symbol: String) -> Bool { current.form == .symbol(symbol) }

  func isWord(_ word: String) -> Bool { current.form == .name(word) }

  /// Consumes a symbol if it is the current token.
  mutating func skip(_ symbol: String) -> Bool {
    guard isSymbol(symbol) else { return false }
    advance()
    return true
  }

  mutating func expect(_ symbol: String) throws(TemplateError) {
    guard skip(symbol) else { throw unexpectedTokenError(wanted: "\"\(symbol)\"") }
  }

  func unexpectedTokenError(wanted: String) -> TemplateError {
    TemplateError(
      "\(current.displayText) is not expected here", reason: "expected \(wanted)",
      remedy: "correct the expression", at: current.span)
  }

  // MARK: - Operators, lowest precedence first

  mutating func parseConditional() throws(TemplateError) -> Expression {
    depth += 1
    defer { depth -= 1 }
    guard depth < Self.maxDepth else {
      throw TemplateError(
        "this expression is nested too deeply", remedy: "compute parts of it in vars",
        at: current.span)
    }
    var expression = try parseDisjunction()
    while isWord("if") {
      advance()
      let condition = try parseDisjunction()
      var otherwise: Expression?
      if isWord("else") {
        advance()
        otherwise = try parseConditional()
      }
      let span = expression.span...(otherwise ?? condition).span
      expression = Expression(
        form: .conditional(expression, condition: condition, otherwise: otherwise), span: span)
    }
    return expression
  }

  private mutating func parseDisjunction() throws(TemplateError) -> Expression {
    var left = try parseConjunction()
    while isWord("or") {
      advance()
      let right = try parseConjunction()
      left = Expression(form: .or(left, right), span: left.span...right.span)
    }
    return left
  }

  private mutating func parseConjunction() throws(TemplateError) -> Expression {
    var left = try parseNegation()
    while isWord("and") {
      advance()
      let right = try parseNegation()
      left = Expression(form: .and(left, right), span: left.span...right.span)
    }
    return left
  }

  private mutating func parseNegation() throws(TemplateError) -> Expression {
    var starts: [Span] = []
    while isWord("not") {
      starts.append(current.span)
      advance()
    }
    var expression = try parseComparison()
    for start in starts.reversed() {
      expression = Expression(form: .not(expression), span: start...expression.span)
    }
    return expression
  }

  private mutating func parseComparison() throws(TemplateError) -> Expression {
    let first = try parseSum()
    var rest: [(Comparison, Expression)] = []
    while let operation = parseComparisonOperator() {
      rest.append((operation, try parseSum()))
    }
    guard let last = rest.last else { return first }
    return Expression(form: .comparison(first, rest), span: first.span...last.1.span)
  }

  private mutating func parseComparisonOperator() -> Comparison? {
    var operation: Comparison?
    switch current.form {
    case .symbol(let symbol): operation = Comparison(rawValue: symbol)
    case .name("in"): operation = .isIn
    case .name("not") where nextToken.form == .name("in"):
      operation = .isNotIn
      advance()
    default: break
    }
    if operation != nil { advance() }
    return operation
  }

  private mutating func parseSum() throws(TemplateError) -> Expression {
    try parseArithmetic(["+", "-"]) { parser throws(TemplateError) in
      try parser.parseConcatenation()
    }
  }

  private mutating func parseConcatenation() throws(TemplateError) -> Expression {
    let first = try parseProduct()
    var parts = [first]
    while skip("~") { parts.append(try parseProduct()) }
    guard let last = parts.last, parts.count > 1 else { return first }
    return Expression(form: .concatenation(parts), span: first.span...last.span)
  }

  private mutating func parseProduct() throws(TemplateError) -> Expression {
    try parseArithmetic(["*", "/", "//", "%"]) { parser throws(TemplateError) in
      try parser.parsePower()
    }
  }

  private mutating func parsePower() throws(TemplateError) -> Expression {
    try parseArithmetic(["**"]) { parser throws(TemplateError) in try parser.parseUnary() }
  }

  /// Parses a left-associative chain of operators with equal precedence.
  private mutating func parseArithmetic(
    _ symbols: [String], operand: (inout Parser) throws(TemplateError) -> Expression
  ) throws(TemplateError) -> Expression {
    var left = try operand(&self)
    while let operation = parseArithmeticOperator(symbols) {
      let right = try operand(&self)
      left = Expression(
        form: .arithmetic(operation, left, right), span: left.span...right.span)
    }
    return left
  }

  private mutating func parseArithmeticOperator(_ symbols: [String]) -> Arithmetic? {
    guard case .symbol(let symbol) = current.form, symbols.contains(symbol) else { return nil }
    advance()
    return Arithmetic(rawValue: symbol)
  }

  private mutating func parseUnary() throws(TemplateError) -> Expression {
    var signs: [Token] = []
    while isSymbol("-") || isSymbol("+") {
      signs.append(current)
      advance()
    }
    var expression = try parsePostfix(parsePrimary())
    for sign in signs.reversed() {
      expression = Expression(
        form: .sign(expression, negative: sign.form == .symbol("-")),
        span: sign.span...expression.span)
    }
    return try parseFiltersAndTests(expression)
  }
}
