/// Returns the text trimmed, with each run of whitespace replaced by one space.
package func singleSpaced(_ text: String) -> String {
  text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
}

/// Returns whether the text contains only ASCII letters, digits and the characters in `extra`.
package func isPlain(_ text: String, and extra: String = "") -> Bool {
  text.utf8.allSatisfy { byte in
    switch byte {
    case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
      UInt8(ascii: "0")...UInt8(ascii: "9"):
      true
    default: extra.utf8.contains(byte)
    }
  }
}

/// Percent-encodes each UTF-8 byte of the text, except unreserved characters (RFC 3986) and those in `extra`.
package func percentEncodedBytes(of text: String, keeping extra: String = "") -> [String] {
  text.utf8.map { byte in
    let character = String(Unicode.Scalar(byte))
    guard !isPlain(character, and: "-._~" + extra) else { return character }
    return "%" + String(byte, radix: 16, uppercase: true).zeroPadded(to: 2)
  }
}

/// Reverses percent-encoding; returns nil if a `%` is not followed by two hexadecimal digits.
package func percentDecoded(_ text: String) -> String? {
  let parts = text.utf8.split(separator: UInt8(ascii: "%"), omittingEmptySubsequences: false)
  var bytes: [UInt8] = Array(parts[0])
  for part in parts.dropFirst() {
    let digits: [Int] = part.prefix(2).compactMap { Unicode.Scalar($0).hexDigitValue }
    guard digits.count == 2 else { return nil }
    bytes += [UInt8(digits[0] << 4 | digits[1])] + part.dropFirst(2)
  }
  return String(decoding: bytes, as: UTF8.self)
}

/// Splits a line into words at spaces and tabs.
package func words(of text: some StringProtocol) -> [String] {
  text.split(whereSeparator: { $0 == " " || $0 == "\t" }).map { String($0) }
}

/// Returns the first five names, followed by the number of remaining names.
package func shortList(_ names: [String]) -> String {
  names.prefix(5).joined(separator: ", ") + (names.count > 5 ? " and \(names.count - 5) more" : "")
}

/// Abbreviates a hash for display.
package func abbreviatedHash(_ hash: String) -> String { String(Substring(hash.utf8.prefix(12))) }
