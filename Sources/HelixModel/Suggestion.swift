/// The known name nearest to an unknown one, within edit distance 3.
package func nearestName(
  to name: String, among known: some Sequence<String>, edits: Int = mostEdits
) -> String? {
  let wanted = Array(name.lowercased().utf8)
  var best: (name: String, distance: Int)?
  for candidate in known where abs(candidate.utf8.count - wanted.count) <= edits {
    let distance = editDistance(wanted, Array(candidate.lowercased().utf8))
    // A three-letter name is three edits from any other: demand that something is shared.
    guard distance <= edits, distance < max(wanted.count, candidate.utf8.count) else {
      continue
    }
    if let best, (best.distance, best.name) <= (distance, candidate) { continue }
    best = (candidate, distance)
  }
  return best?.name
}

package let mostEdits = 3

/// The remedy sentence for a misspelt name: the nearest one.
package func correction(of name: String, among known: some Sequence<String>) -> String? {
  nearestName(to: name, among: known).map { "did you mean \"\($0)\"?" }
}

/// The remedy sentence for an unknown name: the nearest one, or the whole list when it is short.
package func suggestion(for name: String, among known: some Collection<String>) -> String? {
  if let nearest = correction(of: name, among: known) { return nearest }
  guard !known.isEmpty, known.count <= 12 else { return nil }
  return "use one of: " + known.sorted().joined(separator: ", ")
}

/// Levenshtein's distance; anything above `mostEdits` once it is clear that it is above.
private func editDistance(_ left: [UInt8], _ right: [UInt8]) -> Int {
  var previous = Array(0...right.count)
  var current = previous
  for (row, letter) in left.enumerated() {
    current[0] = row + 1
    for (column, other) in right.enumerated() {
      let substitution = previous[column] + (letter == other ? 0 : 1)
      current[column + 1] = min(substitution, previous[column + 1] + 1, current[column] + 1)
    }
    guard current.contains(where: { $0 <= mostEdits }) else { return mostEdits + 1 }
    swap(&previous, &current)
  }
  return previous[right.count]
}
