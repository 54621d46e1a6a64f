/// Formats a k3s configuration value as a YAML scalar.
///
/// Numbers and Booleans are left unquoted, because k3s converts them back to strings.
package func yamlScalar(_ word: String) -> String {
  let isSafe = isPlainNumber(word) || isDottedQuad(word) || ["true", "false"].contains(word)
  return isSafe ? word : yamlText(word)
}

/// Returns a YAML scalar that every parser reads as the given string.
package func yamlText(_ text: String) -> String {
  if isSafeUnquotedText(text) { return text }
  // Single quotes are easier to read, but do not support escape sequences.
  guard isPrintable(text) else { return SecretName.Coding.quotedForYAML.applied(to: text) ?? "" }
  return "'" + text.replacing("'", with: "''") + "'"
}

/// Returns whether the text can appear on one line of a YAML file without escape sequences.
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

/// Returns whether the text is a short number without a leading zero.
///
/// YAML 1.1 reads a number with a leading zero as octal.
private func isPlainNumber(_ text: String) -> Bool {
  text.utf8.count < 10 && UInt(text)?.description == text
}

private func isDottedQuad(_ text: String) -> Bool { isIPAddress(text) && !text.contains(":") }

private func isSafeUnquotedText(_ text: String) -> Bool {
  guard let first = text.utf8.first, isLetter(first) || first == UInt8(ascii: "/") else {
    return false
  }
  let keywords = ["null", "yes", "no", "on", "off", "y", "n", "true", "false"]
  return isPlain(text, and: "/._-=%+@:") && !text.hasSuffix(":")
    && !keywords.contains(text.lowercased())
}

private func isLetter(_ byte: UInt8) -> Bool {
  (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte | 0x20)
}
