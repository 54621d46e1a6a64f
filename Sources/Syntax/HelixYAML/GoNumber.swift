internal import HelixModel

/// Parses and formats numbers like Go's strconv.
package enum GoNumber {
  /// `ParseInt` with base 0: the prefixes 0x, 0o, 0b, and 0 for octal.
  package static func integer(_ text: String) -> Int64? {
    var body = text[...]
    let isNegative = body.first == "-"
    if isNegative || body.first == "+" { body = body.dropFirst() }
    guard let (digits, radix) = digitsAndRadix(body) else { return nil }
    return Int64((isNegative ? "-" : "") + digits, radix: radix)
  }

  /// `ParseUint` with base 0.
  package static func unsigned(_ text: String) -> UInt64? {
    guard let (digits, radix) = digitsAndRadix(text[...]) else { return nil }
    return UInt64(digits, radix: radix)
  }

  private static func digitsAndRadix(_ text: Substring) -> (Substring, Int)? {
    guard text.first?.isHexDigit == true, text.first?.isASCII == true else { return nil }
    guard text.first == "0", text.utf8.count > 1 else { return (text, 10) }
    let (rest, radix): (Substring, Int) =
      switch text.dropFirst().first {
      case "x", "X": (text.dropFirst(2), 16)
      case "o", "O": (text.dropFirst(2), 8)
      case "b", "B": (text.dropFirst(2), 2)
      default: (text.dropFirst(), 8)
      }
    // Reject a sign after the prefix, which Swift would accept.
    guard let first = rest.first, first.isHexDigit else { return nil }
    return (rest, radix)
  }

  /// Returns whether the text matches go-yaml's `^[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?$`.
  package static func looksLikeFloat(_ text: String) -> Bool {
    var rest = text.utf8[...]
    func isSign(_ byte: UInt8?) -> Bool { byte == UInt8(ascii: "-") || byte == UInt8(ascii: "+") }
    func takeDigits() -> Int {
      let count = rest.prefix { $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") }.count
      rest = rest.dropFirst(count)
      return count
    }
    if isSign(rest.first) { rest = rest.dropFirst() }
    let whole = takeDigits()
    if rest.first == UInt8(ascii: ".") {
      rest = rest.dropFirst()
      if takeDigits() == 0, whole == 0 { return false }
    } else if whole == 0 {
      return false
    }
    if rest.first == UInt8(ascii: "e") || rest.first == UInt8(ascii: "E") {
      rest = rest.dropFirst()
      if isSign(rest.first) { rest = rest.dropFirst() }
      if takeDigits() == 0 { return false }
    }
    return rest.isEmpty
  }

  /// Parses decimal text like `ParseFloat`; returns nil if it is invalid or overflows a double.
  package static func float(_ text: String) -> Double? {
    guard let plain = withoutUnderscores(text), looksLikeFloat(plain) else { return nil }
    guard let value = Double(plain), value.isFinite else { return nil }
    return value
  }

  /// Formats a number like Go's `fmt.Sprint`, which uses `FormatFloat` with format `g` and the fewest digits.
  package static func formatted(_ number: some BinaryFloatingPoint) -> String {
    guard number.isFinite else { return number.isNaN ? "NaN" : number < 0 ? "-Inf" : "+Inf" }
    let text = "\(number)"
    guard number.magnitude >= 1e6, !text.contains("e") else {
      return text.hasSuffix(".0") ? String(text.dropLast(2)) : text
    }
    // Go switches to exponent notation at a lower magnitude than Swift.
    let parts = "\(number.magnitude)".split(separator: ".")
    let digits = parts.joined().dropLast { $0 == "0" }
    let fraction = digits.count > 1 ? ".\(digits.dropFirst())" : ""
    let exponent = String(parts[0].count - 1).zeroPadded(to: 2)
    return "\(number < 0 ? "-" : "")\(digits.prefix(1))\(fraction)e+\(exponent)"
  }

  /// Removes underscores; returns nil unless each is between two digits.
  private static func withoutUnderscores(_ text: String) -> String? {
    guard text.utf8.contains(UInt8(ascii: "_")) else { return text }
    let bytes = Array(text.utf8)
    func isDigit(_ index: Int) -> Bool {
      bytes.indices.contains(index)
        && (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(bytes[index])
    }
    for (index, byte) in bytes.enumerated() where byte == UInt8(ascii: "_") {
      guard isDigit(index - 1), isDigit(index + 1) else { return nil }
    }
    return text.replacing("_", with: "")
  }
}
