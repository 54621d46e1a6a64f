internal import HelixModel

/// Concatenates and encodes text with secret references, and rejects operations that need the plaintext.
enum SecretText {
  /// Converts a value to template output.
  static func text(of value: Value) throws(TemplateError) -> TemplateText {
    switch value {
    case .sensitive(let text): return text
    case .text(let text): return TemplateText(text)
    default: break
    }
    if let name = value.secrets.first { throw plaintextRequiredError(of: name) }
    return TemplateText(PythonText.string(of: value))
  }

  static func rejectSecrets(_ values: [Value?]) throws(TemplateError) {
    for value in values {
      if let name = value?.secrets.first { throw plaintextRequiredError(of: name) }
    }
  }

  static func plaintextRequiredError(of name: SecretName) -> TemplateError {
    TemplateError(
      "this expression requires the value of the secret \(name.rawValue)",
      reason: "secret values are not available at plan time",
      remedy:
        "use a secret only in supported ways: concatenate it, pass it through b64encode, b64decode, urlencode,"
        + " to_json, quote or trim, or write it to a file"
    ).delegated(name.isVaulted ? .always : .never)
  }

  /// Concatenates texts, enforcing the size limit.
  static func joined(_ texts: [TemplateText]) throws(TemplateError) -> Value {
    var size = 0
    for part in texts.lazy.flatMap(\.parts) { size += TemplateLimit.size(of: part) }
    try TemplateLimit.check(size: size)
    return value(of: TemplateText(joining: texts.lazy.flatMap(\.parts)))
  }

  /// Converts text to a value that is sensitive only if it contains a secret.
  static func value(of text: TemplateText) -> Value {
    text.plain.map(Value.text) ?? .sensitive(text)
  }

  /// Applies an encoding, such as Base64, to a value.
  static func coded(
    _ value: Value, _ coding: SecretName.Coding
  ) throws(TemplateError) -> Value {
    guard let coded = try text(of: value).coded(coding) else {
      throw TemplateError("cannot apply \(coding.rawValue) to this string")
    }
    return self.value(of: coded)
  }
}

extension Operators {
  /// Applies `+` to operands that contain a secret.
  ///
  /// Other operators are rejected, because they would need the plaintext.
  static func joined(
    _ operation: Arithmetic, _ left: Value, _ right: Value
  ) throws(TemplateError) -> Value {
    switch (operation, left, right) {
    case (.add, .list(let first), .list(let second)): return .list(first + second)
    case (.add, .sensitive(let first), .sensitive(let second)):
      return try SecretText.joined([first, second])
    case (.add, .sensitive(let first), .text(let second)):
      return try SecretText.joined([first, TemplateText(second)])
    case (.add, .text(let first), .sensitive(let second)):
      return try SecretText.joined([TemplateText(first), second])
    default:
      try SecretText.rejectSecrets([left, right])
      return .null
    }
  }
}
