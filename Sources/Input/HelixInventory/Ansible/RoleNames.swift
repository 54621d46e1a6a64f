internal import HelixModel

/// Suggests corrections for host and group names without confusing servers with agents.
///
/// Edit distance alone is not enough, because "worker" is only three edits from "server".
enum RoleNames {
  private static let roleSynonyms: [[String]] = [["server", "master"], ["agent", "worker"]]

  static func remedy(for name: String, among known: [String]) -> Remedy? {
    guard let word = roleSynonyms.joined().first(where: { name.contains($0) }),
      let synonyms = roleSynonyms.first(where: { $0.contains(word) })
    else { return suggestion(for: name, among: known) }
    let opposite = roleSynonyms.joined().filter { !synonyms.contains($0) }
    let candidates = known.filter { candidate in !opposite.contains { candidate.contains($0) } }
    let spellings = [name] + synonyms.map { name.replacing(word, with: $0) }
    let match = spellings.lazy.compactMap { correction(of: $0, among: candidates) }.first
    return match
      ?? (correction(of: name, among: known) == nil ? suggestion(for: name, among: known) : nil)
  }
}
