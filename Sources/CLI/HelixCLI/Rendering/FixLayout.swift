import HelixModel

/// Wraps `fix:` lines to the terminal width, and moves the suggested command to a separate line.
enum FixLayout {
  private static let labels: [String] = ["fix: ", Style.coloured.paint("fix:", .bold) + " "]
  /// The program names that mark the start of a command even without a preceding colon.
  private static let programs: Set<Substring> = [
    "helix-infra", "chmod", "chown", "echo", "git", "kubectl", "mv", "rm", "systemctl",
  ]
  /// The maximum indentation of a `fix:` line in a plan.
  ///
  /// Lines with deeper indentation are file content.
  private static let maximumIndent: Int = 6

  /// Returns the text with every fix wrapped.
  static func wrappingFixes(in text: String, width: Int) -> String {
    guard text.contains("fix:") else { return text }
    return text.split(separator: "\n", omittingEmptySubsequences: false)
      .map { wrappedFix($0, width: width) ?? String($0) }.joined(separator: "\n")
  }

  /// Wraps a fix that exceeds `width`; returns nil for any other line.
  static func wrappedFix(_ line: Substring, width: Int) -> String? {
    let indent = String(line.prefix { $0 == " " })
    let text = line.dropFirst(indent.count)
    guard line.count > width, indent.count <= maximumIndent,
      let label = labels.first(where: { text.hasPrefix($0) })
    else { return nil }
    let words = text.dropFirst(label.count).split(separator: " ", omittingEmptySubsequences: false)
    let start = commandStart(in: words) ?? words.count
    guard start > 0 else { return String(line) }
    let prose = label + words[..<start].joined(separator: " ")
    var lines = wrapped(prose, width: width - indent.count, indent: 2)
    if start < words.count { lines.append(words[start...].joined(separator: " ")) }
    return indent + lines.joined(separator: "\n  \(indent)")
  }

  /// Returns the index of the command's first word.
  ///
  /// A command starts after a colon. If there is no such colon, it starts at a known program name.
  private static func commandStart(in words: [Substring]) -> Int? {
    let program = words.firstIndex { programs.contains($0) }
    if program == 0 || words.first == "sudo" { return 0 }
    let afterColon = words.indices.dropFirst().first { index in
      words[index - 1].hasSuffix(":")
        && (programs.contains(words[index]) || !isProse(words[index...]))
    }
    return afterColon ?? program
  }

  /// Returns whether the words after a colon are prose rather than a command, as in "remove transport: ssh, or …".
  private static func isProse(_ words: ArraySlice<Substring>) -> Bool {
    let unquoted = words.joined(separator: " ").prefix { $0 != "'" && $0 != "\"" }
    return [", or ", ", and ", ", then "].contains { unquoted.contains($0) }
  }
}
