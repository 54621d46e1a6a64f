internal import HelixModel

/// A Jinja2 filter: `value | name(arguments)`.
struct Filter: Sendable {
  /// The input and arguments of a filter call.
  struct Invocation {
    var value: Value
    /// The arguments in parameter order; nil for an omitted argument.
    var arguments: [Value?]
    /// The start of the template, used as the location of computed values.
    var location: SourceLocation
  }

  var name: String
  /// The parameter names, in order.
  var parameters: [String]
  /// The number of required parameters.
  var requiredParameterCount = 0
  /// Whether the filter accepts secret references.
  ///
  /// Such a filter is responsible for rejecting unsupported uses of a secret.
  var takesSecrets = false
  private var apply: @Sendable (Invocation) throws(TemplateError) -> Value

  init(
    _ name: String, _ parameters: [String] = [], required: Int = 0, takesSecrets: Bool = false,
    apply: @escaping @Sendable (Invocation) throws(TemplateError) -> Value
  ) {
    self.name = name
    self.parameters = parameters
    self.requiredParameterCount = required
    self.takesSecrets = takesSecrets
    self.apply = apply
  }

  /// Applies the filter, rejecting secrets unless it supports them.
  func applied(_ use: Invocation) throws(TemplateError) -> Value {
    if !takesSecrets { try SecretText.rejectSecrets([use.value] + use.arguments) }
    return try apply(use)
  }
}

extension Filter {
  /// The name of the only filter that accepts undefined values; `Evaluation` implements it.
  static let defaultName = "default"

  private static let all: [Filter] =
    [Filter(defaultName, ["default_value", "boolean"]) { use throws(TemplateError) in use.value }]
    + textFilters + listFilters + conversionFilters

  private static let byName: [String: Filter] = {
    var table: [String: Filter] = [:]
    for filter in all { table[filter.name] = filter }
    table["d"] = table[defaultName]
    table["count"] = table["length"]
    return table
  }()

  /// Looks up a filter by name, with an optional `ansible.builtin.` prefix.
  static func named(_ name: String) -> Filter? {
    let collection = "ansible.builtin."
    return byName[name.hasPrefix(collection) ? String(name.dropFirst(collection.count)) : name]
  }

  static func unknownFilterError(_ name: String, at span: Span) -> TemplateError {
    let known = byName.keys.sorted()
    return TemplateError(
      "unknown filter \"\(name)\"",
      reason: "supported filters: \(known.joined(separator: ", "))",
      remedy: correction(of: name, among: known)
        ?? "use one of these, or set the result in a variable", at: span
    ).delegated()
  }

  /// Binds positional and keyword arguments to the parameters.
  func bind(_ arguments: CallArguments, at span: Span) throws(TemplateError) -> [Expression?] {
    var bound = [Expression?](repeating: nil, count: parameters.count)
    for (position, expression) in arguments.positional.enumerated() {
      guard position < parameters.count else {
        throw TemplateError(
          "the filter \"\(name)\" takes \(argumentCountText(parameters.count))",
          remedy: "remove this argument", at: expression.span
        ).delegated()
      }
      bound[position] = expression
    }
    for (parameter, expression) in arguments.named {
      guard let position = parameters.firstIndex(of: parameter) else {
        throw TemplateError(
          "the filter \"\(name)\" has no argument \"\(parameter)\"",
          remedy: suggestion(for: parameter, among: parameters) ?? "remove it",
          at: expression.span
        ).delegated()
      }
      guard bound[position] == nil else {
        throw TemplateError(
          "the argument \"\(parameter)\" is set twice", remedy: "remove one of them",
          at: expression.span)
      }
      bound[position] = expression
    }
    if let missing = bound.prefix(requiredParameterCount).firstIndex(where: { $0 == nil }) {
      throw TemplateError(
        "the filter \"\(name)\" requires the argument \"\(parameters[missing])\"",
        remedy: "use \(name)(\(parameters.prefix(requiredParameterCount).joined(separator: ", ")))",
        at: span)
    }
    return bound
  }

  private func argumentCountText(_ count: Int) -> String {
    switch count {
    case 0: "no arguments"
    case 1: "one argument"
    default: "at most \(count) arguments"
    }
  }
}

extension Filter.Invocation {
  /// The input, converted like Python's `str()`.
  var text: String { PythonText.string(of: value) }

  /// Returns an argument as a string.
  func text(_ position: Int) -> String? {
    arguments[position].map { PythonText.string(of: $0) }
  }

  /// Whether an argument is given and true.
  func isTrue(_ position: Int) throws(TemplateError) -> Bool {
    guard let argument = arguments[position] else { return false }
    return try Operators.isTrue(argument)
  }

  /// Returns an integer argument, or nil if it is omitted or null.
  func integer(_ position: Int) throws(TemplateError) -> Int? {
    switch arguments[position] {
    case nil, .null?: return nil
    case .integer(let number)?: return number
    case let other?: throw TemplateError("\(other.typeName) is not an integer")
    }
  }

  /// Returns the items that Python would iterate over: elements, keys or characters.
  func elements() throws(TemplateError) -> [Value] {
    switch value {
    case .list(let nodes): return nodes.map(\.value)
    case .mapping(let mapping): return mapping.keys.map { Value.text($0) }
    case .text(let text): return text.unicodeScalars.map { Value.text(String(Character($0))) }
    default:
      try SecretText.rejectSecrets([value])
      throw TemplateError(
        "\(value.typeName) is not iterable", remedy: "use this filter on a list or a string")
    }
  }
}
