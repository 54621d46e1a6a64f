import HelixModel

/// An RFC 3339 timestamp that preserves its UTC offset.
package struct Timestamp: Hashable, Sendable {
  /// The date and time, such as `2001-02-03T04:05:06`.
  private let dateTime: String
  /// The fractional seconds, without trailing zeros.
  private let fraction: String
  /// The UTC offset, such as `Z` or `+02:00`.
  private let offset: String

  /// Parses a timestamp such as `2001-02-03T04:05:06.7+08:00`; returns nil if the text is invalid.
  package init?(_ text: String) {
    let bytes = Array(text.utf8)
    guard bytes.count >= 20, Self.matches(bytes[..<19], "0000-00-00T00:00:00") else { return nil }
    dateTime = String(decoding: bytes[..<19], as: UTF8.self)
    var rest = bytes[19...]
    var digits: [UInt8] = []
    if let mark = rest.first, mark == UInt8(ascii: ".") || mark == UInt8(ascii: ",") {
      digits = rest.dropFirst().prefix { Self.isDigit($0) }
      guard !digits.isEmpty else { return nil }
      rest = rest.dropFirst(1 + digits.count)
    }
    digits = Array(digits.prefix(9))
    while digits.last == UInt8(ascii: "0") { digits.removeLast() }
    fraction = String(decoding: digits, as: UTF8.self)
    let zone = String(decoding: rest, as: UTF8.self)
    guard zone == "Z" || Self.matches(rest, "+00:00") || Self.matches(rest, "-00:00") else {
      return nil
    }
    offset = zone.hasSuffix("00:00") ? "Z" : zone
    guard hasValidRanges else { return nil }
  }

  /// Creates a UTC timestamp from Unix time.
  package init(secondsSince1970 seconds: Int) {
    dateTime = String(UTCTimestamp.text(seconds: seconds).dropLast())
    fraction = ""
    offset = "Z"
  }

  /// The timestamp without fractional seconds.
  ///
  /// This form is the additional data for encrypting the MAC.
  package var rfc3339: String { dateTime + offset }

  /// The timestamp with nanoseconds, which is the form used to encrypt time values.
  package var rfc3339Nano: String {
    dateTime + (fraction.isEmpty ? "" : "." + fraction) + offset
  }

  /// Foundation's calendar lacks ten days of 1582, which Go accepts.
  private var hasValidRanges: Bool {
    let numbers = dateTime.split { !$0.isNumber }.compactMap { Int($0) }
    guard numbers.count == 6 else { return false }
    return (1...12).contains(numbers[1]) && (1...31).contains(numbers[2]) && numbers[3] < 24
      && numbers[4] < 60 && numbers[5] < 60
  }

  private static func isDigit(_ byte: UInt8) -> Bool { (48...57).contains(byte) }

  /// Whether the bytes match a template in which `0` represents any digit.
  private static func matches(_ bytes: ArraySlice<UInt8>, _ template: String) -> Bool {
    bytes.count == template.utf8.count
      && zip(bytes, template.utf8).allSatisfy { byte, template in
        template == UInt8(ascii: "0") ? isDigit(byte) : byte == template
      }
  }
}
