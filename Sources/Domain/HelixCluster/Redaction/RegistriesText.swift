import HelixModel
import HelixPlan

/// The lines of a registries.yaml without secrets and comments.
///
/// It works on lines instead of parsed YAML, because a plan also shows the diff of a file that is not valid.
struct RegistriesText {
  private(set) var lines: [String] = []
  /// The values that `lines` does not show in full.
  private(set) var hiddenValues: [String] = []

  private let secretKeys: Set<String>
  /// Whether helix-infra wrote the file, in which double quotes mark a secret.
  private var isGenerated: Bool = false
  /// The last key without a value, which the next lines belong to.
  private var parent: String = ""
  /// The column of the last value; a line that starts further right continues it.
  private var valueColumn: Int?

  private static let publicKeys: Set<String> = [
    "endpoint", "insecure_skip_verify", "override_path", "ca_file", "cert_file", "key_file",
  ]
  private static let lead: TextPattern = TextPattern(/[ \t]*(?:- +)?/)
  private static let key: TextPattern = TextPattern(
    /(?:"[^"@]*"|'[^'@]*'|[^ \t"'@{]+)[ \t]*:(?:[ \t]+|$)/)
  private static let keyEnd: TextPattern = TextPattern(/[ \t]*:[ \t]*$/)
  private static let comment: TextPattern = TextPattern(/[ \t]+# .*/)
  private static let outerQuotes: TextPattern = TextPattern(/^["']|["']$/)
  private static let queryOrMapping: TextPattern = TextPattern(/\?|:[ \t]|#[^@]/)
  /// A port that is not a number may be a password whose `@` is on the next line or in the comment.
  private static let invalidPort: TextPattern = TextPattern(
    /\/\/[^\[\/@]*:[0-9]*[^\]0-9\/"', @][^@]*$/)
  private static let scheme: TextPattern = TextPattern(/[^:@]*:\/\//)

  /// `secretKeys` are the keys that have a secret in the inventory.
  init(_ written: [String], secretKeys: Set<String> = []) {
    self.secretKeys = secretKeys
    for line in written {
      var value: String = String(line.dropLast { $0 == " " || $0 == "\t" || $0 == "\r" })
      let shown: String? = read(&value)
      if let shown { lines.append(shown) }
      if shown?.contains(value) != true {
        hiddenValues.append(Self.outerQuotes.replaced(in: value))
      }
    }
  }

  /// Returns the redacted line, or nil for a comment or a line that continues a value; the value remains in `rest`.
  ///
  /// A line that is neither an item nor an entry, or that follows the key of a password, becomes `…`.
  private mutating func read(_ rest: inout String) -> String? {
    if rest.hasPrefix("# \(GeneratedFile.marker)") { isGenerated = true }
    let column: Int = rest.prefix { $0 == " " || $0 == "\t" }.count
    let lead: String = Self.lead.prefix(of: rest) ?? ""
    rest = String(rest.dropFirst(lead.count))
    guard !rest.isEmpty, !rest.hasPrefix("#"), column <= valueColumn ?? column else { return nil }
    valueColumn = column
    guard !lead.contains("-") else { return lead + redacted(rest, of: parent) }

    let isPassword: Bool = ["password", "identity_token", "identitytoken"].contains(parent)
    parent = ""
    guard !isPassword, let written = Self.key.prefix(of: rest) else { return "…" }
    rest = String(rest.dropFirst(written.count))
    let key: String = Self.keyEnd.replaced(in: written)
    let name: String = Self.outerQuotes.replaced(in: key)
    guard rest.isEmpty || rest.hasPrefix("#") else {
      return "\(lead)\(key): \(redacted(rest, of: name))"
    }
    (parent, valueColumn) = (name, nil)
    return "\(lead)\(key):"
  }

  /// Returns an address or a path without its login and comment, and a placeholder for any other value.
  private func redacted(_ value: String, of key: String) -> String {
    let text: String = Self.comment.replaced(in: value)
    let hasUnclosedQuote: Bool = text.count { $0 == "\"" || $0 == "'" } % 2 == 1
    guard Self.publicKeys.contains(key), !secretKeys.contains(key),
      !(isGenerated && text.hasPrefix("\"")), !hasUnclosedQuote,
      !Self.queryOrMapping.isFound(in: text), !Self.invalidPort.isFound(in: text)
    else { return RedactedText.placeholder }
    guard Secrecy.hasLogin(text), let end = text.lastIndex(of: "@") else { return text }
    // The text in front of `://` is kept only if no login can start in it.
    return "\(Self.scheme.prefix(of: text) ?? "")…\(text[end...])"
  }
}
