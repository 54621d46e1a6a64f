import HelixCluster
import HelixInventory
import HelixModel

/// Renders diagnostics in a format that editors can also parse.
struct DiagnosticText {
  var style = Style.plain
  /// The maximum length of a quoted source line.
  ///
  /// The limit matters when an entire file is on one line.
  private static let maxLineLength = 160
  /// The maximum number of output lines that are all shown even if one of them was diagnosed.
  private static let maxUncutLines = 6

  /// Returns the lines of a source file, or nil if the file is unavailable.
  var source: (String) -> QuotableLines? = { _ in nil }

  /// Renders diagnostics, each with a trailing newline.
  func render(_ diagnostics: [Diagnostic]) -> String {
    diagnostics.map { render($0) + "\n" }.joined()
  }

  /// Renders a diagnostic without a trailing newline.
  func render(_ diagnostic: Diagnostic) -> String {
    var lines = fitted(headline(diagnostic)) + diagnostic.items.map { "  \(printable($0))" }
    if let location = diagnostic.location { lines += sourceSnippet(at: location) }
    if let evidence = diagnostic.evidence { lines += self.evidenceLines(evidence) }
    if let reason = diagnostic.reason {
      lines += fitted("\(style.paint("why:", .bold)) \(printable(reason))")
    }
    if let remedy = diagnostic.remedy { lines += style.fixLines(remedy) }
    return lines.joined(separator: "\n")
  }

  private func headline(_ diagnostic: Diagnostic) -> String {
    let colour: Style.Colour =
      switch diagnostic.severity {
      case .error: .red
      case .warning: .yellow
      case .note: .cyan
      }
    let severity = style.paint("\(diagnostic.severity.rawValue):", colour)
    let place = diagnostic.place.map { "\(printable(placeText($0))): " } ?? ""
    return "\(place)\(severity) \(printable(diagnostic.summary))"
  }

  private func placeText(_ place: Diagnostic.Place) -> String {
    switch place {
    case .source(let location): location.description
    case .host(let host, let address?): "\(host) (\(address))"
    case .host(let host, nil): host.rawValue
    case .resource(let address): address.description
    }
  }

  private func sourceSnippet(at location: SourceLocation) -> [String] {
    // Never quote an encrypted file, because it may contain a plaintext secret by mistake.
    guard !EncryptedVariables.isEncryptedFile(location.file) else { return [] }
    guard let whole = source(location.file)?.line(location.line),
      !hasLiteralCredential(whole, near: location.column)
    else { return [] }
    let (line, column) = excerpt(of: whole, around: location.column)
    let number = String(location.line)
    let gutter = String(repeating: " ", count: max(0, 4 - number.count)) + number
    let blank = String(repeating: " ", count: gutter.count)
    // Keep tabs, so that the marker aligns with the source line.
    let indent = line.prefix(column - 1).map { scalar in
      scalar == "\t" ? "\t" : advancesCursor(scalar) ? " " : ""
    }
    let available = max(1, line.count - (column - 1))
    let marker = String(repeating: "^", count: max(1, min(location.length, available)))
    return [
      style.paint("\(gutter) | ", .faint) + printable(line),
      style.paint("\(blank) | ", .faint) + indent.joined() + style.paint(marker, .red),
    ]
  }

  /// Returns whether a line has a plaintext credential, as opposed to a secret's name, a template or a vault tag.
  private func hasLiteralCredential(_ line: Substring, near column: Int) -> Bool {
    let nearby: String = line.prefix(column + 2048).suffix(4096).split(separator: " ")
      .filter { $0 != "secret:" }.joined(separator: " ").replacing("{secret:", with: "{")
    // The scanner ignores a plain word after a colon, because in a log it is usually part of a sentence.
    let bytes = Array(nearby.replacing(": ", with: "=").utf8)
    return CredentialPatterns.ranges(in: bytes).contains { (value: Range<Int>) -> Bool in
      !"{[".utf8.contains(bytes[value.lowerBound]) && !bytes[value].elementsEqual("!vault".utf8)
    }
  }

  /// Strips a trailing CR and truncates a long line around `column`; also returns the adjusted column.
  private func excerpt(of line: Substring, around column: Int) -> (line: String, column: Int) {
    let line = line.hasSuffix("\r") ? line.dropLast() : line
    // Use `dropFirst` instead of `count` to avoid scanning the whole of a very long line.
    guard line.dropFirst(Self.maxLineLength).isEmpty == false else { return (String(line), column) }
    let skipped = max(0, column - Self.maxLineLength / 2)
    let rest = line.dropFirst(skipped)
    let shown = rest.prefix(Self.maxLineLength)
    let (start, end) = (skipped > 0 ? "…" : "", shown.endIndex < rest.endIndex ? "…" : "")
    return (start + shown + end, column - skipped + start.count)
  }

  /// Returns whether a scalar takes up space on the terminal, unlike combining marks and joiners.
  private func advancesCursor(_ scalar: Unicode.Scalar) -> Bool {
    switch scalar.properties.generalCategory {
    case .nonspacingMark, .enclosingMark, .format: false
    default: true
    }
  }

  private func evidenceLines(_ evidence: Diagnostic.Evidence) -> [String] {
    let status = evidence.status.map { "     exit \($0)" } ?? ""
    let ran = "  ran: \(printable(evidence.command))\(status)"
    let diagnosed = diagnosedLines(of: evidence)
    var lines = (diagnosed ?? evidence.lastLines).map(printable)
    if let diagnosed, let command = evidence.logCommand {
      let omitted = counted(evidence.lastLines.count - diagnosed.count, "line")
      lines.append(
        "… \(omitted) omitted; for more, run " + style.text(of: "\(command)"))
    }
    let label = diagnosed == nil ? "  last lines: " : "  output: "
    let indent = String(repeating: " ", count: label.count)
    return [ran] + lines.enumerated().map { ($0 == 0 ? label : indent) + $1 }
  }

  /// Returns the line of a known error, and what the script printed after the log; nil to show all lines.
  private func diagnosedLines(of evidence: Diagnostic.Evidence) -> [String]? {
    let lines = evidence.lastLines
    guard lines.count > Self.maxUncutLines, evidence.logCommand != nil,
      let text = evidence.diagnosedText,
      let found = lines.lastIndex(where: { $0.contains(text) })
    else { return nil }
    // The formats of k3s, etcd, Kubernetes and systemd. Any other line may state the condition of the node.
    let logLine = #/level=|^\{"level"|^[IWEF]\d{4} |^\S+\.service:/#
    let conclusion = lines[(found + 1)...].reversed().prefix { !$0.contains(logLine) }.prefix(3)
    return [lines[found]] + conclusion.reversed()
  }

  /// Wraps prose on a terminal.
  private func fitted(_ text: String) -> [String] {
    let lines = style.width.map { wrapped(text, width: $0, indent: 2) } ?? [text]
    return lines.prefix(1) + lines.dropFirst().map { "  \($0)" }
  }
}
