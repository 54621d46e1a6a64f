package import HelixModel

/// The contents of a source file, indexed by line so that many locations can be found in it.
package struct SourceText: Sendable {
  package let text: String
  package let path: String
  private let scalars: [Unicode.Scalar]
  private let lineStarts: [Int]

  package init(_ text: String, file: String) {
    let scalars = Array(text.unicodeScalars)
    self.text = text
    self.path = file
    self.scalars = scalars
    lineStarts = [0] + scalars.indices.filter { scalars[$0] == "\n" }.map { $0 + 1 }
  }

  /// Maps a range in the decoded value of the YAML scalar at `start` to its location in the file.
  ///
  /// Returns `start` if the file does not have that value there.
  package func location(
    of range: Range<Int>, in value: [Unicode.Scalar], at start: SourceLocation
  ) -> SourceLocation {
    let line = max(1, start.line)
    guard line <= lineStarts.count else { return start }
    let offset = lineStarts[line - 1] + start.column - 1
    let wanted = Span(start: range.lowerBound, end: range.upperBound)
    guard offset <= scalars.count,
      let span = ScalarAlignment(decoded: value, raw: scalars, start: offset).span(of: wanted)
    else { return start }
    return location(of: span)
  }

  /// Returns the location of a span of the file.
  func location(of span: Span) -> SourceLocation {
    let start = min(span.start, scalars.count)
    let line = line(containing: start)
    let marked = scalars[start..<min(max(span.end, start), scalars.count)].prefix { $0 != "\n" }
    return SourceLocation(
      file: path, line: line, column: start - lineStarts[line - 1] + 1,
      length: max(1, marked.count))
  }

  private func line(containing offset: Int) -> Int {
    var candidates: Range<Int> = lineStarts.indices
    while candidates.count > 1 {
      let middle: Int = candidates.lowerBound + candidates.count / 2
      candidates =
        lineStarts[middle] > offset
        ? candidates.lowerBound..<middle : middle..<candidates.upperBound
    }
    return candidates.lowerBound + 1
  }
}
