import FoundationEssentials
import HelixModel

/// The help sections for options that many commands share.
enum HelpSections {
  // Do not give an enclosing `@OptionGroup` a title, because it would override these titles.
  static let run = "Run options"
  static let ssh = "SSH options"
  static let vault = "Vault options"

  private static let width = 80

  /// Moves the shared sections to the end of a help text, and reduces them to their names unless `inFull` is set.
  ///
  /// ArgumentParser always prints titled sections in full, and before a command's own options.
  static func arranged(_ help: String, inFull: Bool) -> String {
    let paragraphs = help.trimming(while: \.isNewline).components(separatedBy: "\n\n")
    let shared = [run, ssh, vault].flatMap { title in
      paragraphs.filter { $0.hasPrefix("\(title.uppercased()):\n") }
    }
    guard !shared.isEmpty else { return help }
    let names = shared.map(optionNames) + ["Use --help-hidden to describe these options."]
    let end = inFull ? shared : [names.joined(separator: "\n")]
    return (paragraphs.filter { !shared.contains($0) } + end).joined(separator: "\n\n") + "\n"
  }

  /// Returns the heading of a section, followed by the first long name of each option.
  private static func optionNames(in section: String) -> String {
    let lines = section.split(separator: "\n")
    let names = lines.filter { $0.hasPrefix("  -") }.compactMap { line in
      line.split { " ,".contains($0) }.first { $0.hasPrefix("--") }
    }
    return wrapped("\(lines[0]) \(names.joined(separator: ", "))", width: width, indent: 2)
      .joined(separator: "\n  ")
  }
}
