import Foundation
import HelixPlan
import TestSupport
import Testing

@Suite("unified diffs")
struct UnifiedDiffTests {
  @Test("patch(1) can apply the diff of random texts", arguments: 0..<40)
  func patchApplies(seed: Int) throws {
    var random = SeededGenerator(seed: UInt64(seed))
    let old = randomText(using: &random)
    let new = randomText(using: &random)
    let folder = FileManager.default.temporaryDirectory
      .appendingPathComponent("helix-diff-\(ProcessInfo.processInfo.processIdentifier)-\(seed)")
    try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: folder) }
    let target = folder.appendingPathComponent("text")
    try old.write(to: target, atomically: true, encoding: .utf8)
    let diff = unifiedDiff(from: old, to: new)
    try "--- text\n+++ text\n\(diff)\n".write(
      to: folder.appendingPathComponent("diff"), atomically: true, encoding: .utf8)
    if old != new {
      let patch = try run(
        "patch", ["--quiet", "--directory", folder.path, "--input", "diff", "text"])
      #expect(patch.status == 0, "\(patch.all)")
    }
    #expect((try? String(contentsOf: target, encoding: .utf8)) ?? "" == new)
  }

  @Test("changes as few lines as the standard library's difference", arguments: 0..<200)
  func isMinimal(seed: Int) {
    var random = SeededGenerator(seed: UInt64(seed))
    let (old, new) = (randomText(using: &random) + "x\n", randomText(using: &random) + "x\n")
    let changed = unifiedDiff(from: old, to: new).split(separator: "\n").count {
      $0.hasPrefix("+") || $0.hasPrefix("-")
    }
    #expect(
      changed == new.split(separator: "\n").difference(from: old.split(separator: "\n")).count)
  }

  @Test("finds a kept line among thousands of rewritten ones")
  func rewritten() {
    func text(_ letter: String) -> String {
      (1...6000).map { $0 == 3000 ? "kept\n" : "\(letter)\($0)\n" }.joined()
    }
    #expect(unifiedDiff(from: text("a"), to: text("b")).contains("+b2999\n kept\n-a3001"))
  }

  @Test("shows thousands of reordered lines as one replacement between the unchanged ends")
  func reordered() {
    let lines = (1...1500).map { "\($0)\n" }
    let diff = unifiedDiff(
      from: "first\n\(lines.joined())last\n", to: "first\n\(lines.reversed().joined())last\n")
    let body = lines.map { "-\($0)" }.joined() + lines.reversed().map { "+\($0)" }.joined()
    #expect(diff == "@@ -1,1502 +1,1502 @@\n first\n\(body) last")
  }

  @Test("equal texts have no diff")
  func equalTexts() { #expect(unifiedDiff(from: "a\nb\n", to: "a\nb\n").isEmpty) }

  @Test("includes three lines of context around a change")
  func contextLines() {
    let old = (1...9).map { "\($0)\n" }.joined()
    let diff = unifiedDiff(from: old, to: old.replacingOccurrences(of: "5", with: "five"))
    #expect(diff == "@@ -2,7 +2,7 @@\n 2\n 3\n 4\n-5\n+five\n 6\n 7\n 8")
  }

  @Test("marks a missing final newline")
  func missingNewline() {
    #expect(
      unifiedDiff(from: "a\n", to: "a")
        == "@@ -1 +1 @@\n-a\n+a\n\\ No newline at end of file")
  }

  private func randomText(using random: inout SeededGenerator) -> String {
    let lines = (0..<Int.random(in: 0...14, using: &random)).map { _ in
      String(Int.random(in: 0...5, using: &random))
    }
    let end = lines.isEmpty || Bool.random(using: &random) ? "" : "\n"
    return lines.joined(separator: "\n") + end
  }
}
