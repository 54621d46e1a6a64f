import Foundation
package import Testing

/// A block of program output in the manual, which follows the line `<!-- output: SOURCE -->`.
///
/// The source is the path of a golden file, or a name that a test passes to `expectInManual`.
package struct ManualOutput: CustomTestStringConvertible, Sendable {
  /// The path of the page from the root of the repository.
  package let page: String
  package let source: String
  package let text: String

  package var testDescription: String { "\(page): \(source)" }

  package static let all: [ManualOutput] = {
    let docs = repository.appending(path: "docs").path
    let names = (try? FileManager.default.subpathsOfDirectory(atPath: docs)) ?? []
    let pages = ["README.md"] + names.filter { $0.hasSuffix(".md") }.sorted().map { "docs/\($0)" }
    return pages.flatMap(blocks(in:))
  }()

  private static func blocks(in page: String) -> [ManualOutput] {
    let text = (try? String(contentsOf: repository.appending(path: page), encoding: .utf8)) ?? ""
    return text.components(separatedBy: "<!-- output: ").dropFirst().map { rest in
      let parts = rest.components(separatedBy: "```")
      let isBlock = parts.count > 2 && parts[1].hasPrefix("text\n")
      return ManualOutput(
        page: page, source: rest.components(separatedBy: " -->")[0],
        text: isBlock ? String(parts[1].dropFirst("text\n".count)) : "")
    }
  }

  /// Returns the lines of the block that `output` lacks; a line `…` stands for omitted lines.
  ///
  /// Numbers, spacing, the order of lines and the length of host lists are ignored, because they differ between runs.
  package func linesMissing(from output: String) -> [String] {
    let actual = Set(output.components(separatedBy: "\n").map(Self.withoutDetails))
    return text.components(separatedBy: "\n").filter {
      let line = Self.withoutDetails($0)
      return !line.isEmpty && line != "…" && !actual.contains(line)
    }
  }

  private static func withoutDetails(_ line: String) -> String {
    line.replacing(/\b(\d+[ms])+\b/, with: "0")
      .replacing(/\d[\d.]*( (min|ms|s|B|kB|MB|KiB|MiB)\b)?/, with: "0")
      .replacing(/( …|,) (server|agent)-0/, with: "")
      .split(separator: " ").joined(separator: " ")
  }
}

/// The script that follows the sections of a guide in a project.
package let followGuide = repository.appending(path: "Tests/Support/follow-guide").path

/// Expects that each of the manual's blocks with this name is an excerpt of `output`.
///
/// With `HELIX_RECORD=1`, a block that differs is replaced by the whole output, which the author then shortens.
package func expectInManual(
  _ output: String, as name: String, sourceLocation: SourceLocation = #_sourceLocation
) throws {
  let blocks = ManualOutput.all.filter { $0.source == name }
  #expect(
    !blocks.isEmpty, "the manual has no block \(name) for:\n\(output)",
    sourceLocation: sourceLocation)
  for block in blocks {
    let missing = block.linesMissing(from: output)
    #expect(missing == [], "\(block.page) differs from:\n\(output)", sourceLocation: sourceLocation)
    if isRecording, !missing.isEmpty { try block.replace(with: output) }
  }
}

extension ManualOutput {
  fileprivate func replace(with output: String) throws {
    let file = repository.appending(path: page)
    let contents = try String(contentsOf: file, encoding: .utf8)
    // A block in a list ends with the indentation of its closing fence.
    let indent = text.components(separatedBy: "\n").last ?? ""
    let lines = output.trimmingCharacters(in: .newlines).components(separatedBy: "\n")
    let recorded = lines.map { $0.isEmpty ? "\n" : "\(indent)\($0)\n" }.joined() + indent
    try Data(contents.replacingOccurrences(of: text, with: recorded).utf8).write(to: file)
  }
}
