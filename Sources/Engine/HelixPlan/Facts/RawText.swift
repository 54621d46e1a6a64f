package import HelixModel

/// Text from a host that may contain credentials, as raw-text.sh sends it.
///
/// It exists only while the output of a fact or a step is read. Everything after that sees its redacted form.
package struct RawText: Sendable {
  /// The kind of text, which selects the rules of the redaction.
  package let form: String
  package let content: SecretValue

  private static let marker: String = "\u{1E}helix-raw "
  private static let placeholder: String = "‹redacted›"

  /// Parses the rest of a line after the marker; nil if it is incomplete.
  private init?(_ line: Substring) {
    let words: [Substring] = line.split(separator: " ")
    guard let form = words.first, let last = words.last, last.hasSuffix(";") else { return nil }
    let digits: [UInt8] = Array(last.utf8.dropLast())
    let bytes: [UInt8] = stride(from: 1, to: digits.count, by: 2).compactMap {
      UInt8(String(decoding: digits[$0 - 1...$0], as: UTF8.self), radix: 16)
    }
    guard bytes.count * 2 == digits.count else { return nil }
    self.form = String(form)
    content = SecretValue(bytes)
  }

  /// Returns the output with each raw text redacted, or hidden completely if there are no rules for it.
  package static func redacting(
    _ output: String, by redaction: (any RawTextRedaction)?, fingerprint: ([UInt8]) -> String
  ) -> String {
    var result: String = ""
    var rest: Substring = output[...]
    while let found = rest.firstRange(of: marker) {
      let line: Substring = rest[found.upperBound...].prefix { $0 != "\n" }
      var lines: [String]?
      if let raw = RawText(line) { lines = redaction?.lines(of: raw, fingerprint: fingerprint) }
      result += rest[..<found.lowerBound] + (lines ?? [placeholder]).map { "\($0)\n" }.joined()
      rest = rest[line.endIndex...].dropFirst()
    }
    return result + rest
  }
}

/// The rules that turn a `RawText` into text that may be shown and stored.
package protocol RawTextRedaction: Sendable, Hashable {
  /// Returns the redacted lines; nil for an unknown form.
  func lines(of raw: RawText, fingerprint: ([UInt8]) -> String) -> [String]?
}
