internal import HelixModel
import HelixSpec
internal import HelixTemplates

/// Converts a value to a parameter's type as Ansible does, but rejects ambiguous conversions.
struct ArgumentCoercion {
  private let parameter: ModuleSpec.Parameter
  private let module: String

  init(_ parameter: ModuleSpec.Parameter, of module: String) {
    self.parameter = parameter
    self.module = module
  }

  /// Whether Ansible treats the value like a missing argument.
  ///
  /// An empty mode counts as omitted, because it is a symbolic mode with no operations. A null `force` does not
  /// count, because Ansible's copy action treats it as false.
  func isOmitted(_ node: YAMLNode) -> Bool {
    node.value == .null && parameter.name != "force" || node.text == TaskScope.omitPlaceholder
      || parameter.type == .mode && node.text == ""
  }

  /// Returns the converted value, or nil if the argument is omitted.
  func coerced(_ node: YAMLNode) throws(Diagnostic) -> YAMLNode? {
    guard !isOmitted(node) else { return nil }
    try Self.rejectNestedOmit(in: node.value, at: node.location)
    if let name = node.value.secrets.first {
      guard parameter.mayHoldSecrets else { throw secretNotAllowedError(name, at: node.location) }
      if case .sensitive = node.value { return node }
    }
    var node = node
    node.value = try value(of: node)
    node.sourceText = nil
    guard case .text(let text) = node.value, !parameter.choices.isEmpty,
      !parameter.choices.contains(text)
    else { return node }
    throw Diagnostic(
      "argument \"\(parameter.name)\" of \"\(module)\" cannot be \"\(text)\"",
      reason: "valid values: " + parameter.choices.joined(separator: ", "),
      remedy: correction(of: text, among: parameter.choices) ?? "use one of these values",
      at: node.location
    ).delegated(
      UnsupportedArguments.isAnsibleOnly(text, in: parameter.name, of: module) ? .always : .never)
  }

  private func value(of node: YAMLNode) throws(Diagnostic) -> Value {
    switch parameter.type {
    case .text, .sourceFile: return .text(try text(of: node))
    case .path: return .text(try path(of: node))
    case .textOrBool:
      if case .bool = node.value { return node.value }
      return .text(try text(of: node))
    case .textOrJSON:
      let isText = node.mapping == nil && node.list == nil
      guard !isText, let json = node.value.json else { return .text(try text(of: node)) }
      return json
    case .bool:
      guard let flag = Self.boolean(node.value) else {
        let error = typeMismatchError(node, wanted: "true or false")
        throw node.value == .null ? error.delegated() : error
      }
      return .bool(flag)
    case .integer: return .integer(try wholeNumber(of: node))
    case .mode: return .text(try FileMode.text(of: node, named: parameter.name))
    case .list: return .list(try list(of: node))
    case .mapping:
      guard node.mapping != nil else { throw typeMismatchError(node, wanted: "a mapping") }
      return node.value
    case .any: return node.value
    }
  }

  private func text(of node: YAMLNode) throws(Diagnostic) -> String {
    switch node.value {
    case .text(let text): return text
    case .integer, .number:
      let text = node.value.templateText
      guard let written = node.sourceText, written != text else { return text }
      throw Diagnostic(
        "\"\(written)\" would be converted to \(text)", reason: "YAML reads it as a number",
        remedy: "quote the value", at: node.location)
    case .bool:
      let text = node.value.templateText
      guard node.sourceText != nil else {
        throw Diagnostic(
          "\"\(parameter.name)\" must be a string, but this expression returns \(text)",
          reason: "the conversion is ambiguous: a boolean could become True, true or yes",
          remedy: "convert it explicitly, for example {{ … | string }} or {{ … | string | lower }}",
          at: node.location)
      }
      throw Diagnostic(
        "\"\(node.sourceText ?? "")\" would be converted to \"\(text)\"",
        reason: "YAML reads it as a boolean, but \"\(parameter.name)\" must be a string",
        remedy: "quote the value", at: node.location)
    default: throw typeMismatchError(node, wanted: "a string")
    }
  }

  /// Returns a path argument, or delegates the play to Ansible if the path contains `$NAME` or `${NAME}`.
  ///
  /// Ansible expands environment variables in paths (`check_type_path` in module_utils/common/validation.py).
  private func path(of node: YAMLNode) throws(Diagnostic) -> String {
    let path = try text(of: node)
    let scalars = path.unicodeScalars
    let hasVariable = zip(scalars, scalars.dropFirst()).contains {
      $0 == "$" && isPlain(String($1), and: "_{")
    }
    guard hasVariable else { return path }
    throw Diagnostic(
      "the path \"\(path)\" contains an environment variable",
      reason: "Ansible replaces it with its value on the host",
      remedy: "write the path without the variable", at: node.location
    ).delegated()
  }

  private func wholeNumber(of node: YAMLNode) throws(Diagnostic) -> Int {
    switch node.value {
    case .integer(let number): return number
    case .number(let number):
      if let number = Int(exactly: number) { return number }
    case .text(let text):
      let text = text.trimmingWhitespace
      if let number = Int(text.hasSuffix(".0") ? String(text.dropLast(2)) : text) { return number }
    default: break
    }
    throw typeMismatchError(node, wanted: "an integer")
  }

  private func list(of node: YAMLNode) throws(Diagnostic) -> [YAMLNode] {
    switch node.value {
    case .list(let nodes):
      return try nodes.map { element throws(Diagnostic) in
        guard element.list == nil, element.mapping == nil, element.value != .null else {
          throw typeMismatchError(element, wanted: "a list of strings").delegated()
        }
        return YAMLNode(.text(try text(of: element)), at: element.location)
      }
    case .text(let text):
      return Self.splitAtCommas(text).map { YAMLNode(.text($0), at: node.location) }
    case .integer, .number:
      return [YAMLNode(.text(try self.text(of: node)), at: node.location)]
    default: throw typeMismatchError(node, wanted: "a list")
    }
  }

  private func secretNotAllowedError(_ name: SecretName, at place: SourceLocation) -> Diagnostic {
    Diagnostic(
      "argument \"\(parameter.name)\" of \"\(module)\" cannot contain the secret \(name.rawValue)",
      reason: "this argument is shown in plans and passed to the host on a command line",
      remedy: "write the secret to a file with copy or template, and use that file's path here",
      at: place
    ).delegated(name.isVaulted ? .always : .never)
  }

  private func typeMismatchError(_ node: YAMLNode, wanted: String) -> Diagnostic {
    Diagnostic(
      "argument \"\(parameter.name)\" of \"\(module)\" must be \(wanted)",
      reason: "the value is \(node.text.map { "\"\($0)\"" } ?? node.value.typeName)",
      remedy: wanted == "a string" && node.text == nil
        ? "use a string, or convert a list or mapping with to_json" : "set it to \(wanted)",
      at: node.location
    ).delegated(node.value.secrets.contains(where: \.isVaulted) ? .always : .never)
  }
}

extension ArgumentCoercion {
  /// Delegates the play to Ansible if `omit` is nested inside a value.
  ///
  /// Only Ansible can remove omitted elements from lists and mappings.
  static func rejectNestedOmit(in value: Value, at place: SourceLocation) throws(Diagnostic) {
    guard containsOmit(value) else { return }
    throw Diagnostic(
      "omit is supported only as the whole value of an argument",
      remedy: "remove omit from this value", at: place
    ).delegated()
  }

  private static func containsOmit(_ value: Value) -> Bool {
    switch value {
    case .text(let text): text.utf8.contains(0) && text.contains(TaskScope.omitPlaceholder)
    case .sensitive(let text):
      text.parts.contains {
        if case .literal(let part) = $0 { containsOmit(.text(part)) } else { false }
      }
    case .list(let nodes): nodes.contains { containsOmit($0.value) }
    case .mapping(let mapping): mapping.entries.contains { containsOmit($0.value.value) }
    case .null, .bool, .integer, .number: false
    }
  }

  /// Parses Ansible's spellings of true and false.
  static func boolean(_ value: Value) -> Bool? {
    switch value {
    case .bool(let flag): flag
    case .integer(1), .number(1): true
    case .integer(0), .number(0): false
    case .text(let text):
      switch text.trimmingWhitespace.lowercased() {
      case "yes", "on", "1", "true", "t", "y": true
      case "no", "off", "0", "false", "f", "n": false
      default: nil
      }
    default: nil
    }
  }

  /// Splits text at commas, trimming whitespace and dropping empty parts.
  static func splitAtCommas(_ text: String) -> [String] {
    text.split(separator: ",").map(\.trimmingWhitespace).filter { !$0.isEmpty }
  }
}

/// Parses file modes and detects confusion between octal and decimal.
enum FileMode {
  /// Returns a mode as octal digits, such as `0644`, or a symbolic mode unchanged.
  static func text(of node: YAMLNode, named name: String) throws(Diagnostic) -> String {
    switch node.value {
    case .text(let text):
      if let octal = octal(text.trimmingWhitespace) { return octal }
      if isSymbolic(text) { return text }
    case .integer(let number):
      if let written = node.sourceText, let octal = octal(written) {
        // YAML parses 0644 as octal but 644 as decimal, which is a different mode.
        guard written.hasPrefix("0") else { throw decimalModeError(written, at: node.location) }
        return octal
      } else if lacksLeadingZero(number) {
        throw decimalModeError(String(number), at: node.location)
      } else if (0...0o7777).contains(number), let octal = octal(String(number, radix: 8)) {
        return octal
      }
    default: break
    }
    throw Diagnostic(
      "invalid file mode \"\(node.sourceText ?? node.value.templateText)\"",
      remedy: node.text == "preserve"
        ? "set the source file's mode explicitly, for example \"0755\" for a script"
        : "set \(name) to a quoted octal value such as \"0644\"", at: node.location
    ).delegated(node.text == "preserve" ? .always : .never)
  }

  /// Returns whether an integer is probably an octal mode that lacks its leading zero, such as 644.
  ///
  /// A variable's source text is not available, so this method checks whether the resulting mode is plausible.
  /// Decimal 644 (octal 01204) and 400 (octal 0620) are implausible, whereas 1023 (octal 01777) is accepted.
  private static func lacksLeadingZero(_ number: Int) -> Bool {
    let (owner, group, others) = (number >> 6 & 7, number >> 3 & 7, number & 7)
    let isUsual = owner & 4 != 0 && group & ~owner == 0 && others & ~group == 0
    return [400, 440, 444].contains(number)
      || number > 0o777 && octal(String(number)) != nil && !isUsual
  }

  /// Normalizes an octal mode to four digits; returns nil if it is invalid.
  private static func octal(_ text: String) -> String? {
    var digits = text[...]
    if digits.hasPrefix("0o") { digits = digits.dropFirst(2) }
    while digits.count > 4, digits.first == "0" { digits = digits.dropFirst() }
    guard (1...4).contains(digits.count), digits.allSatisfy({ ("0"..."7").contains($0) }) else {
      return nil
    }
    return digits.zeroPadded(to: 4)
  }

  /// Returns whether the text is a symbolic mode, such as `u=rw,g=r,o=`.
  private static func isSymbolic(_ text: String) -> Bool {
    let clauses = text.split(separator: ",", omittingEmptySubsequences: false)
    return !text.isEmpty
      && clauses.allSatisfy { clause in
        let rest = clause.drop { "ugoa".contains($0) }
        guard let sign = rest.first, "+-=".contains(sign) else { return false }
        return rest.dropFirst().allSatisfy { "rwxXstugo+-=".contains($0) }
      }
  }

  private static func decimalModeError(_ written: String, at place: SourceLocation) -> Diagnostic {
    Diagnostic(
      "\"\(written)\" is a decimal number, not the mode 0\(written)",
      reason: "YAML reads only numbers that begin with 0 as octal",
      remedy: "use \"0\(written)\", including the quotes", at: place)
  }
}
