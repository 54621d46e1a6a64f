package import HelixModel
import HelixPlan

/// Removes secret values from messages.
///
/// Secrets should never be printed, but a failing program on a host may quote its own configuration.
package struct Redactor: Sendable {
  private struct SecretPattern {
    let bytes: [UInt8]
    let replacement: String
  }

  /// The encoded secret values, indexed by a hash of their first bytes so that one pass finds all of them.
  private let buckets: [[SecretPattern]]
  private let prefixLength: Int

  /// The minimum length of a redacted value in bytes; shorter values would match ordinary words.
  private static let minimumLength = 5

  /// Creates a redactor for the given secrets.
  ///
  /// If `prefixLength` is set, a truncated secret is also redacted if at least that many bytes remain.
  package init(values: [(name: String, value: SecretValue)], prefixLength: Int = .max) {
    let forms = values.flatMap { name, value in
      Self.redactablePatterns(of: value.reveal()).map {
        SecretPattern(bytes: Array($0.utf8), replacement: "‹secret \(name)›")
      }
    }
    var buckets = [[SecretPattern]](repeating: [], count: forms.count * 8 + 1)
    for form in forms { buckets[Self.prefixHash(form.bytes, at: 0) % buckets.count].append(form) }
    self.buckets = buckets
    self.prefixLength = prefixLength
  }

  package func redacted(_ text: String) -> String { redacted(Array(text.utf8), and: []) }

  /// Redacts the secret values, rejected arguments and `ranges` in one pass, so that overlaps are removed completely.
  package func redacted(_ text: [UInt8], and ranges: [Range<Int>]) -> String {
    let ranges: [Range<Int>] = ranges + RejectedArguments.ranges(in: text)
    let found = (matches(in: text) + ranges.map { (range: $0, replacement: "‹redacted›") })
      .sorted { ($0.range.lowerBound, $1.range.count) < ($1.range.lowerBound, $0.range.count) }
    var clean: [UInt8] = []
    var end = 0
    for (range, replacement) in found where range.upperBound > end {
      if range.lowerBound >= end { clean += text[end..<range.lowerBound] + replacement.utf8 }
      end = range.upperBound
    }
    return String(decoding: clean + text[end...], as: UTF8.self)
  }

  private func matches(in text: [UInt8]) -> [(range: Range<Int>, replacement: String)] {
    guard buckets.count > 1, text.count >= Self.minimumLength else { return [] }
    var found: [(range: Range<Int>, replacement: String)] = []
    for start in 0...(text.count - Self.minimumLength) {
      let forms = buckets[Self.prefixHash(text, at: start) % buckets.count]
      guard !forms.isEmpty else { continue }
      for form in forms {
        let limit = min(form.bytes.count, text.count - start)
        var length = 0
        while length < limit, form.bytes[length] == text[start + length] { length += 1 }
        guard length >= min(form.bytes.count, prefixLength) else { continue }
        found.append((start..<start + length, form.replacement))
      }
    }
    return found
  }

  private static func prefixHash(_ bytes: [UInt8], at start: Int) -> Int {
    ((Int(bytes[start]) * 131 + Int(bytes[start + 1])) * 131 + Int(bytes[start + 2])) * 131
      + Int(bytes[start + 3])
  }

  /// Redacts complete lines as one text, so that a multi-line secret matches in full.
  func redacted(lines: [String]) -> RedactedOutput {
    RedactedOutput(text: withoutLogins(lines.joined(separator: "\n")))
  }

  /// Redacts the secret values, and the plaintext logins of URLs.
  private func withoutLogins(_ text: String) -> String { URLLogins.hidden(in: redacted(text)) }

  /// Redacts a diagnostic, then truncates its evidence; call it once, with all known secrets.
  func redacted(_ diagnostic: Diagnostic) -> Diagnostic {
    var clean = diagnostic
    clean.summary = withoutLogins(diagnostic.summary)
    clean.reason = diagnostic.reason.map(withoutLogins)
    clean.remedy = diagnostic.remedy?.mapText(withoutLogins)
    if case .host(let name, let address?) = diagnostic.place, redacted(address) != address {
      clean.place = .host(name, address: nil)
    }
    clean.evidence?.command = withoutLogins(diagnostic.evidence?.command ?? "")
    clean.evidence?.lastLines = redacted(lines: diagnostic.evidence?.lastLines ?? []).lastLines
    return clean
  }

  /// Returns the value and each of its lines, both plain and in the encodings that are common in logs.
  private static func redactablePatterns(of bytes: [UInt8]) -> Set<String> {
    let text = String(decoding: bytes, as: UTF8.self)
    let lines: [ExactText] = text.split(whereSeparator: \.isNewline).map { ExactText($0) }
    var forms = Set(base64Forms(of: bytes))
    if let value = argumentValue(in: text) { forms.formUnion([value] + jsonForms(of: value)) }
    // Add whitespace variants, because `plainLines` replaces tabs and trims lines, and report.py collapses spaces.
    forms.insert(plainLines(text).joined(separator: "\n"))
    for text in ([ExactText(text)] + lines).uniqued().map(\.text) {
      forms.formUnion(plainLines(text))
      forms.insert(text.split(whereSeparator: \.isWhitespace).joined(separator: " "))
      forms.insert(text)
      forms.formUnion(base64Forms(of: Array(text.utf8)))
      forms.formUnion(urlForms(of: text))
      forms.formUnion(jsonForms(of: text))
      if let quoted = SecretName.Coding.quotedForShell.applied(to: text), quoted != text {
        forms.insert(String(quoted.dropFirst().dropLast()))
      }
    }
    // Exclude trailing line breaks from the patterns, so that redaction does not join two lines.
    return Set(forms.map { String($0.dropLast(while: \.isNewline)) })
      .filter { $0.utf8.count >= minimumLength }
  }

  /// Returns the VALUE part of a secret argument such as `oidc-client-id=VALUE`.
  ///
  /// A program may print the value without the name.
  private static func argumentValue(in text: String) -> String? {
    let halves = text.split(separator: "=", maxSplits: 1).map { String($0) }
    return halves.count == 2 && isPlain(halves[0], and: "-+") && halves[1] != "false"
      ? halves[1] : nil
  }

  /// Returns the value with Python's and Go's JSON escaping.
  ///
  /// Doubly escaped variants are included for log messages that quote JSON.
  private static func jsonForms(of text: String) -> [String] {
    func escaped(_ text: String) -> String {
      String(JSONText.write(.text(text)).dropFirst().dropLast())
    }
    let python = SecretName.Coding.quotedForJSON.applied(to: text) ?? ""
    // encoding/json also escapes the characters that are special in HTML.
    let go = escaped(text).replacing("&", with: "\\u0026").replacing("<", with: "\\u003c")
      .replacing(">", with: "\\u003e")
    let forms = [String(python.dropFirst().dropLast()), escaped(text), go]
    return forms + forms.map(escaped)
  }

  /// Returns the percent-encoded variants: `/` escaped or not, spaces as `%20` or `+`, hex digits in either case.
  private static func urlForms(of text: String) -> [String] {
    let strict = percentEncodedBytes(of: text)
    let variants = [
      strict, strict.map { $0 == "%2F" ? "/" : $0 }, strict.map { $0 == "%20" ? "+" : $0 },
    ]
    return variants.flatMap { parts in
      [parts.joined(), parts.map { $0.hasPrefix("%") ? $0.lowercased() : $0 }.joined()]
    }
  }

  /// Returns the Base64 variants of a value: on its own, wrapped into lines, and embedded in longer data.
  ///
  /// An embedded variant has only the characters that do not depend on the surrounding bytes.
  private static func base64Forms(of bytes: [UInt8]) -> [String] {
    let standalone = Base64.encode(bytes)
    var forms = [standalone]
    let encoded: [UInt8] = Array(standalone.utf8)
    for width in [64, 76] where encoded.count > width {
      forms += stride(from: 0, to: encoded.count, by: width).map {
        String(decoding: encoded[$0...].prefix(width), as: UTF8.self)
      }
    }
    for before in 0..<3 {
      let letters = Base64.encode([UInt8](repeating: 0, count: before) + bytes)
      let first = (before * 8 + 5) / 6
      let end = (before + bytes.count) * 8 / 6
      guard end > first else { continue }
      forms.append(String(letters.prefix(end).dropFirst(first)))
    }
    return forms + forms.map { $0.replacing("+", with: "-").replacing("/", with: "_") }
  }
}

/// Keeps a redactor until its values change, because a large secret has thousands of patterns.
actor RedactorCache {
  private var values: [(name: String, value: SecretValue)] = []
  private var cached: Redactor = Redactor(values: [])

  func redactor(for current: [(name: String, value: SecretValue)]) -> Redactor {
    if !current.elementsEqual(values, by: { $0.name == $1.name && $0.value == $1.value }) {
      (values, cached) = (current, Redactor(values: current))
    }
    return cached
  }
}

/// Output without secrets.
///
/// Only `Redactor` creates this type, and only this type truncates output, because a truncated secret would no
/// longer match its value. Before redaction, output is passed on in complete lines.
struct RedactedOutput {
  private static let lineLimit = 20
  private static let widthLimit = 400

  private let text: String

  fileprivate init(text: String) { self.text = text }

  /// The end of the output, with long lines truncated.
  var lastLines: [String] {
    guard !text.isEmpty else { return [] }
    return text.split(separator: "\n", omittingEmptySubsequences: false).suffix(Self.lineLimit)
      .map { $0.count > Self.widthLimit ? "\($0.prefix(Self.widthLimit))…" : String($0) }
  }
}

extension CommandOutput {
  /// The output without its incomplete last lines, if it was truncated.
  ///
  /// An incomplete line could end with part of a secret.
  var withoutPartialLines: CommandOutput {
    guard isTruncated else { return self }
    return CommandOutput(
      status: status, output: output.completeLines, errors: errors.completeLines, isTruncated: true)
  }
}

extension String {
  /// The text up to its last line break.
  var completeLines: String { String(dropLast { $0 != "\n" && $0 != "\r" }) }
}
