import HelixModel
import HelixRun

/// Renders the output of a remote command, prefixing each line with the host name.
struct ExecText {
  let output: Style
  let errors: Style
  private let width: Int

  /// Creates a renderer that pads each prefix to the longest host name.
  init(hosts: [HostName], output: Style = .plain, errors: Style = .plain) {
    self.output = output
    self.errors = errors
    width = hosts.map(\.rawValue.count).max() ?? 0
  }

  /// Returns the command's stdout with prefixes.
  func output(_ result: CommandOutput, of host: HostName) -> String {
    lines(result.output).map { hostPrefix(host, output) + $0 + "\n" }.joined()
  }

  /// Returns the command's stderr with prefixes, followed by any truncation notice and nonzero exit status.
  func errors(_ result: CommandOutput, of host: HostName) -> String {
    var words = lines(result.errors)
    if result.isTruncated { words.append(errors.paint("the output was truncated", .yellow)) }
    if result.status != 0 { words.append(errors.paint("exit status \(result.status)", .red)) }
    return words.map { hostPrefix(host, errors) + $0 + "\n" }.joined()
  }

  /// Prefixes and escapes lines for standard output.
  func output(lines: [String], of host: HostName) -> String {
    lines.map { hostPrefix(host, output) + printable($0) + "\n" }.joined()
  }

  /// Formats a message for stderr, prefixed with the host name.
  func note(_ message: String, of host: HostName) -> String {
    hostPrefix(host, errors) + message + "\n"
  }

  func summary(_ tally: ExecTally, seconds: Double) -> String {
    let counts = [
      (tally.succeededCount, "done"), (tally.failedCount, "failed"),
      (tally.unreachableCount, "unreachable"),
      (tally.interruptedCount, "interrupted"),
    ]
    let words = counts.filter { $0.0 > 0 }.map { "\($0) \($1)" }.joined(separator: ", ")
    return "Exec: \(words) in \(Int(seconds.rounded())) s.\n"
  }

  private func hostPrefix(_ host: HostName, _ style: Style) -> String {
    let gap = String(repeating: " ", count: max(0, width - host.rawValue.count))
    return style.paint("\(host)\(gap) |", .cyan) + " "
  }

  /// Splits text into lines and escapes control characters.
  ///
  /// The split works on bytes, because Swift treats CR LF as one `Character`.
  private func lines(_ text: String) -> [String] {
    var lines = text.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
    if lines.last?.isEmpty == true { lines.removeLast() }
    return lines.map { line in
      printable(Substring(line.last == UInt8(ascii: "\r") ? line.dropLast() : line))
    }
  }
}
