internal import HelixModel

/// Recognizes the values of samples and templates that only stand for a secret.
enum Placeholders {
  private static let sampleMarks: Set<Substring> = [
    "dist", "example", "sample", "template", "tmpl", "tpl",
  ]

  private static let extensions: Set<Substring> = [
    "enc", "env", "ini", "json", "sops", "yaml", "yml",
  ]

  /// Returns the path of the file that a sample stands for, such as `a.yaml` for `a.yaml.example`; nil for other files.
  static func original(ofSample path: String) -> String? {
    let parts: [Substring] = path.baseName.split(separator: ".", omittingEmptySubsequences: false)
    // Only extensions follow the mark, which excludes `db.example.com.yaml`.
    let stem: ArraySlice<Substring> = parts[...(parts.lastIndex { !extensions.contains($0) } ?? 0)]
    guard let mark = stem.last,
      stem.count > 1 ? sampleMarks.contains(mark) : mark.contains(#/(^|[-_])(example|sample)$/#)
    else { return nil }
    let kept: [Substring] = Array(stem.prefix(max(1, stem.count - 1))) + parts[stem.count...]
    return path.dropLast(path.baseName.count) + kept.joined(separator: ".")
  }

  /// Returns whether a value refers to a variable of envsubst or Flux; one with spaces is more likely a script.
  static func hasVariable(_ text: String) -> Bool {
    text.contains("$") && (text.contains(#/^\S*\$\{[A-Za-z_]\w*[}:]\S*$/#) || isVariable(text))
  }

  /// Returns whether a value has only such variables; a password may also start with `$`.
  static func isVariable(_ text: String) -> Bool {
    text.contains("$")
      && secretPart(of: text).wholeMatch(
        of: #/(\$\{\w+\}\s*)+|\$([A-Z]+_[A-Z\d_]+|PASSWORD|SECRET|TOKEN)/#) != nil
  }

  /// Returns whether a sample's value asks the reader to replace it; the value may be in Base64.
  static func isRequest(_ text: String) -> Bool {
    let mark =
      #/(?i)<.*>|x{3,}|\.{3}|\*{3,}|password|secret|token|change.?(me|it|this)[\d!]*|(\w+://|\w+@)?(\w+\.)*example\.(com|net|org)/?/#
    let phrase =
      #/(?i)(your|my|todo|dummy)([ _-][a-z]+)*|([a-z]+[ _-])*(change|replace|example|placeholder)(me)?([ _-][a-z]+)*/#
    let decoded: String? = Base64.decode(text).map { String(decoding: $0, as: UTF8.self) }
    return [text, decoded ?? ""].map { secretPart(of: $0.trimmingWhitespace) }.contains {
      $0.wholeMatch(of: mark) != nil || $0.wholeMatch(of: phrase) != nil
    }
  }

  /// Returns the password of a URL without a query, or any other value unchanged.
  private static func secretPart(of text: String) -> Substring {
    text.wholeMatch(of: #/[\w+]+://[^:@/]*:([^@]+)@[^@?]*/#)?.1 ?? text[...]
  }
}
