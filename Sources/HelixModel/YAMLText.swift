/// A word of k3s's config as a YAML scalar; k3s makes text of numbers and truth values again.
package func yamlScalar(_ word: String) -> String {
  let isSafe = isPlainNumber(word) || isDottedQuad(word) || ["true", "false"].contains(word)
  return isSafe ? word : yamlText(word)
}

/// Text as a YAML scalar that every reader takes for that text.
package func yamlText(_ text: String) -> String {
  if isPlainText(text) { return text }
  // Single quotation marks are easier to read, and know no escapes.
  guard isPrintable(text) else { return SecretName.Coding.quotedForYAML.applied(to: text) ?? "" }
  return "'" + text.replacing("'", with: "''") + "'"
}

/// Whether a YAML file may hold every character as it is, on one line.
package func isPrintable(_ text: String) -> Bool {
  text.unicodeScalars.allSatisfy { scalar in
    switch scalar {
    case "\0"..<" ", "\u{7F}"..."\u{9F}", "\u{2028}", "\u{2029}", "\u{FEFF}", "\u{FFFE}",
      "\u{FFFF}":
      false
    default: true
    }
  }
}

/// Digits without a leading zero, which YAML 1.1 would read as octal.
private func isPlainNumber(_ text: String) -> Bool {
  text.utf8.count < 10 && UInt(text)?.description == text
}

private func isDottedQuad(_ text: String) -> Bool { isIPAddress(text) && !text.contains(":") }

private func isPlainText(_ text: String) -> Bool {
  guard let first = text.utf8.first, isLetter(first) || first == UInt8(ascii: "/") else {
    return false
  }
  let wordsOfYAML = ["null", "yes", "no", "on", "off", "y", "n", "true", "false"]
  return isPlain(text, and: "/._-=%+@:") && !text.hasSuffix(":")
    && !wordsOfYAML.contains(text.lowercased())
}

private func isLetter(_ byte: UInt8) -> Bool {
  (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte | 0x20)
}
