import Foundation
import HelixModel
import TestSupport
import Testing

@Suite("shell and JSON quoting")
struct TextQuotingTests {
  @Test(
    "every shell parses a quoted string as a single unchanged argument",
    arguments: ["sh", "bash", "busybox sh"])
  func shellQuoting(shell: String) throws {
    let texts = awkwardTexts(2000, seed: 1)
    // Run in an empty directory, so that a file created by an injected command is detected.
    let folder = try ScratchFolder()
    let script =
      "cd \(folder.path)\n" + texts.map { "printf '%s\\0' \(shellQuoted($0))\n" }.joined()
    let arguments = try run(script: script, in: shell).output.utf8
      .split(separator: 0, omittingEmptySubsequences: false)
    #expect(arguments.count == texts.count + 1)
    for (text, bytes) in zip(texts, arguments) {
      #expect(bytes.elementsEqual(text.utf8), "\(text.debugDescription)")
    }
    #expect(folder.files(below: "") == [])
  }

  @Test("strings round-trip through the JSON sent to the API")
  func json() throws {
    let texts = awkwardTexts(2000, seed: 6)
    let location = SourceLocation(file: "a.yaml", line: 1, column: 1)
    let written = JSONText.write(.list(texts.map { YAMLNode(.text($0), at: location) }))
    let read = try JSONDecoder().decode([String].self, from: Data(written.utf8))
    #expect(read.elementsEqual(texts) { $0.utf8.elementsEqual($1.utf8) })
    let reparsed = try JSONReader.read(written).list?.compactMap(\.text).map { ExactText($0) }
    #expect(reparsed == texts.map { ExactText($0) })
  }
}
