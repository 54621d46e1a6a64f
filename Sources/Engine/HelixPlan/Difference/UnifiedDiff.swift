/// Returns the unified diff of two texts, with three lines of context and no file headers.
///
/// A missing final newline is marked as in `diff -u`.
package func unifiedDiff(from old: String, to new: String) -> String {
  let edits = lineEdits(from: diffLines(old), to: diffLines(new))
  return hunks(of: edits, context: 3).map(render).joined(separator: "\n")
}

/// A line of the edit script, with its zero-based line number in both texts.
private struct Edit {
  enum Kind { case kept, removed, added }
  let kind: Kind
  let text: Substring
  let oldLine: Int
  let newLine: Int
}

private let missingNewline: Substring = "\\ No newline at end of file"

private func diffLines(_ text: String) -> [Substring] {
  guard !text.isEmpty else { return [] }
  // Split by bytes, because Swift treats CR LF as one Character.
  var lines = text.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
    .map(Substring.init)
  if lines.last == "" {
    lines.removeLast()
  } else {
    // Append the marker to the last line, so that it differs from the same line with a newline.
    lines[lines.count - 1] += "\n" + missingNewline
  }
  return lines
}

private func lineEdits(from old: [Substring], to new: [Substring]) -> [Edit] {
  var edits: [Edit] = []
  var (oldLine, newLine) = (0, 0)
  func add(_ kind: Edit.Kind, _ text: Substring) {
    edits.append(Edit(kind: kind, text: text, oldLine: oldLine, newLine: newLine))
    if kind != .added { oldLine += 1 }
    if kind != .removed { newLine += 1 }
  }
  for match in matchingLines(old, new) + [LineMatch(old: old.count, new: new.count)] {
    while oldLine < match.old { add(.removed, old[oldLine]) }
    while newLine < match.new { add(.added, new[newLine]) }
    if oldLine < old.count { add(.kept, old[oldLine]) }
  }
  return edits
}

/// Groups the edits into hunks, merging hunks whose context lines touch or overlap.
private func hunks(of edits: [Edit], context: Int) -> [ArraySlice<Edit>] {
  var ranges: [Range<Int>] = []
  for (position, edit) in edits.enumerated() where edit.kind != .kept {
    let range = max(0, position - context)..<min(edits.count, position + context + 1)
    if let last = ranges.last, range.lowerBound <= last.upperBound {
      ranges[ranges.count - 1] = last.lowerBound..<range.upperBound
    } else {
      ranges.append(range)
    }
  }
  return ranges.map { edits[$0] }
}

private func render(_ hunk: ArraySlice<Edit>) -> String {
  guard let first = hunk.first else { return "" }
  let oldCount = hunk.count { $0.kind != .added }
  let newCount = hunk.count { $0.kind != .removed }
  let header =
    "@@ -\(hunkRange(first.oldLine, oldCount)) +\(hunkRange(first.newLine, newCount)) @@"
  let lines = hunk.map { edit in
    switch edit.kind {
    case .kept: " \(edit.text)"
    case .removed: "-\(edit.text)"
    case .added: "+\(edit.text)"
    }
  }
  return ([header] + lines).joined(separator: "\n")
}

/// Formats a hunk range like `diff -u`: an empty range starts at the preceding line, and a count of 1 is omitted.
private func hunkRange(_ line: Int, _ count: Int) -> String {
  switch count {
  case 0: "\(line),0"
  case 1: "\(line + 1)"
  default: "\(line + 1),\(count)"
  }
}
