/// Splits a program's output into lines without escapes, control characters or trailing blank lines.
///
/// The output is never truncated here, because a partial secret could not be redacted. See `RedactedOutput` in
/// HelixRun.
package func plainLines(_ text: String) -> [String] {
  var lines = withoutEscapes(text)
    .split(separator: "\n", omittingEmptySubsequences: false)
    .map { String($0.dropLast(while: \.isWhitespace)) }
  while lines.last?.isEmpty == true { lines.removeLast() }
  return lines
}

/// Removes terminal escape sequences and control characters.
///
/// Carriage returns, as printed by progress bars, become newlines.
private func withoutEscapes(_ text: String) -> String {
  var plain = String.UnicodeScalarView()
  var scalars = text.unicodeScalars.makeIterator()
  while let scalar = scalars.next() {
    switch scalar {
    case "\u{1B}": skipEscape(&scalars)
    case "\n", "\r": plain.append("\n")
    case "\t": plain.append(" ")
    case "\u{0}"..<" ", "\u{7F}"..."\u{9F}": break
    default: plain.append(scalar)
    }
  }
  return String(plain)
}

/// Skips the rest of an escape sequence: a control sequence, an operating system command, or a single character.
private func skipEscape(_ scalars: inout String.UnicodeScalarView.Iterator) {
  switch scalars.next() {
  case "[":
    while let scalar = scalars.next(), !("@"..."~").contains(scalar) {}
  case "]":
    while let scalar = scalars.next(), scalar != "\u{7}" {
      // ESC \ also terminates the command, so consume the backslash.
      if scalar == "\u{1B}" {
        _ = scalars.next()
        return
      }
    }
  default: break
  }
}
