internal import HelixModel

/// Resolves scalars like kubectl, which parses with go-yaml v2 (resolve.go) and converts to JSON (sigs.k8s.io/yaml).
///
/// Unlike in Ansible, `22:30` is a string, `1e3` and `0o17` are numbers, and `y` and `n` are Booleans.
enum KubectlScalar {
  /// Returns the value of an unquoted scalar.
  static func value(of text: String) -> Value {
    if let constant = constants[text] { return constant }
    guard let first = text.utf8.first, PlainScalar.startsNumber(first) else { return .text(text) }
    let digits = text.first == "." ? text : text.replacing("_", with: "")
    if let integer = GoNumber.integer(digits) { return .integer(Int(integer)) }
    if let unsigned = GoNumber.unsigned(digits) { return .number(Double(unsigned)) }
    if let float = GoNumber.float(digits) { return .number(float) }
    // Handle "0b" separately, because go-yaml accepts a sign after that prefix.
    guard digits.hasPrefix("0b"), let binary = Int(digits.dropFirst(2), radix: 2) else {
      return .text(text)
    }
    return .integer(binary)
  }

  private static let constants: [String: Value] = {
    var table = PlainScalar.constants
    for word in ["y", "Y"] { table[word] = .bool(true) }
    for word in ["n", "N"] { table[word] = .bool(false) }
    for word in [".nan", ".NaN", ".NAN"] { table[word] = .number(.nan) }
    for word in [".inf", ".Inf", ".INF"] {
      table[word] = .number(.infinity)
      table["+" + word] = .number(.infinity)
      table["-" + word] = .number(-.infinity)
    }
    return table
  }()

  /// Converts a scalar to a JSON key; returns nil for null.
  static func jsonKey(for value: Value) -> String? {
    switch value {
    case .text(let text): text
    case .bool(let flag): String(flag)
    case .integer(let number): String(number)
    case .number(let number): formatted(Float(number))
    case .null, .sensitive, .list, .mapping: nil
    }
  }

  /// Go's `FormatFloat(number, 'g', -1, 32)`, with the YAML names of infinity and NaN.
  private static func formatted(_ number: Float) -> String {
    guard number.isFinite else { return number.isNaN ? ".nan" : number < 0 ? "-.inf" : ".inf" }
    return GoNumber.formatted(number)
  }

  /// Decodes a `!!binary` scalar; like Go's JSON encoder, it replaces each byte that is not UTF-8.
  static func decodeBinary(_ text: String) -> String? {
    Base64.decode(text.filter { $0 != "\n" && $0 != "\r" })?.withUnsafeBufferPointer { bytes in
      var decoded = ""
      var index = 0
      while index < bytes.count {
        let scalar: Unicode.Scalar? = UTF8.firstScalar(of: bytes[index...])
        decoded.unicodeScalars.append(scalar ?? "\u{FFFD}")
        index += scalar?.utf8.count ?? 1
      }
      return decoded
    }
  }

  /// Returns a warning if Kubernetes would reject or alter the value.
  static func warning(about value: Value, at place: SourceLocation) -> Diagnostic? {
    if case .number(let number) = value, !number.isFinite {
      return Diagnostic(
        "Kubernetes does not accept infinity or NaN", reason: "JSON cannot represent this number",
        remedy: "put the value in quotes if it is a string", at: place, severity: .warning)
    }
    // kubectl does not escape these characters in JSON, and the API server parses an apply patch as YAML
    // (k8s.io/apiserver pkg/endpoints/handlers/patch.go). Escaping them in kubectl's input does not help.
    guard case .text(let text) = value,
      let scalar = text.unicodeScalars.first(where: {
        $0.value >= 0x7F && ($0.value == 0x85 || !YAMLCharacters.isAllowed($0.value))
      })
    else { return nil }
    let code = String(scalar.value, radix: 16, uppercase: true).zeroPadded(to: 4)
    return Diagnostic(
      "server-side apply cannot store the character U+\(code)",
      reason: scalar.value == 0x85
        ? "the API server replaces it with a space" : "the API server rejects the object",
      remedy: "remove the character; in a ConfigMap, use binaryData instead", at: place,
      severity: .warning)
  }
}
