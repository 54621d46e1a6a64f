/// A leaf of a document, with the type that SOPS gives it.
package enum SOPSValue: Hashable, Sendable {
  /// UTF-8 text, or arbitrary bytes in a binary file.
  case text([UInt8])
  case integer(Int64)
  case number(Double)
  case boolean(Bool)
  /// A timestamp in RFC 3339 format, with nanosecond precision and no trailing zeros.
  case time(String)
  /// A null, which is neither encrypted nor included in the MAC.
  case null
  /// The text after the comment marker, including any leading space.
  case comment([UInt8])
}

extension SOPSValue {
  /// The bytes used for encryption and the MAC; nil for null.
  package var canonicalBytes: [UInt8]? {
    switch self {
    case .text(let bytes), .comment(let bytes): bytes
    case .integer(let number): Array(String(number).utf8)
    case .number(let number): Array(number.plainDecimal.utf8)
    case .boolean(let boolean): Array((boolean ? "True" : "False").utf8)
    case .time(let text): Array(text.utf8)
    case .null: nil
    }
  }

  /// The `type` field of the ciphertext; nil for null.
  package var typeName: String? {
    switch self {
    case .text: "str"
    case .integer: "int"
    case .number: "float"
    case .boolean: "bool"
    case .time: "time"
    case .comment: "comment"
    case .null: nil
    }
  }

  /// Whether both values have the same type and bytes; unlike `==`, this distinguishes 0 from -0.
  func isSame(as other: SOPSValue) -> Bool {
    typeName == other.typeName && canonicalBytes == other.canonicalBytes
  }

  /// The placeholder that is encrypted instead of an empty YAML comment.
  ///
  /// Without the placeholder, SOPS would turn an empty comment in a list into an empty list item. See `Tree.Encrypt`
  /// and `walkSlice` in SOPS.
  static let blankComment = SOPSValue.comment([0x20])

  var isComment: Bool {
    if case .comment = self { true } else { false }
  }

  /// The bytes of a text or comment.
  var textBytes: [UInt8]? {
    switch self {
    case .text(let bytes), .comment(let bytes): bytes
    default: nil
    }
  }
}

extension Double {
  /// The shortest decimal representation that round-trips, written without an exponent.
  var plainDecimal: String {
    guard isFinite else { return isNaN ? "NaN" : self < 0 ? "-Inf" : "+Inf" }
    // `description` is already the shortest representation, so only the exponent needs expanding.
    let text = magnitude.description
    let parts = text.split(separator: "e", maxSplits: 1)
    let exponent = parts.count == 2 ? Int(parts[1]) ?? 0 : 0
    let halves = parts[0].split(separator: ".", maxSplits: 1)
    let fraction = halves.count == 2 && halves[1] != "0" ? String(halves[1]) : ""
    let digits = String(halves[0]) + fraction
    let point = halves[0].count + exponent
    return (sign == .minus ? "-" : "") + digits.insertingDecimalPoint(at: point)
  }
}

extension String {
  /// Inserts a decimal point after `point` digits.
  ///
  /// Zeros are added where needed, and redundant zeros are removed.
  fileprivate func insertingDecimalPoint(at point: Int) -> String {
    var whole: String
    var fraction = ""
    if point <= 0 {
      whole = "0"
      fraction = String(repeating: "0", count: -point) + self
    } else if point >= count {
      whole = self + String(repeating: "0", count: point - count)
    } else {
      whole = String(prefix(point))
      fraction = String(dropFirst(point))
    }
    while fraction.hasSuffix("0") { fraction.removeLast() }
    while whole.count > 1, whole.hasPrefix("0") { whole.removeFirst() }
    return fraction.isEmpty ? whole : "\(whole).\(fraction)"
  }
}
