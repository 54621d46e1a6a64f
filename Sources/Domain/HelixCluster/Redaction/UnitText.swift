import HelixModel
import HelixPlan

/// Redacts the text of a systemd unit; the flags of k3s are in the unit's records instead.
enum UnitText {
  private static let continuation: TextPattern = TextPattern(/\\[ \t]*\n/)
  private static let plainLine: TextPattern = TextPattern(
    /(?:\[[A-Za-z]+\]|[A-Za-z]+=[^ =@]*(?: [a-z_]+)?)?/)
  private static let directive: TextPattern = TextPattern(/[A-Za-z]+=/)

  /// Joins continued lines, and keeps only section names, helix-infra's marker and directives with one or two plain words.
  ///
  /// Of any other directive, it keeps the name.
  static func redacted(_ text: String) -> [String] {
    var lines: [Substring] = continuation.replaced(in: text, with: " ")
      .split(separator: "\n", omittingEmptySubsequences: false)
    if lines.last == "" { lines.removeLast() }
    return lines.map { (written: Substring) -> String in
      let line: String = written.split { $0 == " " || $0 == "\t" }.joined(separator: " ")
      let isPlain: Bool = plainLine.isWhole(line) && !line.hasPrefix("SetCredential")
      return isPlain || line.hasPrefix("# \(GeneratedFile.marker)")
        ? line : (directive.prefix(of: line) ?? "# ") + RedactedText.placeholder
    }
  }
}
