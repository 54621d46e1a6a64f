import HelixModel
import HelixPlan
import HelixRun

/// The estimated duration of a plan as text.
enum EstimateText {
  /// Returns `Estimate: 5 restarts, 2 canary watches of 60 s, about 6 min (from earlier runs).`; nil without steps.
  static func line(_ estimate: RunEstimate, of plan: Plan) -> String? {
    let steps = plan.graph.steps
    guard !steps.isEmpty else { return nil }
    let disruptions = [
      (steps.count(where: \.restartsK3s), "restart"), (steps.count(where: \.reboots), "reboot"),
    ].filter { $0.0 > 0 }.map(counted)
    let watches = steps.compactMap(\.watch).groups { $0 }.map { seconds, all in
      "\(all.count) canary \(all.count == 1 ? "watch" : "watches") of \(seconds) s"
    }
    let basis =
      switch estimate.basis {
      case .defaults: "default step times"
      case .earlierRuns: "from earlier runs"
      case .both: "partly default step times"
      }
    let parts = disruptions + watches + [duration(estimate.seconds)]
    return "Estimate: \(parts.joined(separator: ", ")) (\(basis))."
  }

  /// Formats a coarsely rounded duration: `about 40 s`, `about 6 min`.
  static func duration(_ seconds: Double) -> String {
    let seconds = min(seconds, 1e9)
    func rounded(to unit: Double) -> Int { Int((seconds / unit).rounded() * unit) }
    switch seconds {
    case ..<5: return "a few seconds"
    case ..<117.5: return "about \(rounded(to: 5)) s"
    case ..<7200: return "about \(rounded(to: 60) / 60) min"
    default: return "about \(rounded(to: 3600) / 3600) h"
    }
  }
}
