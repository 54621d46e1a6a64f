/// Detects unknown credentials in text by their format or by a preceding name such as `password`.
///
/// The scanner makes one pass over the bytes, because Swift's regular expressions are too slow for large journals.
package struct CredentialPatterns {
  /// The prefix of a fingerprint that replaces a secret.
  package static let fingerprintPrefix = "helix-hidden:"

  private let text: [UInt8]
  private var credentialRanges: [Range<Int>] = []
  /// The position after the BEGIN line of the current private key, or nil if the scanner is not inside a key.
  private var keyStart: Int?

  /// The maximum length of a private key, allowing for a journal prefix on each line.
  private static let maximumKeyLength = 8192

  private init(text: [UInt8]) { self.text = text }

  /// Returns the byte ranges of the credentials in a text; they may overlap.
  package static func ranges(in text: [UInt8]) -> [Range<Int>] {
    var scanner = CredentialPatterns(text: text)
    var start = 0
    while start < text.count {
      let end = scanner.endOfRun(from: start, while: isWordByte)
      if end > start { scanner.scanWord(start..<end) }
      start = end + 1
    }
    scanner.recordUnterminatedKey()
    return (scanner.credentialRanges + LoggedObjects.ranges(in: text)).filter { !$0.isEmpty }
  }

  private mutating func scanWord(_ word: Range<Int>) {
    let next = word.upperBound
    if hasLiteral("://", at: next) {
      findUserInfo(from: next + 3)
    } else if hasLiteral("::server:", at: next) || hasLiteral("::node:", at: next)
      || hasLiteral("::", at: next) && hasLiteral("K10", at: word.lowerBound)
    {
      // A k3s token is K10CA-HASH::USER:PASSWORD (k3s pkg/clientaccess/token.go).
      credentialRanges.append(unquotedValue(from: next + 2))
    } else if equals(word, "Running"), hasLiteral(" ", at: next) {
      credentialRanges += LoggedArguments.ranges(
        in: text[next + 1..<endOfRun(from: next) { $0 != 0x0A }])
    } else if hasCredentialFormat(word) {
      credentialRanges.append(word.lowerBound..<unquotedValue(from: next).upperBound)
    } else if hasLiteral("KEY-----", at: word.lowerBound),
      hasLiteral("PRIVATE ", at: word.lowerBound - 8)
    {
      findPrivateKey(at: word)
    } else if equals(word, "Bearer") || equals(word, "Basic") {
      let value = unquotedValue(from: next + 1)
      if hasLiteral(" ", at: next), !isProse(value) { credentialRanges.append(value) }
    } else if equals(word, "-u") || equals(word, "--user") {
      // curl takes USER:PASSWORD.
      let value = quotedValue(from: next + 1) ?? unquotedValue(from: next + 1)
      if text[value].contains(UInt8(ascii: ":")) { credentialRanges.append(value) }
    } else if equals(word, "name") || equals(word, "Name") {
      findVariable(after: word)
    } else {
      findValue(named: word)
    }
  }

  /// Whether a word is a JWT, an age identity, an AWS key ID, PEM in base64, or a Kubernetes bootstrap token.
  private func hasCredentialFormat(_ word: Range<Int>) -> Bool {
    guard word.count >= 20 else { return false }
    let start = word.lowerBound
    if ["eyJ", "AGE-SECRET-KEY-", "AKIA", "ASIA", "LS0tLS1CRUdJTi"].contains(where: {
      hasLiteral($0, at: start)
    }) {
      return true
    }
    return word.count == 23 && hasLiteral(".", at: start + 6)
      && text[word].count(where: Self.isAlphanumeric) == 22
      && text[word].contains { $0 >= 0x30 && $0 <= 0x39 }
  }

  /// Finds the `USER:PASSWORD` part of a URL.
  ///
  /// The part ends at the last `@`, because a password may contain `/` and `@`.
  private mutating func findUserInfo(from start: Int) {
    let rest = start..<endOfRun(from: start) { $0 > 0x20 && $0 != UInt8(ascii: "\"") }
    guard let at = rest.last(where: { hasLiteral("@", at: $0) && !hasLiteral("@sha256:", at: $0) }),
      text[start..<at].first(where: { ":/".utf8.contains($0) }) != UInt8(ascii: "/")
    else { return }
    credentialRanges.append(start..<at)
  }

  private mutating func findPrivateKey(at word: Range<Int>) {
    let start = word.lowerBound
    let dashes = (max(0, start - 40)..<start).last { hasLiteral("-----", at: $0) } ?? start
    if hasLiteral("-----BEGIN", at: dashes) {
      recordUnterminatedKey()
      keyStart = start + "KEY-----".utf8.count
    } else {
      credentialRanges.append(
        min(keyStart ?? max(0, start - Self.maximumKeyLength), dashes)..<dashes)
      keyStart = nil
    }
  }

  private mutating func recordUnterminatedKey() {
    if let keyStart {
      credentialRanges.append(keyStart..<min(text.count, keyStart + Self.maximumKeyLength))
    }
  }

  /// Finds the value in `name=value`, `name: value`, `"name":"value"` and `--name value`.
  private mutating func findValue(named name: Range<Int>) {
    let separator = endOfRun(from: name.upperBound) { $0 == 0x5C || Self.isQuote($0) }
    let isAssigned = hasLiteral("=", at: separator)
    guard
      isAssigned || hasLiteral(":", at: separator)
        || hasLiteral(" ", at: separator) && hasLiteral("--", at: name.lowerBound),
      Self.isCredentialName(text[name])
    else { return }
    let start = isAssigned ? separator + 1 : endOfRun(from: separator + 1) { $0 == 0x20 }
    let quoted = quotedValue(from: start)
    let value = quoted ?? unquotedValue(from: start)
    guard !hasLiteral("‹", at: value.lowerBound),
      !hasLiteral(CredentialPatterns.fingerprintPrefix, at: value.lowerBound),
      !equals(value, "true"), !equals(value, "false"),
      quoted != nil || isAssigned || !isProse(value)
    else { return }
    credentialRanges.append(value)
  }

  /// Finds the value of a variable in `{"name":"A","value":"b"}` and in Go's `{Name:"A", Value:"b"}`.
  private mutating func findVariable(after key: Range<Int>) {
    guard let name = quotedField(after: key.upperBound) else { return }
    let next = endOfRun(from: name.upperBound) { "\\\", \t\n".utf8.contains($0) }
    guard hasLiteral("value", at: next) || hasLiteral("Value", at: next),
      let value = quotedField(after: next + "value".utf8.count)
    else { return }
    credentialRanges.append(value)
  }

  private func quotedField(after key: Int) -> Range<Int>? {
    let colon = endOfRun(from: key) { $0 == 0x5C || Self.isQuote($0) }
    return hasLiteral(":", at: colon)
      ? quotedValue(from: endOfRun(from: colon + 1) { $0 == 0x20 }) : nil
  }

  /// Whether a value looks like ordinary text instead of a credential, as in `invalid token: connection refused`.
  private func isProse(_ value: Range<Int>) -> Bool {
    let bytes = text[value]
    return bytes.count < 6 || "/{[".utf8.contains(text[value.lowerBound])
      || bytes.dropFirst().allSatisfy { $0 >= 0x61 && $0 <= 0x7A || ".,:;)".utf8.contains($0) }
  }

  private func unquotedValue(from start: Int) -> Range<Int> {
    let start = min(start, text.count)
    var end = self.endOfRun(from: start) { $0 > 0x20 && !Self.isQuote($0) }
    // Exclude trailing backslashes, which escape the following quote.
    while end > start, text[end - 1] == 0x5C { end -= 1 }
    return start..<end
  }

  /// Returns the range of a quoted value, which ends at the closing quote or at the end of the line.
  ///
  /// The closing quote must be preceded by as many backslashes as the opening quote.
  private func quotedValue(from start: Int) -> Range<Int>? {
    let quote = endOfRun(from: start) { $0 == 0x5C }
    guard quote < text.count, Self.isQuote(text[quote]) else { return nil }
    var position = quote + 1
    while position < text.count, text[position] != 0x0A {
      let next = endOfRun(from: position) { $0 == 0x5C }
      if next < text.count, text[next] == text[quote], next - position == quote - start { break }
      position = next + 1
    }
    return quote + 1..<min(position, text.count)
  }

  private func endOfRun(from start: Int, while test: (UInt8) -> Bool) -> Int {
    var end = start
    while end < text.count, test(text[end]) { end += 1 }
    return end
  }

  private func hasLiteral(_ literal: String, at position: Int) -> Bool {
    position >= 0 && position < text.count && text[position] == literal.utf8.first
      && text[position...].starts(with: literal.utf8)
  }

  private func equals(_ range: Range<Int>, _ literal: String) -> Bool {
    range.count == literal.utf8.count && hasLiteral(literal, at: range.lowerBound)
  }

  static func isAlphanumeric(_ byte: UInt8) -> Bool {
    byte >= 0x30 && byte <= 0x39 || byte | 0x20 >= 0x61 && byte | 0x20 <= 0x7A
  }

  private static func isWordByte(_ byte: UInt8) -> Bool {
    isAlphanumeric(byte) || byte == 0x2D || byte == 0x2E || byte == 0x5F
  }

  private static func isQuote(_ byte: UInt8) -> Bool { byte == 0x22 || byte == 0x27 }
}
