import HelixModel

/// Returns a command line that makes any login shell run a POSIX script with `sh`.
///
/// sshd passes a command to the user's login shell, and shells agree on single quotes except for four characters:
/// the quote itself, a backslash (fish), and a newline or `!` (tcsh). These are encoded as control characters, which
/// `tr` restores. Unlike base64 or escapes, this keeps the length, and it leaves standard input to the command.
///
/// - Precondition: `script` contains none of the four control characters; the arguments may.
func loginShellLine(running script: String, arguments: [String]) -> String {
  let source =
    "set -- \(arguments.map(quotedWithoutPlaceholders).joined(separator: " "))\n\(script)"
  let encoded = source.utf8.map { byte in
    unsafeBytes.firstIndex(of: byte).map { placeholders.lowerBound + UInt8($0) } ?? byte
  }
  // fish and tcsh keep a backslash before a digit.
  let decoder =
    #"eval "$(printf %s "$1" | LC_ALL=C tr "\#(octal(placeholders))" "\#(octal(unsafeBytes))")""#
  return "sh -c '\(decoder)' sh '\(String(decoding: encoded, as: UTF8.self))'"
}

private let unsafeBytes = Array("'\\\n!".utf8)
/// The control characters that replace `unsafeBytes`; 0x01 is excluded because bash uses it internally.
private let placeholders: ClosedRange<UInt8> = 2...5

private func octal(_ bytes: some Sequence<UInt8>) -> String {
  bytes.map { "\\" + String($0, radix: 8) }.joined()
}

/// Quotes a word so that `printf` produces the control characters that the encoding reserves.
private func quotedWithoutPlaceholders(_ word: String) -> String {
  // A word with a control character is always in single quotes.
  let bytes = shellQuoted(word).utf8.flatMap { byte in
    placeholders.contains(byte) ? Array(#"'"$(printf '\#(octal([byte]))')"'"#.utf8) : [byte]
  }
  return String(decoding: bytes, as: UTF8.self)
}
