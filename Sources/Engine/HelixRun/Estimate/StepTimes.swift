import HelixModel
import HelixPlan

/// The expected durations of steps, from a cluster's earlier runs or from defaults.
struct StepTimes {
  /// A key that groups equivalent steps on different hosts.
  private struct StepKind: Hashable {
    let type: String
    /// The name of the resource; nil for any resource of the type.
    var name: String?
    let step: String
    let affectsQuorum: Bool
    let isCanary: Bool

    init(_ id: StepID, quorumCost: QuorumCost?, watch: Int?) {
      (type, name, step) = (id.address.kind, id.address.name, id.name)
      (affectsQuorum, isCanary) = (quorumCost != nil, watch != nil)
    }

    init(_ step: Step) { self.init(step.id, quorumCost: step.quorumCost, watch: step.watch) }

    var ignoringResourceName: StepKind {
      var work = self
      work.name = nil
      return work
    }
  }

  /// The number of records, newest first, that are searched for durations.
  private static let maxRecords = 20

  /// The mean duration in seconds of each kind of step, excluding canary monitoring.
  ///
  /// Each mean comes from the newest run with such a step.
  private var meanDurations: [StepKind: Double] = [:]

  init() {}

  /// Reads run records until every step of the plan has a duration; unreadable records are skipped.
  init(for plan: Plan, in directory: String) {
    let wanted = Set(plan.graph.steps.lazy.filter { $0.host != nil }.map(StepKind.init))
    for entry in RunHistory.list(in: directory).reversed().prefix(Self.maxRecords) {
      guard wanted.contains(where: { meanDurations[$0] == nil }) else { return }
      guard let reading = try? RunHistory.read(entry.path) else { continue }
      addDurations(from: reading.lines.map(\.event), cluster: plan.cluster)
    }
  }

  /// Adds the durations of a run's successful steps, without overwriting known durations.
  mutating func addDurations(from events: [Event], cluster: String?) {
    var isSameCluster = false
    var running: [StepID: Event.StepStarted] = [:]
    var samples: [StepKind: [Double]] = [:]
    for event in events {
      switch event {
      case .runStarted(let run): isSameCluster = run.cluster == cluster
      // Skip the older record format (`after` is nil), which identifies neither the cluster nor the canaries.
      case .stepStarted(let start) where isSameCluster && start.after != nil:
        running[start.step] = start
      case .stepEnded(let end):
        guard let start = running.removeValue(forKey: end.step), end.outcome == .done else {
          continue
        }
        let work = StepKind(start.step, quorumCost: start.spends, watch: start.watch)
        let seconds = max(0, end.seconds - Double(start.watch ?? 0))
        for key in [work, work.ignoringResourceName] { samples[key, default: []].append(seconds) }
      default: continue
      }
    }
    meanDurations.merge(samples.mapValues { $0.reduce(0, +) / Double($0.count) }) { newer, _ in
      newer
    }
  }

  /// Returns a step's duration in earlier runs, in seconds; nil if no run had such a step.
  ///
  /// The duration excludes canary monitoring.
  func measuredSeconds(_ step: Step) -> Double? {
    meanDurations[StepKind(step)] ?? meanDurations[StepKind(step).ignoringResourceName]
  }

  /// Returns the default estimate for a step in seconds, excluding canary monitoring.
  static func defaultSeconds(_ step: Step) -> Double {
    step.instructions.reduce(0) { sum, instruction in
      switch instruction {
      case .run, .feed, .write, .learn, .fetch: sum + 0.5
      case .wait: sum + 4
      case .install, .upload, .download, .replicate: sum + 15
      case .launch, .provider: sum + 30
      case .reboot: sum + 60
      }
    }
  }
}
