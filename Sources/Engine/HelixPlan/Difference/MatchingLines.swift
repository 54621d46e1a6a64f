import HelixModel

/// The positions of a line that two texts share.
struct LineMatch {
  let old: Int
  let new: Int
}

/// The most removals and additions that a diff finds among lines that both texts have; a moved line needs two.
///
/// The search is quadratic in this number, and the standard library's `difference(from:)` cannot be limited.
private let maxSearchedEdits: Int = 2000

/// Returns the lines that stay unchanged between two texts, in order.
///
/// Beyond `maxSearchedEdits`, these are only the lines at the start and at the end.
func matchingLines(_ old: [Substring], _ new: [Substring]) -> [LineMatch] {
  // Lines are compared by bytes, because Unicode-equivalent strings can have different checksums.
  var numbers: [ExactText: Int] = [:]
  func number(of line: Substring) -> Int {
    let text: ExactText = ExactText(line)
    if let known = numbers[text] { return known }
    numbers[text] = numbers.count
    return numbers.count - 1
  }
  let oldNumbers: [Int] = old.map(number)
  let newNumbers: [Int] = new.map(number)
  // A line that only one text has needs no search.
  let shared: Set<Int> = Set(oldNumbers).intersection(newNumbers)
  let oldPositions: [Int] = old.indices.filter { shared.contains(oldNumbers[$0]) }
  let newPositions: [Int] = new.indices.filter { shared.contains(newNumbers[$0]) }
  let found: [LineMatch]? = longestCommonSubsequence(
    oldPositions.map { oldNumbers[$0] }, newPositions.map { newNumbers[$0] })
  return found?.map { LineMatch(old: oldPositions[$0.old], new: newPositions[$0.new]) }
    ?? commonEnds(oldNumbers, newNumbers)
}

private func commonEnds(_ old: [Int], _ new: [Int]) -> [LineMatch] {
  let start: Int = zip(old, new).prefix { $0 == $1 }.count
  let end: Int = zip(old[start...].reversed(), new[start...].reversed()).prefix { $0 == $1 }.count
  return (0..<start).map { LineMatch(old: $0, new: $0) }
    + (-end..<0).map { LineMatch(old: old.count + $0, new: new.count + $0) }
}

/// Searches as in Myers, "An O(ND) Difference Algorithm and Its Variations"; returns nil beyond `maxSearchedEdits`.
private func longestCommonSubsequence(_ old: [Int], _ new: [Int]) -> [LineMatch]? {
  // `reach[edits][removals]` is the furthest position in `old` after that many edits, of which the rest are additions.
  var reach: [[Int]] = []
  /// Returns the best previous number of removals, and the position in `old` right after the last edit.
  func lastEdit(_ edits: Int, _ removals: Int) -> (removals: Int, position: Int) {
    guard edits > 0 else { return (0, 0) }
    let before: [Int] = reach[edits - 1]
    return removals == 0 || removals < edits && before[removals - 1] < before[removals]
      ? (removals, before[removals]) : (removals - 1, before[removals - 1] + 1)
  }
  func matches(endingAt total: Int, _ last: Int) -> [LineMatch] {
    var found: [LineMatch] = []
    var removals: Int = last
    for edits in (0...total).reversed() {
      let edit: (removals: Int, position: Int) = lastEdit(edits, removals)
      for position in (edit.position..<reach[edits][removals]).reversed() {
        found.append(LineMatch(old: position, new: position + edits - 2 * removals))
      }
      removals = edit.removals
    }
    return found.reversed()
  }
  for edits in 0...maxSearchedEdits {
    reach.append([])
    for removals in 0...edits {
      let offset: Int = edits - 2 * removals
      var position: Int = lastEdit(edits, removals).position
      while position < old.count, position + offset < new.count,
        old[position] == new[position + offset]
      {
        position += 1
      }
      reach[edits].append(position)
      if position >= old.count, position + offset >= new.count {
        return matches(endingAt: edits, removals)
      }
    }
  }
  return nil
}
