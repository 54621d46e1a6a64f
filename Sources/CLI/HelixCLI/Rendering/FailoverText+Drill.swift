import HelixFailover
import HelixModel

extension FailoverText {
  /// Describes the isolation of a drill, to show before approval.
  func isolation(of target: FailoverTarget) -> String {
    target.drillIsolationSummary.map { line -> String in
      let padding = String(repeating: " ", count: 10 - line.label.count)
      return "  \(line.label)\(padding)\(line.text)\n"
    }.joined()
  }
}
