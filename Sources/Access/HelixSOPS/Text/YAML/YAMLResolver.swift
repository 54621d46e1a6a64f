import HelixYAML

/// Resolves the type of a plain scalar by go-yaml's rules, which match neither YAML 1.1 nor 1.2.
enum YAMLResolver {
  /// Returns the typed value of a plain scalar.
  ///
  /// Returns nil for an integer that fits in UInt64 but not in Int64, because SOPS does not support that range.
  static func resolve(_ bytes: [UInt8]) -> SOPSValue? {
    guard let first = bytes.first else { return .null }
    switch first {
    case UInt8(ascii: "+"), UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"):
      return resolveNumber(bytes, first)
    case UInt8(ascii: "."):
      let text = String(decoding: bytes, as: UTF8.self)
      return keywordValues[text] ?? GoNumber.float(text).map { .number($0) } ?? .text(bytes)
    case UInt8(ascii: "t"), UInt8(ascii: "T"), UInt8(ascii: "f"), UInt8(ascii: "F"),
      UInt8(ascii: "n"), UInt8(ascii: "N"), UInt8(ascii: "~"):
      guard bytes.count <= 5 else { return .text(bytes) }
      return keywordValues[String(decoding: bytes, as: UTF8.self)] ?? .text(bytes)
    default: return .text(bytes)
    }
  }

  private static let keywordValues: [String: SOPSValue] = {
    var table: [String: SOPSValue] = ["~": .null]
    for word in ["true", "True", "TRUE"] { table[word] = .boolean(true) }
    for word in ["false", "False", "FALSE"] { table[word] = .boolean(false) }
    for word in ["null", "Null", "NULL"] { table[word] = .null }
    for word in [".nan", ".NaN", ".NAN"] { table[word] = .number(.nan) }
    for word in [".inf", ".Inf", ".INF"] {
      table[word] = .number(.infinity)
      table["+" + word] = .number(.infinity)
      table["-" + word] = .number(-.infinity)
    }
    return table
  }()

  private static func resolveNumber(_ bytes: [UInt8], _ first: UInt8) -> SOPSValue? {
    let text = String(decoding: bytes, as: UTF8.self)
    if let word = keywordValues[text] { return word }
    if let time = GoTime.parse(bytes) { return .time(time) }
    let plain = text.replacing("_", with: "")
    if let integer = GoNumber.integer(plain) { return .integer(integer) }
    if GoNumber.unsigned(plain) != nil { return nil }
    if GoNumber.looksLikeFloat(plain), let float = GoNumber.float(plain) {
      return .number(float)
    }
    for (prefix, radix) in [("0b", 2), ("0o", 8)] {
      // go-yaml accepts a sign after the prefix: "0b-1" is -1.
      if plain.hasPrefix(prefix), let value = Int64(plain.dropFirst(2), radix: radix) {
        return .integer(value)
      }
    }
    return .text(bytes)
  }
}
