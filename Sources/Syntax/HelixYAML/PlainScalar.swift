internal import HelixModel

/// Resolves unquoted scalars by the YAML 1.1 rules of PyYAML, which Ansible uses.
///
/// `yes` and `off` are booleans, `0644` is octal, `1:30` is base 60, and `1e3` is a string because it has no decimal
/// point. Integers that exceed 64 bits stay strings to preserve all digits.
enum PlainScalar {
  /// Returns the value of an unquoted scalar.
  static func value(of text: String) -> Value {
    if let constant = constants[text] { return constant }
    guard let first = text.utf8.first, startsNumber(first) else { return .text(text) }
    if let number = integer(text) { return .integer(number) }
    if let number = float(text) { return .number(number) }
    return .text(text)
  }

  static let constants: [String: Value] = {
    var table: [String: Value] = [
      "": .null, "~": .null, "null": .null, "Null": .null, "NULL": .null,
    ]
    for (word, value) in [
      ("yes", true), ("no", false), ("true", true), ("false", false), ("on", true), ("off", false),
    ] {
      for form in [word, word.capitalizedASCII, word.uppercased()] { table[form] = .bool(value) }
    }
    return table
  }()

  static func startsNumber(_ byte: UInt8) -> Bool {
    switch byte {
    case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "+"), UInt8(ascii: "-"),
      UInt8(ascii: "."):
      true
    default: false
    }
  }

  private static func integer(_ text: String) -> Int? {
    let (sign, body) = splitSign(text)
    if body.hasPrefix("0b") { return radixInteger(body.dropFirst(2), radix: 2, sign) }
    if body.hasPrefix("0x") { return radixInteger(body.dropFirst(2), radix: 16, sign) }
    if body == "0" { return 0 }
    if body.hasPrefix("0") { return radixInteger(body, radix: 8, sign) }
    guard body.contains(":") else { return radixInteger(body, radix: 10, sign) }
    guard !body.contains(".") else { return nil }
    return sexagesimal(body).flatMap { Int(exactly: $0) }.map { sign * $0 }
  }

  private static func float(_ text: String) -> Double? {
    let (sign, body) = splitSign(text)
    switch body {
    case ".inf", ".Inf", ".INF": return sign < 0 ? -.infinity : .infinity
    case ".nan", ".NaN", ".NAN": return text == body ? .nan : nil
    default: break
    }
    guard let point = body.firstIndex(of: ".") else { return nil }
    if body[..<point].contains(":") {
      return sexagesimal(body).map { Double(sign) * $0 }
    }
    // A signed number needs a digit before the decimal point, so "-.5" is a string.
    guard text == body || point != body.startIndex else { return nil }
    return decimalFraction(body, point: point).map { Double(sign) * $0 }
  }

  /// Parses `12.5`, `12.` or `.5` with an optional exponent, which must have a sign in YAML 1.1.
  private static func decimalFraction(_ body: Substring, point: Substring.Index) -> Double? {
    let tail = body[body.index(after: point)...]
    let exponentAt = tail.firstIndex { $0 == "e" || $0 == "E" }
    let fraction = tail[..<(exponentAt ?? tail.endIndex)]
    let whole = body[..<point]
    guard whole.allSatisfy(isDigitOrUnderscore), fraction.allSatisfy(isDigitOrUnderscore),
      whole.first?.isNumber ?? fraction.first?.isNumber ?? false
    else { return nil }
    var exponent = ""
    if let exponentAt {
      let power = tail[tail.index(after: exponentAt)...]
      guard let sign = power.first, sign == "+" || sign == "-", power.count > 1,
        power.dropFirst().allSatisfy({ isDigitOrUnderscore($0) && $0 != "_" })
      else { return nil }
      exponent = "e\(power)"
    }
    let digits = { (part: Substring) in part.filter { $0 != "_" } }
    return Double("0\(digits(whole)).\(digits(fraction))0\(exponent)")
  }

  private static func splitSign(_ text: String) -> (sign: Int, body: Substring) {
    switch text.first {
    case "-": (-1, text.dropFirst())
    case "+": (1, text.dropFirst())
    default: (1, text[...])
    }
  }

  private static func radixInteger(_ digits: Substring, radix: Int, _ sign: Int) -> Int? {
    guard let first = digits.first, first != "+", first != "-",
      radix != 10 || first != "_"
    else { return nil }
    let bare = digits.filter { $0 != "_" }
    guard !bare.isEmpty else { return nil }
    return Int((sign < 0 ? "-" : "") + bare, radix: radix)
  }

  /// Parses a base-60 number such as `1:30:05` or `1:30.5`; every part after the first must be below 60.
  private static func sexagesimal(_ body: Substring) -> Double? {
    let parts = body.split(separator: ":", omittingEmptySubsequences: false)
    guard let first = parts.first?.first, first.isASCII, first.isNumber else { return nil }
    var total = 0.0
    for (position, part) in parts.enumerated() {
      let digits = part.filter { $0 != "_" }
      guard digits.allSatisfy({ isDigitOrUnderscore($0) || $0 == "." }),
        position == parts.count - 1 || !digits.contains("."), let number = Double("0\(digits)"),
        position == 0 || number < 60
      else { return nil }
      total = total * 60 + number
    }
    return total
  }

  private static func isDigitOrUnderscore(_ scalar: Unicode.Scalar) -> Bool {
    scalar == "_" || ("0"..."9").contains(scalar)
  }
}

extension String {
  /// The text with its first letter in upper case.
  fileprivate var capitalizedASCII: String {
    prefix(1).uppercased() + dropFirst()
  }
}

extension PlainScalar {
  /// Formats an unquoted timestamp like Python's `str()`; returns nil for other text.
  ///
  /// PyYAML converts timestamps to `datetime` (`construct_yaml_timestamp`), so `2024-01-01T10:00:00Z` in a playbook
  /// renders as `2024-01-01 10:00:00+00:00`. A date without a time is not converted.
  static func formattedTimestamp(_ text: String) -> String? {
    guard text.utf8.count > 15, text.utf8.dropFirst(4).first == UInt8(ascii: "-"),
      let parts = text.wholeMatch(of: timestampPattern)?.output
    else { return nil }
    let numbers = [parts.2, parts.3, parts.4, parts.5, parts.6].compactMap { Int($0) }
    guard numbers.count == 5, (1...12).contains(numbers[0]), (1...31).contains(numbers[1]),
      numbers[2] < 24, numbers[3] < 60, numbers[4] < 60
    else { return nil }
    let two = numbers.map { $0 < 10 ? "0\($0)" : "\($0)" }
    var time = "\(parts.1)-\(two[0])-\(two[1]) \(two[2]):\(two[3]):\(two[4])"
    let fraction = (parts.7 ?? "").prefix(6)
    if fraction.contains(where: { $0 != "0" }) {
      time += ".\(fraction)" + String(repeating: "0", count: 6 - fraction.count)
    }
    guard let zone = parts.8 else { return time }
    guard zone != "Z" else { return time + "+00:00" }
    let offset = zone.dropFirst().split(separator: ":")
    let hours = offset[0].count < 2 ? "0\(offset[0])" : "\(offset[0])"
    return time + "\(zone.prefix(1))\(hours):\(offset.count > 1 ? offset[1] : "00")"
  }

  // The timestamp pattern from PyYAML's resolver.py.
  private static var timestampPattern:
    Regex<
      (
        Substring, Substring, Substring, Substring, Substring, Substring, Substring, Substring?,
        Substring?
      )
    >
  {
    /([0-9]{4})-([0-9]{1,2})-([0-9]{1,2})(?:[Tt]|[ \t]+)([0-9]{1,2}):([0-9]{2}):([0-9]{2})(?:\.([0-9]*))?(?:[ \t]*(Z|[-+][0-9]{1,2}(?::[0-9]{2})?))?/
  }
}
