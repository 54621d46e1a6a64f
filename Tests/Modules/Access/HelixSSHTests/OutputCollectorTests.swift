import HelixModel
import Testing

@testable import HelixSSH

@Suite("command output collection")
struct OutputCollectorTests {
  private func collect(_ pieces: [String], limit: Int = 100) -> OutputCollector {
    var collector = OutputCollector(marker: "mark", limit: limit)
    for piece in pieces { Array(piece.utf8).withUnsafeBytes { collector.take($0) } }
    return collector
  }

  @Test("collects command output after the start marker, regardless of chunk boundaries")
  func arbitraryChunkBoundaries() {
    let text = "noise\nmore mark 42\nout\nput"
    for first in 0...text.count {
      let start = text.prefix(first)
      let collector = collect([String(start), String(text.dropFirst(first))])
      #expect(collector.markerPayload == "42")
      #expect(collector.text == "out\nput")
      #expect(collector.preambleLines == ["noise", "more "])
    }
    #expect(collect(text.map(String.init)).text == "out\nput")
  }

  @Test("truncates output at the limit and flags the truncation")
  func limit() {
    #expect(collect(["mark 1\nabc", "def"], limit: 4).text == "abcd")
    #expect(collect(["mark 1\nabc", "def"], limit: 4).isTruncated)
    #expect(!collect(["mark 1\nabcd"], limit: 4).isTruncated)
  }

  @Test("attributes all output to the login shell when the command's start marker is missing")
  func missingMarker() {
    let flood = collect(Array(repeating: String(repeating: "x", count: 1000) + "\n", count: 200))
    #expect(flood.markerPayload == nil)
    #expect(flood.text.isEmpty)
    #expect(flood.preambleLines.count == 5)
    #expect(collect(["\u{1B}[31mred"]).preambleLines == ["\u{FFFD}[31mred"])
  }

  @Test("reports only the length of an oversized line of login shell output")
  func longLoginLine() {
    let line = String(repeating: "x", count: 390) + "s3cr3t-s3cr3t-s3cr3t"
    #expect(collect(["\(line)\nshort\n"]).preambleLines == ["(a line of 410 bytes)", "short"])
  }
}
