internal import HelixModel

extension Filter {
  /// Filters for type conversion and encoding.
  static let conversionFilters: [Filter] = [
    Filter("string", takesSecrets: true) { use throws(TemplateError) in
      SecretText.value(of: try SecretText.text(of: use.value))
    },
    Filter("int", ["default", "base"]) { use throws(TemplateError) in
      let base = try use.integer(1) ?? 10
      // Python integers are unbounded, so keep a value that exceeds 64 bits as a string.
      if base == 10, case .text(let text) = use.value, exceeds64Bits(text) { return use.value }
      return integerValue(use.value, base: base) ?? use.arguments[0] ?? .integer(0)
    },
    Filter("float", ["default"]) { use throws(TemplateError) in
      floatValue(use.value).map(Value.number) ?? use.arguments[0] ?? .number(0)
    },
    Filter("bool") { use throws(TemplateError) in try booleanValue(use.value) },
    Filter("to_json", takesSecrets: true) { use throws(TemplateError) in
      try SecretText.joined(PythonJSON.fragments(of: use.value))
    },
    codingFilter(.encodedInBase64), codingFilter(.decodedFromBase64), codingFilter(.encodedForURLs),
    codingFilter(.quotedForShell),
  ]

  /// Returns an encoding filter that also accepts secrets.
  private static func codingFilter(_ coding: SecretName.Coding) -> Filter {
    Filter(coding.rawValue, takesSecrets: true) { use throws(TemplateError) in
      if coding == .encodedForURLs { try rejectCollection(use.value) }
      let isEmpty = coding == .quotedForShell && use.value == .null
      return try SecretText.coded(isEmpty ? .text("") : use.value, coding)
    }
  }

  /// Rejects lists and mappings, which Jinja2 would convert to a query string.
  private static func rejectCollection(_ value: Value) throws(TemplateError) {
    switch value {
    case .list, .mapping:
      throw TemplateError(
        "urlencode does not support lists or mappings",
        remedy: "apply urlencode to each part of the query, and concatenate the parts with ~")
    default: break
    }
  }

  private static func exceeds64Bits(_ text: String) -> Bool {
    let digits = text.hasPrefix("-") ? text.dropFirst() : text[...]
    return digits.utf8.count > 18 && digits.first != "0" && Int(text) == nil
      && digits.utf8.allSatisfy { (0x30...0x39).contains($0) }
  }

  private static func integerValue(_ value: Value, base: Int) -> Value? {
    switch value {
    case .bool(let flag): return .integer(flag ? 1 : 0)
    case .integer: return value
    case .number(let number): return Int(exactly: number.rounded(.towardZero)).map(Value.integer)
    case .text(let text):
      if let whole = parseInteger(text, base: base) { return .integer(whole) }
      guard let number = floatValue(value) else { return nil }
      return Int(exactly: number.rounded(.towardZero)).map(Value.integer)
    default: return nil
    }
  }

  /// Parses an integer like Python's `int(text, base)`.
  private static func parseInteger(_ text: String, base: Int) -> Int? {
    var body = text.trimmingWhitespace
    let sign = body.first == "-" ? "-" : ""
    if body.first == "-" || body.first == "+" { body.removeFirst() }
    let prefixes = [16: "0x", 8: "0o", 2: "0b"]
    if let prefix = prefixes[base], body.lowercased().hasPrefix(prefix) { body.removeFirst(2) }
    guard (2...36).contains(base), body.first?.isHexDigit == true || body.first?.isLetter == true,
      body.last != "_", !body.contains("__")
    else { return nil }
    return Int(sign + body.filter { $0 != "_" }, radix: base)
  }

  private static func floatValue(_ value: Value) -> Double? {
    switch value {
    case .bool(let flag): return flag ? 1 : 0
    case .integer(let number): return Double(number)
    case .number(let number): return number
    case .text(let text):
      let body = text.trimmingWhitespace
      // Swift parses hexadecimal floats, but Python does not.
      return body.lowercased().contains("x") ? nil : Double(body)
    default: return nil
    }
  }

  private static func booleanValue(_ value: Value) throws(TemplateError) -> Value {
    let word = PythonText.string(of: value).lowercased()
    if ["yes", "on", "1", "true", "t", "y", "1.0"].contains(word) { return .bool(true) }
    if ["no", "off", "0", "false", "f", "n", "0.0"].contains(word) { return .bool(false) }
    throw TemplateError(
      "cannot convert \"\(word)\" to a boolean",
      reason: "Ansible treats it as false, with a warning",
      remedy: "use true or false")
  }
}
