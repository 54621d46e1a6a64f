internal import HelixModel
import HelixSpec
internal import HelixTemplates

/// Turns a value into the type a parameter wants, where Ansible would; refuses it where Ansible
/// would guess.
struct Coercion {
  private let parameter: ModuleSpec.Parameter
  private let module: String

  init(_ parameter: ModuleSpec.Parameter, of module: String) {
    self.parameter = parameter
    self.module = module
  }

  /// The value; nil when it stands for leaving the argument out.
  func coerced(_ node: YAMLNode) throws(Diagnostic) -> YAMLNode? {
    guard node.value != .null, node.text != TaskScope.omitPlaceholder else { return nil }
    if let name = node.value.secrets.first {
      guard parameter.mayHoldSecrets else { throw mayNotHold(name, at: node.location) }
      if case .sensitive = node.value { return node }
    }
    var node = node
    node.value = try value(of: node)
    node.written = nil
    guard case .text(let text) = node.value, !parameter.choices.isEmpty,
      !parameter.choices.contains(text)
    else { return node }
    throw Diagnostic(
      "argument \"\(parameter.name)\" of \"\(module)\" cannot be \"\(text)\"",
      reason: "valid values: " + parameter.choices.joined(separator: ", "),
      remedy: correction(of: text, among: parameter.choices) ?? "use one of these values",
      at: node.location
    ).delegated(
      UnsupportedArguments.has(text, in: parameter.name, of: module) ? .always : .never)
  }

  private func value(of node: YAMLNode) throws(Diagnostic) -> Value {
    switch parameter.type {
    case .text, .path, .sourceFile: return .text(try text(of: node))
    case .textOrJSON:
      let isText = node.mapping == nil && node.list == nil
      guard !isText, let json = node.value.json else { return .text(try text(of: node)) }
      return json
    case .bool:
      guard let flag = Self.boolean(node.value) else { throw wrong(node, wanted: "true or false") }
      return .bool(flag)
    case .integer: return .integer(try wholeNumber(of: node))
    case .mode: return .text(try FileMode.text(of: node, named: parameter.name))
    case .list: return .list(try list(of: node))
    case .mapping:
      guard node.mapping != nil else { throw wrong(node, wanted: "a mapping") }
      return node.value
    case .any: return node.value
    }
  }

  private func text(of node: YAMLNode) throws(Diagnostic) -> String {
    switch node.value {
    case .text(let text): return text
    case .integer, .number:
      let text = node.value.templateText
      guard let written = node.written, written != text else { return text }
      throw Diagnostic(
        "\"\(written)\" would be converted to \(text)", reason: "YAML reads it as a number",
        remedy: "quote the value", at: node.location)
    case .bool:
      let text = node.value.templateText
      guard node.written != nil else {
        throw Diagnostic(
          "\"\(parameter.name)\" must be a string, but this expression returns \(text)",
          reason: "the conversion is ambiguous: a boolean could become True, true or yes",
          remedy: "convert it explicitly, for example {{ … | string }} or {{ … | string | lower }}",
          at: node.location)
      }
      throw Diagnostic(
        "\"\(node.written ?? "")\" would be converted to \"\(text)\"",
        reason: "YAML reads it as a boolean, but \"\(parameter.name)\" must be a string",
        remedy: "quote the value", at: node.location)
    default: throw wrong(node, wanted: "a string")
    }
  }

  private func wholeNumber(of node: YAMLNode) throws(Diagnostic) -> Int {
    switch node.value {
    case .integer(let number): return number
    case .text(let text):
      if let number = Int(text) { return number }
    default: break
    }
    throw wrong(node, wanted: "an integer")
  }

  private func list(of node: YAMLNode) throws(Diagnostic) -> [YAMLNode] {
    switch node.value {
    case .list(let nodes): return nodes
    case .text(let text):
      return Self.separated(text).map { YAMLNode(.text($0), at: node.location) }
    case .integer, .number:
      return [YAMLNode(.text(try self.text(of: node)), at: node.location)]
    default: throw wrong(node, wanted: "a list")
    }
  }

  private func mayNotHold(_ name: SecretName, at place: SourceLocation) -> Diagnostic {
    Diagnostic(
      "argument \"\(parameter.name)\" of \"\(module)\" cannot contain the secret \(name.rawValue)",
      reason: "this argument is shown in plans and passed to the host on a command line",
      remedy: "write the secret to a file with copy or template, and use that file's path here",
      at: place
    ).delegated(name.isVaulted ? .always : .never)
  }

  private func wrong(_ node: YAMLNode, wanted: String) -> Diagnostic {
    Diagnostic(
      "argument \"\(parameter.name)\" of \"\(module)\" must be \(wanted)",
      reason: "the value is \(node.text.map { "\"\($0)\"" } ?? node.value.typeName)",
      remedy: wanted == "a string" && node.text == nil
        ? "use a string, or convert a list or mapping with to_json" : "set it to \(wanted)",
      at: node.location
    ).delegated(node.value.secrets.contains(where: \.isVaulted) ? .always : .never)
  }
}

extension Coercion {
  /// Ansible's words for true and false.
  static func boolean(_ value: Value) -> Bool? {
    switch value {
    case .bool(let flag): flag
    case .integer(1): true
    case .integer(0): false
    case .text(let text):
      switch text.lowercased() {
      case "yes", "on", "1", "true", "t", "y": true
      case "no", "off", "0", "false", "f", "n": false
      default: nil
      }
    default: nil
    }
  }

  /// The words of a text between commas.
  static func separated(_ text: String) -> [String] {
    text.split(separator: ",").map(\.trimmingBlanks).filter { !$0.isEmpty }
  }
}

/// Reads file modes as their author meant them.
enum FileMode {
  /// `0644`, or symbolic letters as written.
  static func text(of node: YAMLNode, named name: String) throws(Diagnostic) -> String {
    switch node.value {
    case .text(let text):
      if let octal = octal(text) { return octal }
      if isSymbolic(text) { return text }
    case .integer(let number):
      if let written = node.written {
        // YAML reads 0644 as octal; 644 it reads as a decimal number, which is another mode.
        if written.hasPrefix("0"), let octal = octal(written) { return octal }
        if octal(written) != nil { throw decimal(written, at: node.location) }
      } else if isMisread(number) {
        throw decimal(String(number), at: node.location)
      } else if (0...0o7777).contains(number), let octal = octal(String(number, radix: 8)) {
        return octal
      }
    default: break
    }
    throw Diagnostic(
      "invalid file mode \"\(node.written ?? node.value.templateText)\"",
      remedy: node.text == "preserve"
        ? "set the source file's mode explicitly, for example \"0755\" for a script"
        : "set \(name) to a quoted octal value such as \"0644\"", at: node.location
    ).delegated(node.text == "preserve" ? .always : .never)
  }

  /// Whether a variable says 644 and means 0644.
  ///
  /// How it was written is not known any more; read as a decimal number it would be a mode that
  /// nobody wants: 01204, or 0620 for 400. Others are wanted, such as 1023, which is 01777.
  private static func isMisread(_ number: Int) -> Bool {
    let (owner, group, others) = (number >> 6 & 7, number >> 3 & 7, number & 7)
    let isUsual = owner & 4 != 0 && group & ~owner == 0 && others & ~group == 0
    return [400, 440, 444].contains(number)
      || number > 0o777 && octal(String(number)) != nil && !isUsual
  }

  /// Three or four octal digits, with a nought in front.
  private static func octal(_ text: String) -> String? {
    var digits = text[...]
    if digits.hasPrefix("0o") { digits = digits.dropFirst(2) }
    while digits.count > 4, digits.first == "0" { digits = digits.dropFirst() }
    guard (1...4).contains(digits.count), digits.allSatisfy({ ("0"..."7").contains($0) }) else {
      return nil
    }
    return digits.zeroPadded(to: 4)
  }

  /// `u=rw,g=r,o=` and its like.
  private static func isSymbolic(_ text: String) -> Bool {
    let clauses = text.split(separator: ",", omittingEmptySubsequences: false)
    return !text.isEmpty
      && clauses.allSatisfy { clause in
        let rest = clause.drop { "ugoa".contains($0) }
        guard let sign = rest.first, "+-=".contains(sign) else { return false }
        return rest.dropFirst().allSatisfy { "rwxXstugo+-=".contains($0) }
      }
  }

  private static func decimal(_ written: String, at place: SourceLocation) -> Diagnostic {
    Diagnostic(
      "\"\(written)\" is a decimal number, not the mode 0\(written)",
      reason: "YAML reads only numbers that begin with 0 as octal",
      remedy: "use \"0\(written)\", including the quotes", at: place)
  }
}
