import HelixModel

/// A minimal X.509 parser that reads only the validity period, in seconds since 1970.
package enum X509 {
  /// Returns the expiry time of a DER certificate, or nil if it is malformed.
  static func notAfter(_ der: [UInt8]) -> Int? { validity(of: der)?.end }

  /// Returns the time from which the first certificate of a PEM file is valid, or nil if it is malformed.
  package static func notBefore(pem: String) -> Int? {
    let body: String = plainLines(pem).dropFirst().prefix { !$0.hasPrefix("-") }.joined()
    return Base64.decode(body).flatMap(validity)?.start
  }

  private static func validity(of der: [UInt8]) -> (start: Int, end: Int)? {
    var outer = DERReader(der[...])
    guard var certificate = outer.readElement(0x30), var body = certificate.readElement(0x30) else {
      return nil
    }
    _ = body.readElement(0xA0)  // Skip the version, which v1 certificates omit.
    // The serial number, algorithm and issuer precede the validity period.
    guard body.readElement(0x02) != nil, body.readElement(0x30) != nil,
      body.readElement(0x30) != nil,
      var validity = body.readElement(0x30), let start = validity.readTime(),
      let end = validity.readTime()
    else { return nil }
    return (start, end)
  }
}

/// Reads DER values in sequence.
private struct DERReader {
  private var rest: ArraySlice<UInt8>

  init(_ bytes: ArraySlice<UInt8>) { rest = bytes }

  /// Consumes the next value and returns a reader for its contents, or nil if it has another tag.
  mutating func readElement(_ tag: UInt8) -> DERReader? {
    guard rest.first == tag else { return nil }
    var after = rest.dropFirst()
    guard let first = after.popFirst() else { return nil }
    var length = Int(first)
    if first >= 0x80 {
      let count = Int(first & 0x7F)
      guard (1...3).contains(count), after.count >= count else { return nil }
      length = after.prefix(count).reduce(0) { $0 << 8 | Int($1) }
      after = after.dropFirst(count)
    }
    guard after.count >= length else { return nil }
    rest = after.dropFirst(length)
    return DERReader(after.prefix(length))
  }

  /// Consumes the next value as a time, in seconds since 1970.
  mutating func readTime() -> Int? {
    if let short = readElement(0x17) { return short.unixTime(yearDigits: 2) }
    return readElement(0x18)?.unixTime(yearDigits: 4)
  }

  /// Parses `YYMMDDhhmmssZ` or `YYYYMMDDhhmmssZ`.
  private func unixTime(yearDigits: Int) -> Int? {
    let digits: [Int] = rest.dropLast().map { Int($0) - 0x30 }
    guard rest.last == UInt8(ascii: "Z"), digits.count == yearDigits + 10,
      digits.allSatisfy({ (0...9).contains($0) })
    else { return nil }
    var year = digits.prefix(yearDigits).reduce(0) { $0 * 10 + $1 }
    if yearDigits == 2 { year += year < 50 ? 2000 : 1900 }
    let pairs = stride(from: yearDigits, to: digits.count, by: 2).map {
      digits[$0] * 10 + digits[$0 + 1]
    }
    let days = CalendarDate(year: year, month: pairs[0], day: pairs[1]).daysSince1970
    let minutes: Int = pairs[2] * 60 + pairs[3]
    return days * 86_400 + minutes * 60 + pairs[4]
  }
}
