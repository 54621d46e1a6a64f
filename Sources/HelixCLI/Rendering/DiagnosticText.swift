import HelixInventory
import HelixModel

/// Diagnostics as people and editors read them.
struct DiagnosticText {
  var style = Style.plain
  /// More of a line is not shown; the rest of a file in one line tells nobody anything.
  private static let longestLine = 160

  /// The lines of a source file, of which one is shown; none when it cannot be had.
  var source: (String) -> [Substring] = { _ in [] }

  /// Several, each ended by a newline.
  func render(_ diagnostics: [Diagnostic]) -> String {
    diagnostics.map { render($0) + "\n" }.joined()
  }

  /// One, without a newline at its end.
  func render(_ diagnostic: Diagnostic) -> String {
    var lines = [headline(diagnostic)] + diagnostic.items.map { "  \(printable($0))" }
    if let location = diagnostic.location { lines += snippet(at: location) }
    if let evidence = diagnostic.evidence { lines += self.evidence(evidence) }
    if let reason = diagnostic.reason { lines.append(labelled("why", reason)) }
    if let remedy = diagnostic.remedy { lines.append(labelled("fix", remedy)) }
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

  private func snippet(at location: SourceLocation) -> [String] {
    // What should be encrypted may stand in plain text by mistake.
    guard !EncryptedVariables.isEncryptedFile(location.file) else { return [] }
    let lines = source(location.file)
    guard lines.indices.contains(location.line - 1) else { return [] }
    let (line, column) = excerpt(of: lines[location.line - 1], around: location.column)
    let number = String(location.line)
    let gutter = String(repeating: " ", count: max(0, 4 - number.count)) + number
    let blank = String(repeating: " ", count: gutter.count)
    // Tabs stay tabs, so that the marker stands under what it marks.
    let indent = line.prefix(column - 1).map { scalar in
      scalar == "\t" ? "\t" : takesRoom(scalar) ? " " : ""
    }
    let room = max(1, line.count - (column - 1))
    let marker = String(repeating: "^", count: max(1, min(location.length, room)))
    return [
      style.paint("\(gutter) | ", .faint) + printable(line),
      style.paint("\(blank) | ", .faint) + indent.joined() + style.paint(marker, .red),
    ]
  }

  /// A line without the carriage return that ends it on Windows, and what a long one has around a column,
  /// with that column's place in it.
  private func excerpt(of line: Substring, around column: Int) -> (line: String, column: Int) {
    let line = line.hasSuffix("\r") ? line.dropLast() : line
    // No more is counted than it takes to know.
    guard line.dropFirst(Self.longestLine).isEmpty == false else { return (String(line), column) }
    let skipped = max(0, column - Self.longestLine / 2)
    let rest = line.dropFirst(skipped)
    let shown = rest.prefix(Self.longestLine)
    let (start, end) = (skipped > 0 ? "…" : "", shown.endIndex < rest.endIndex ? "…" : "")
    return (start + shown + end, column - skipped + start.count)
  }

  /// Whether a terminal moves on for a scalar; accents and joiners stand on the one before.
  private func takesRoom(_ scalar: Unicode.Scalar) -> Bool {
    switch scalar.properties.generalCategory {
    case .nonspacingMark, .enclosingMark, .format: false
    default: true
    }
  }

  private func evidence(_ evidence: Diagnostic.Evidence) -> [String] {
    let status = evidence.status.map { "     exit \($0)" } ?? ""
    var lines = ["  ran: \(printable(evidence.command))\(status)"]
    if let first = evidence.lastLines.first {
      lines.append("  last lines: \(printable(first))")
      lines += evidence.lastLines.dropFirst().map { "              \(printable($0))" }
    }
    return lines
  }

  private func labelled(_ label: String, _ text: String) -> String {
    "\(style.paint("\(label):", .bold)) \(printable(text))"
  }
}
