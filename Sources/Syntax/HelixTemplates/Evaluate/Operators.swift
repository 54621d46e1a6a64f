internal import HelixModel

/// The Python operators that expressions support.
enum Operators {
  /// The size limit for string repetition, to prevent memory exhaustion.
  private static let maxRepetition = 1_000_000

  /// Returns whether a value is truthy in Python.
  static func isTrue(_ value: Value) throws(TemplateError) -> Bool {
    switch value {
    case .null: return false
    case .bool(let flag): return flag
    case .integer(let number): return number != 0
    case .number(let number): return number != 0
    case .text(let text): return !text.isEmpty
    case .sensitive:
      try SecretText.rejectSecrets([value])
      return true
    case .list(let list): return !list.isEmpty
    case .mapping(let mapping): return !mapping.isEmpty
    }
  }

  static func applyUnarySign(_ value: Value, negative: Bool) throws(TemplateError) -> Value {
    try SecretText.rejectSecrets([value])
    switch coercingBoolToInteger(value) {
    case .integer(let number):
      let (result, overflow) = 0.subtractingReportingOverflow(number)
      guard negative else { return .integer(number) }
      guard !overflow else { throw overflowError() }
      return .integer(result)
    case .number(let number): return .number(negative ? -number : number)
    default:
      throw TemplateError(
        "cannot apply unary + or - to \(value.typeName)",
        remedy: "convert it to a number with the int or float filter")
    }
  }

  static func apply(
    _ operation: Arithmetic, _ left: Value, _ right: Value
  ) throws(TemplateError) -> Value {
    switch (coercingBoolToInteger(left), coercingBoolToInteger(right)) {
    case (.integer(let first), .integer(let second)):
      return try integerResult(operation, first, second)
    case (.integer(let first), .number(let second)):
      return try floatResult(operation, Double(first), second)
    case (.number(let first), .integer(let second)):
      return try floatResult(operation, first, Double(second))
    case (.number(let first), .number(let second)):
      return try floatResult(operation, first, second)
    default:
      guard !left.containsSecret, !right.containsSecret else {
        return try joined(operation, left, right)
      }
      return try collectionResult(operation, left, right)
    }
  }

  /// Converts true and false to 1 and 0.
  private static func coercingBoolToInteger(_ value: Value) -> Value {
    if case .bool(let flag) = value { .integer(flag ? 1 : 0) } else { value }
  }

  private static func integerResult(
    _ operation: Arithmetic, _ left: Int, _ right: Int
  ) throws(TemplateError) -> Value {
    let result: (partialValue: Int, overflow: Bool)
    switch operation {
    case .add: result = left.addingReportingOverflow(right)
    case .subtract: result = left.subtractingReportingOverflow(right)
    case .multiply: result = left.multipliedReportingOverflow(by: right)
    case .divide:
      guard right != 0 else { throw divisionByZeroError() }
      return .number(Double(left) / Double(right))
    case .floorDivide, .remainder:
      guard right != 0 else { throw divisionByZeroError() }
      let (quotient, overflow) = left.dividedReportingOverflow(by: right)
      guard !overflow else { throw overflowError() }
      let rest = left - quotient * right
      // Python rounds toward negative infinity.
      let needsFlooring = rest != 0 && (rest < 0) != (right < 0)
      if operation == .remainder { return .integer(needsFlooring ? rest + right : rest) }
      return .integer(needsFlooring ? quotient - 1 : quotient)
    case .power: return .integer(try power(left, right))
    }
    guard !result.overflow else { throw overflowError() }
    return .integer(result.partialValue)
  }

  private static func power(_ base: Int, _ exponent: Int) throws(TemplateError) -> Int {
    guard exponent >= 0 else { throw unsupportedPowerError() }
    if base == 0 || base == 1 { return exponent == 0 ? 1 : base }
    if base == -1 { return exponent.isMultiple(of: 2) ? 1 : -1 }
    guard exponent < Int.bitWidth else { throw overflowError() }
    var result = 1
    for _ in 0..<exponent {
      let (product, overflow) = result.multipliedReportingOverflow(by: base)
      guard !overflow else { throw overflowError() }
      result = product
    }
    return result
  }

  private static func floatResult(
    _ operation: Arithmetic, _ left: Double, _ right: Double
  ) throws(TemplateError) -> Value {
    switch operation {
    case .add: return .number(left + right)
    case .subtract: return .number(left - right)
    case .multiply: return .number(left * right)
    case .power: throw unsupportedPowerError()
    case .divide, .floorDivide, .remainder:
      guard right != 0 else { throw divisionByZeroError() }
      if operation == .divide { return .number(left / right) }
      let rest = left.truncatingRemainder(dividingBy: right)
      let modulo = rest != 0 && (rest < 0) != (right < 0) ? rest + right : rest
      if operation == .remainder { return .number(modulo) }
      return .number(((left - modulo) / right).rounded())
    }
  }

  private static func collectionResult(
    _ operation: Arithmetic, _ left: Value, _ right: Value
  ) throws(TemplateError) -> Value {
    switch (operation, left, right) {
    case (.add, .text(let first), .text(let second)): return .text(first + second)
    case (.add, .list(let first), .list(let second)): return .list(first + second)
    case (.multiply, .text(let text), .integer(let count)),
      (.multiply, .integer(let count), .text(let text)):
      guard text.utf8.count * max(0, min(count, maxRepetition)) <= maxRepetition,
        count <= maxRepetition
      else {
        throw TemplateError(
          "the repeated string would be too long", remedy: "reduce the repeat count")
      }
      return .text(String(repeating: text, count: max(0, count)))
    case (.remainder, .text, _):
      throw TemplateError(
        "string formatting with % is not supported",
        remedy: "concatenate the parts with ~"
      ).delegated()
    default:
      throw TemplateError(
        "\"\(operation.rawValue)\" cannot be applied to \(left.typeName) and \(right.typeName)",
        remedy:
          "concatenate strings with ~, or convert them to numbers with the int or float filter")
    }
  }

  private static func divisionByZeroError() -> TemplateError {
    TemplateError("division by zero", remedy: "check that the divisor is not zero")
  }

  private static func overflowError() -> TemplateError {
    TemplateError(
      "the result is out of the supported numeric range", remedy: "specify the value as a string")
  }

  private static func unsupportedPowerError() -> TemplateError {
    TemplateError(
      "\"**\" with floats or negative exponents is not supported",
      remedy: "set the result in a variable"
    ).delegated()
  }
}

extension Operators {
  static func compare(
    _ left: Value, _ comparison: Comparison, _ right: Value
  ) throws(TemplateError) -> Bool {
    // Allow `in` on a mapping with secret values, because it reads only the keys, which are never secret.
    if case .mapping = right, comparison == .isIn || comparison == .isNotIn {
      try SecretText.rejectSecrets([left])
    } else {
      try SecretText.rejectSecrets([left, right])
    }
    switch comparison {
    case .equal: return areEqual(left, right)
    case .unequal: return !areEqual(left, right)
    case .less: return try isLess(left, right)
    case .lessOrEqual: return try isLess(left, right) || areEqual(left, right)
    case .greater: return try isLess(right, left)
    case .greaterOrEqual: return try isLess(right, left) || areEqual(left, right)
    case .isIn: return try contains(right, left)
    case .isNotIn: return try !contains(right, left)
    }
  }

  /// Implements Python's `==`: 1 equals 1.0 and true; key order and source locations are ignored.
  static func areEqual(_ left: Value, _ right: Value) -> Bool {
    switch (left, right) {
    case (.null, .null): return true
    case (.text(let first), .text(let second)):
      // Unlike Swift, Python distinguishes composed and decomposed characters.
      return first.unicodeScalars.elementsEqual(second.unicodeScalars)
    case (.list(let first), .list(let second)):
      return first.count == second.count
        && zip(first, second).allSatisfy { areEqual($0.value, $1.value) }
    case (.mapping(let first), .mapping(let second)):
      return first.entries.count == second.entries.count
        && first.entries.allSatisfy { entry in
          second[entry.key].map { areEqual(entry.value.value, $0.value) } ?? false
        }
    default:
      if let first = integerValue(left), let second = integerValue(right) { return first == second }
      guard let first = doubleValue(left), let second = doubleValue(right) else { return false }
      return first == second
    }
  }

  /// Returns a hash that is consistent with `areEqual`.
  static func hash(of value: Value) -> Int {
    switch value {
    case .null: 0
    case .text(let text): Array(text.utf8).hashValue
    case .list(let nodes): nodes.reduce(nodes.count) { 31 &* $0 &+ hash(of: $1.value) }
    case .mapping(let mapping): mapping.entries.reduce(1) { $0 &+ hash(of: $1.value.value) }
    default: (doubleValue(value) ?? 0).hashValue
    }
  }

  static func isLess(_ left: Value, _ right: Value) throws(TemplateError) -> Bool {
    if let first = integerValue(left), let second = integerValue(right) { return first < second }
    if let first = doubleValue(left), let second = doubleValue(right) { return first < second }
    switch (left, right) {
    case (.text(let first), .text(let second)):
      return first.unicodeScalars.lexicographicallyPrecedes(second.unicodeScalars)
    case (.list(let first), .list(let second)):
      for (one, other) in zip(first, second) where !areEqual(one.value, other.value) {
        return try isLess(one.value, other.value)
      }
      return first.count < second.count
    default:
      throw TemplateError(
        "cannot compare \(left.typeName) with \(right.typeName)",
        remedy: "use int, float or string to convert them to the same type")
    }
  }

  private static func contains(_ container: Value, _ value: Value) throws(TemplateError) -> Bool {
    switch (container, value) {
    case (.list(let list), _): return list.contains { areEqual($0.value, value) }
    case (.mapping(let mapping), .text(let key)): return mapping[key] != nil
    case (.mapping, _): return false
    case (.text(let text), .text(let part)):
      return text.contains(part)
    default:
      throw TemplateError(
        "\"in\" cannot search for \(value.typeName) in \(container.typeName)",
        remedy: "use \"in\" with a list, a mapping or two strings")
    }
  }

  private static func integerValue(_ value: Value) -> Int? {
    switch value {
    case .bool(let flag): flag ? 1 : 0
    case .integer(let number): number
    default: nil
    }
  }

  private static func doubleValue(_ value: Value) -> Double? {
    if case .number(let number) = value { number } else { integerValue(value).map(Double.init) }
  }
}
