import HelixFailover
import HelixModel

extension FailoverText {
  /// Lists what failbacks have left at a target, each with the command that deletes it.
  func leftoverLines(_ leftovers: [Leftover]) -> [String] {
    guard !leftovers.isEmpty else { return [] }
    var lines = ["billed until deleted; each command permanently deletes the data"]
    for leftover in leftovers {
      let age: String? = leftover.created.map {
        ", \(DurationText(seconds: max(0, now - $0)).oneUnit(upTo: .days)) old"
      }
      lines.append("- \(leftover.title)\(age ?? "")")
      lines.append("  \(leftover.deleteCommand)")
    }
    return lines
  }
}
