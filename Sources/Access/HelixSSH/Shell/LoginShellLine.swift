import HelixModel

/// Returns a command line that makes any login shell run a POSIX script with `sh`.
///
/// sshd passes the command to the user's login shell. All shells treat single-quoted text alike, except for four
/// characters: the quote, the backslash (fish), and the newline and `!` (tcsh). These four are encoded as control
/// characters and restored with `tr`. Unlike base64 or escapes, this encoding does not lengthen the script. It also
/// leaves stdin free for the command.
///
/// - Precondition: `script` contains none of the four control characters. The arguments may contain them.
func loginShellLine(running script: String, arguments: [String]) -> String {
  let source =
    "set -- \(arguments.map(quotedWithoutPlaceholders).joined(separator: " "))\n\(script)"
  let encoded = source.utf8.map { byte in
    unsafeBytes.firstIndex(of: byte).map { placeholders.lowerBound + UInt8($0) } ?? byte
  }
  // The octal escapes are safe, because fish and tcsh preserve a backslash that precedes a digit.
  let decoder =
    #"eval "$(printf %s "$1" | LC_ALL=C tr "\#(octalEscapes(placeholders))" "\#(octalEscapes(unsafeBytes))")""#
  return "sh -c '\(decoder)' sh '\(String(decoding: encoded, as: UTF8.self))'"
}

private let unsafeBytes = Array("'\\\n!".utf8)
/// The control characters that replace `unsafeBytes`; 0x01 is excluded because bash uses it internally.
private let placeholders: ClosedRange<UInt8> = 2...5

private func octalEscapes(_ bytes: some Sequence<UInt8>) -> String {
  bytes.map { "\\" + String($0, radix: 8) }.joined()
}

/// Quotes a word, replacing each reserved control character with a `printf` call that produces it.
private func quotedWithoutPlaceholders(_ word: String) -> String {
  // This relies on `shellQuoted` always single-quoting a word that contains a control character.
  let bytes = shellQuoted(word).utf8.flatMap { byte in
    placeholders.contains(byte) ? Array(#"'"$(printf '\#(octalEscapes([byte]))')"'"#.utf8) : [byte]
  }
  return String(decoding: bytes, as: UTF8.self)
}
