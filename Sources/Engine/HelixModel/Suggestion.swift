/// Returns the known name closest to `name`; nil if none is within the edit distance `edits`.
package func nearestName(
  to name: String, among known: some Sequence<String>, edits: Int = maximumEditDistance
) -> String? {
  let wanted = Array(name.lowercased().utf8)
  var best: (name: String, distance: Int)?
  for candidate in known where abs(candidate.utf8.count - wanted.count) <= edits {
    let distance = editDistance(wanted, Array(candidate.lowercased().utf8))
    // Require at least one common character. Otherwise, any two three-letter names would count as similar.
    guard distance <= edits, distance < max(wanted.count, candidate.utf8.count) else {
      continue
    }
    if let best, (best.distance, best.name) <= (distance, candidate) { continue }
    best = (candidate, distance)
  }
  return best?.name
}

/// The largest edit distance at which a name is suggested.
package let maximumEditDistance = 3

/// Returns a "did you mean" hint for a misspelt name; nil if no known name is close.
package func correction(of name: String, among known: some Sequence<String>) -> Remedy? {
  nearestName(to: name, among: known).map { "did you mean \"\($0)\"?" }
}

/// Returns a hint that suggests the closest known name.
///
/// If no name is close, the hint lists all known names, provided there are at most 12.
package func suggestion(for name: String, among known: some Collection<String>) -> Remedy? {
  if let nearest = correction(of: name, among: known) { return nearest }
  guard !known.isEmpty, known.count <= 12 else { return nil }
  return "use one of: \(known.sorted().joined(separator: ", "))"
}

/// Returns the Levenshtein distance.
///
/// Stops early and returns `maximumEditDistance + 1` if the distance is certain to exceed that limit.
private func editDistance(_ left: [UInt8], _ right: [UInt8]) -> Int {
  var previous = Array(0...right.count)
  var current = previous
  for (row, byte) in left.enumerated() {
    current[0] = row + 1
    for (column, other) in right.enumerated() {
      let substitution = previous[column] + (byte == other ? 0 : 1)
      current[column + 1] = min(substitution, previous[column + 1] + 1, current[column] + 1)
    }
    guard current.contains(where: { $0 <= maximumEditDistance }) else {
      return maximumEditDistance + 1
    }
    swap(&previous, &current)
  }
  return previous[right.count]
}
