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
  // Lines are compared by bytes, because Unicode-equivalent strings can have different checksums.
  // A new file needs no comparison: every line is an addition.
  guard !old.isEmpty else {
    return new.enumerated().map { Edit(kind: .added, text: $1, oldLine: 0, newLine: $0) }
  }
  let difference = new.difference(from: old) { $0.utf8.elementsEqual($1.utf8) }
  var removed: Set<Int> = []
  var inserted: Set<Int> = []
  for change in difference {
    switch change {
    case .remove(let offset, _, _): removed.insert(offset)
    case .insert(let offset, _, _): inserted.insert(offset)
    }
  }
  var edits: [Edit] = []
  var (oldLine, newLine) = (0, 0)
  while oldLine < old.count || newLine < new.count {
    if oldLine < old.count, removed.contains(oldLine) {
      edits.append(
        Edit(kind: .removed, text: old[oldLine], oldLine: oldLine, newLine: newLine))
      oldLine += 1
    } else if newLine < new.count, inserted.contains(newLine) {
      edits.append(Edit(kind: .added, text: new[newLine], oldLine: oldLine, newLine: newLine))
      newLine += 1
    } else {
      edits.append(Edit(kind: .kept, text: old[oldLine], oldLine: oldLine, newLine: newLine))
      oldLine += 1
      newLine += 1
    }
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
