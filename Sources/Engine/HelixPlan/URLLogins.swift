import HelixModel

/// Finds the `USER:PASSWORD` part of URLs that a project contains in plain text.
///
/// It matches less than the redaction of logs does, because a plan must still show every host, port and path.
package enum URLLogins {
  /// Returns the text with a placeholder for each login.
  package static func hidden(in text: String) -> String {
    guard text.utf8.contains(UInt8(ascii: "@")) else { return text }
    var bytes = Array(text.utf8)
    for range in ranges(in: bytes, isJSON: false).reversed() {
      bytes.replaceSubrange(range, with: "‹redacted›".utf8)
    }
    return String(decoding: bytes, as: UTF8.self)
  }

  /// Returns the ranges of the logins in order; in JSON, a range never splits an escape sequence.
  package static func ranges(in text: [UInt8], isJSON: Bool) -> [Range<Int>] {
    var found: [Range<Int>] = []
    var position = 0
    while position < text.count {
      if endsScheme(text, at: position),
        let end = lastAtSign(in: text, from: position + 3, isJSON: isJSON),
        isLogin(text[position + 3..<end], scheme: text[..<position].suffix(5))
      {
        found.append(position + 3..<end)
      }
      position += 1
    }
    return found
  }

  private static func endsScheme(_ text: [UInt8], at position: Int) -> Bool {
    text[position] == 0x3A && text[position...].starts(with: "://".utf8)
  }

  /// Returns the position of the URL's last `@`, because a password may contain `/` and `@`.
  private static func lastAtSign(in text: [UInt8], from start: Int, isJSON: Bool) -> Int? {
    var last: Int?
    var position = start
    while position < text.count, text[position] > 0x20, text[position] != UInt8(ascii: "\""),
      !endsScheme(text, at: position)
    {
      let rest = text[position...]
      if isJSON, rest.first == UInt8(ascii: "\\") {
        guard rest.starts(with: #"\\"#.utf8) else { break }
        position += 1
      } else if rest.first == UInt8(ascii: "@"), !rest.starts(with: "@sha256:".utf8) {
        last = position
      }
      position += 1
    }
    return last
  }

  private static func isLogin(_ bytes: ArraySlice<UInt8>, scheme: ArraySlice<UInt8>) -> Bool {
    let login = String(decoding: bytes, as: UTF8.self)
    let user = login.prefix { $0 != ":" }
    let isRedacted = login.contains("‹") || ["", "…", "<redacted>"].contains(login)
    guard !isRedacted, !user.contains("/"), !user.hasPrefix("[") else { return false }
    // A user without a password is a token in HTTP, but only a name in `ssh://git@HOST`.
    guard user.endIndex < login.endIndex else {
      return String(decoding: scheme, as: UTF8.self).lowercased().contains("http")
    }
    let password = login[user.endIndex...].dropFirst()
    let isPortAndPath = password.contains("/") && UInt16(password.prefix { $0 != "/" }) != nil
    return !isPortAndPath
  }
}
