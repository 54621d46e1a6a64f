/// The words between white space, with one blank between them.
package func singleSpaced(_ text: String) -> String {
  text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
}

/// Whether text has only ASCII letters, digits and the given further characters.
package func isPlain(_ text: String, and further: String = "") -> Bool {
  text.utf8.allSatisfy { byte in
    switch byte {
    case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
      UInt8(ascii: "0")...UInt8(ascii: "9"):
      true
    default: further.utf8.contains(byte)
    }
  }
}

/// The words of a line, blanks between them dropped.
package func words(of text: some StringProtocol) -> [String] {
  text.split(whereSeparator: { $0 == " " || $0 == "\t" }).map { String($0) }
}

/// The first of some names, and how many there are beside them.
package func shortList(_ names: [String]) -> String {
  names.prefix(5).joined(separator: ", ") + (names.count > 5 ? " and \(names.count - 5) more" : "")
}

/// A long hash as people compare it.
package func short(_ hash: String) -> String { String(Substring(hash.utf8.prefix(12))) }

/// Whether text is an IP address; good enough to tell one from a name.
package func isIPAddress(_ text: String) -> Bool {
  if text.contains(":") { return text.allSatisfy { $0.isHexDigit || $0 == ":" || $0 == "." } }
  let parts = text.split(separator: ".", omittingEmptySubsequences: false)
  return parts.count == 4 && parts.allSatisfy { (UInt8($0) != nil) }
}
