internal import HelixModel

/// An expression and its position in the template.
struct Expression: Sendable {
  indirect enum Form: Sendable {
    case literal(Value)
    case variable(String)
    case list([Expression])
    case mapping([Pair])
    case member(Expression, String)
    case item(Expression, Expression)
    case filter(Expression, FilterCall)
    case test(Expression, ValueTest, negated: Bool)
    case not(Expression)
    case sign(Expression, negative: Bool)
    case and(Expression, Expression)
    case or(Expression, Expression)
    case arithmetic(Arithmetic, Expression, Expression)
    case concatenation([Expression])
    case comparison(Expression, [(Comparison, Expression)])
    case conditional(Expression, condition: Expression, otherwise: Expression?)
  }

  struct Pair: Sendable {
    var key: Expression
    var value: Expression
  }

  /// A filter and its arguments in parameter order; nil for an omitted argument.
  struct FilterCall: Sendable {
    var filter: Filter
    var arguments: [Expression?]
    var span: Span
  }

  var form: Form
  var span: Span
}

extension Expression {
  /// The variables referenced by the expression and its subexpressions.
  var variables: [String] {
    switch form {
    case .literal: []
    case .variable(let name): [name]
    case .list(let elements), .concatenation(let elements): elements.flatMap(\.variables)
    case .mapping(let pairs): pairs.flatMap { $0.key.variables + $0.value.variables }
    case .member(let inner, _), .test(let inner, _, _), .not(let inner), .sign(let inner, _):
      inner.variables
    case .filter(let inner, let call):
      inner.variables + call.arguments.flatMap { $0?.variables ?? [] }
    case .item(let left, let right), .and(let left, let right), .or(let left, let right),
      .arithmetic(_, let left, let right):
      left.variables + right.variables
    case .comparison(let first, let rest): first.variables + rest.flatMap(\.1.variables)
    case .conditional(let first, let condition, let otherwise):
      first.variables + condition.variables + (otherwise?.variables ?? [])
    }
  }
}

/// The tests supported by the `is` operator.
enum ValueTest: String, CaseIterable, Sendable {
  case defined, undefined, none
}

/// An arithmetic operator.
enum Arithmetic: String, Sendable {
  case add = "+"
  case subtract = "-"
  case multiply = "*"
  case divide = "/"
  case floorDivide = "//"
  case remainder = "%"
  case power = "**"
}

/// A comparison or membership operator.
enum Comparison: String, Sendable {
  case equal = "=="
  case unequal = "!="
  case less = "<"
  case lessOrEqual = "<="
  case greater = ">"
  case greaterOrEqual = ">="
  case isIn = "in"
  case isNotIn = "not in"
}
