internal import HelixModel

extension Evaluation {
  /// Python's dict methods, which shadow keys of the same name in Jinja2's dot notation.
  private static let dictMethodNames: Set<String> = [
    "clear", "copy", "fromkeys", "get", "items", "keys", "pop", "popitem", "setdefault", "update",
    "values",
  ]

  func variable(_ name: String, at span: Span) throws(Diagnostic) -> Operand {
    guard let member = scope.member(name) else {
      let scope = scope
      return undefinedOperand(.variable(name), in: scope, at: span)
    }
    return try operand(for: member, named: name, in: scope, at: span)
  }

  /// Converts a scope member to an operand, rendering templates lazily.
  private func operand(
    for member: Member, named name: String, in scope: any VariableScope, at span: Span
  ) throws(Diagnostic) -> Operand {
    switch member {
    case .value(let value): return .value(value)
    case .scope(let inner): return .scope(inner)
    case .unrendered(let node): return try renderer.operand(for: node, named: name, in: scope)
    case .refused(let reason, let remedy):
      let error = TemplateError(
        "\"\(name)\" is not supported", reason: reason, remedy: remedy)
      throw source.diagnostic(error.delegated(), at: span)
    case .unavailable: throw Diagnostic("\"\(name)\" is not available here")
    }
  }

  /// Evaluates `base.name`.
  func member(
    _ name: String, of base: Operand, at span: Span
  ) throws(Diagnostic) -> Operand {
    if case .value(.mapping) = base, Self.dictMethodNames.contains(name) {
      return undefinedOperand(.method(name), at: span)
    }
    if case .unrendered(let node, _, _) = base, node.mapping != nil,
      Self.dictMethodNames.contains(name)
    {
      return undefinedOperand(.method(name), at: span)
    }
    return try item(.text(name), of: base, at: span)
  }

  /// Evaluates `base[key]`.
  func item(_ key: Value, of base: Operand, at span: Span) throws(Diagnostic) -> Operand {
    try withLocation(span) { () throws(TemplateError) in try SecretText.rejectSecrets([key]) }
    switch base {
    case .undefined: return base
    case .scope(let inner): return try entry(key, of: inner, at: span)
    case .value(let value):
      switch try element(key, of: value, at: span) {
      case .found(let node): return .value(node.value)
      case .missing(let missing): return .undefined(missing)
      }
    case .unrendered(let node, let scope, let name):
      switch try element(key, of: node.value, at: span) {
      case .found(let inner): return try renderer.operand(for: inner, named: name, in: scope)
      case .missing(let missing): return .undefined(missing)
      }
    }
  }

  private func entry(
    _ key: Value, of inner: any VariableScope, at span: Span
  ) throws(Diagnostic) -> Operand {
    let name = PythonText.string(of: key)
    guard let member = inner.member(name) else {
      return undefinedOperand(.key(name), in: inner, at: span)
    }
    return try operand(for: member, named: name, in: inner, at: span)
  }

  private enum LookupResult {
    case found(YAMLNode)
    case missing(Undefined)
  }

  private func element(
    _ key: Value, of container: Value, at span: Span
  ) throws(Diagnostic) -> LookupResult {
    switch (container, key) {
    case (.sensitive, .integer):
      try withLocation(span) { () throws(TemplateError) in try SecretText.rejectSecrets([container])
      }
      return lookupResult(nil, .member("", of: container.typeName), at: span)
    case (.mapping(let mapping), _):
      let name = PythonText.string(of: key)
      return lookupResult(mapping[name], .key(name), at: span) { mapping.keys }
    case (.list(let list), .integer(let position)):
      let index = position < 0 ? list.count + position : position
      return lookupResult(
        list.indices.contains(index) ? list[index] : nil,
        .position(position, count: list.count), at: span)
    case (.text(let text), .integer(let position)):
      let scalars = Array(text.unicodeScalars)
      let index = position < 0 ? scalars.count + position : position
      let letter = scalars.indices.contains(index) ? String(Character(scalars[index])) : nil
      return lookupResult(
        letter.map { YAMLNode(.text($0), at: source.origin.start) },
        .position(position, count: scalars.count), at: span)
    default:
      let name = PythonText.string(of: key)
      return lookupResult(nil, .member(name, of: container.typeName), at: span)
    }
  }

  private func lookupResult(
    _ node: YAMLNode?, _ kind: Undefined.Kind, at span: Span,
    known: @escaping () -> [String] = { [] }
  ) -> LookupResult {
    if let node { return .found(node) }
    return .missing(Undefined(kind: kind, span: span, source: source, definedNames: known))
  }

  private func undefinedOperand(
    _ kind: Undefined.Kind, in scope: (any VariableScope)? = nil, at span: Span
  ) -> Operand {
    .undefined(
      Undefined(
        kind: kind, span: span, source: source, undecryptedFile: scope?.undecryptedFile,
        definedNames: { scope?.memberNames ?? [] }))
  }

  /// Returns an operand's value, with all nested templates rendered.
  func resolved(_ operand: Operand, at span: Span) throws(Diagnostic) -> Value {
    switch operand {
    case .value(let value): return value
    case .undefined(let missing):
      guard let secret = missing.assumedSecretName else { throw missing.diagnostic(in: renderer) }
      return .sensitive("\(secret: secret)")
    case .unrendered(let node, let scope, let name):
      return try renderer.resolved(node, named: name, in: scope)
    case .scope:
      let error = TemplateError(
        "cannot use hostvars or hostvars['host'] as a whole",
        reason: "only individual variables can be read from it",
        remedy: "select one variable: hostvars['host'].variable")
      throw source.diagnostic(error, at: span)
    }
  }
}
