import HelixModel
import HelixPlan
import HelixRun

/// Renders a run as plain lines: one per finished step, then the totals.
struct RunText {
  let style: Style
  /// The titles of the running steps.
  private var titles: [StepID: String] = [:]
  private var sharedSteps = SharedSteps()
  /// The steps that are printed only if they fail or are interrupted.
  private var quietSteps: Set<StepID> = []
  /// Whether to print what a step is doing at the moment, which `heartbeatLines` otherwise summarizes.
  private var showsStatus = true

  init(style: Style) { self.style = style }

  /// Switches to condensed output, with one line per resource or phase instead of one per step.
  mutating func enableCondensedOutput(_ plan: Plan) {
    // A staged file is not done until the restart, which may roll it back.
    quietSteps = plan.stagingSteps.union(plan.graph.steps.filter(\.isBookkeeping).map(\.id))
    sharedSteps = SharedSteps(plan, excluding: quietSteps)
    showsStatus = false
  }

  /// Returns the lines for an event.
  mutating func lines(_ event: Event) -> [String] {
    switch event {
    case .factGatheringFailed(let silent):
      return [DiagnosticText(style: style).render(silent.diagnostic)]
    case .stepStarted(let step):
      // Do not print steps without a host. They exist only to order other steps.
      if step.host != nil { titles[step.step] = step.title }
      return []
    case .note(let note):
      guard showsStatus || note.isStatus != true else { return [] }
      return ["\(note.step.address.scope.name): \(printable(note.text))"]
    case .stepEnded(let end):
      let own = titles.removeValue(forKey: end.step).flatMap { stepEndedLine(end, $0) }
      let isHidden =
        end.outcome == .done
        && (sharedSteps.contains(end.step) || quietSteps.contains(end.step))
      let group = sharedSteps.recordEnd(end)
      return [isHidden ? nil : own, group.map(groupDoneLine)].compactMap(\.self)
    case .runStopping(let stopping):
      return [
        stopping.atOnce
          ? "stopping now"
          : "stopping: waiting for \(counted(stopping.running.count, "running step")) to finish;"
            + " press Ctrl-C again to stop immediately"
      ]
    case .runEnded: return sharedSteps.incompleteResults.map(groupDoneLine)
    case .factGatheringStarted, .factGatheringFinished, .runStarted, .stepWaiting,
      .instructionStarted, .uploading:
      return []
    }
  }

  private func groupDoneLine(_ group: SharedSteps.Result) -> String {
    "\(printable(group.title))  \(style.paint("done", .green)) after \(DurationText(clamping: group.seconds.rounded()).inSeconds)"
  }

  private func stepEndedLine(_ end: Event.StepEnded, _ title: String) -> String? {
    let step = "\(end.step.address.scope.name): \(printable(title))"
    let seconds = DurationText(clamping: end.seconds.rounded()).inSeconds
    return switch end.outcome {
    case .done: "\(step)  \(style.paint("done", .green)) after \(seconds)"
    // The error follows at the end of the run.
    case .failed:
      "\(step)  \(style.paint(end.outcome.isRolledBack ? "rolled back" : "failed", .red)) after \(seconds)"
    case .interrupted: "\(step)  interrupted after \(seconds)"
    case .skipped, .notStarted: nil
    }
  }
}

// MARK: - Slow steps

extension RunText {
  /// The seconds between two calls of `heartbeatLines`.
  static let heartbeatInterval = 60.0
  private static let maxSlowSteps = 3

  /// Returns a line for each of the slowest steps that have run or waited for at least half the interval.
  static func heartbeatLines(_ state: RunState, now: Double) -> [String] {
    let slow = state.nodes.flatMap(\.activities)
      .map { (activity: $0, seconds: now - ($0.start ?? $0.timeoutStart)) }
      .filter { $0.seconds >= heartbeatInterval / 2 }.sorted {
        // Steps that wait for quorum are older than the running step that delays them.
        ($0.activity.start == nil ? 0 : 1, $0.seconds) > (
          $1.activity.start == nil ? 0 : 1, $1.seconds
        )
      }
    let lines = slow.prefix(maxSlowSteps).map { activity, seconds in
      let time = DurationText(clamping: seconds.rounded()).inSeconds
      return printable(
        "\(activity.step.id.subject): \(activity.step.title)  not finished after \(time)"
          + (activity.detail.isEmpty ? "" : ": \(activity.detail)"))
    }
    let rest = slow.count - lines.count
    return lines + (rest > 0 ? ["and \(counted(rest, "more step"))"] : [])
  }
}

// MARK: - The end of a run

extension RunText {
  /// Returns the step totals and the path of the run record; errors are printed separately afterwards.
  func summary(_ summary: RunSummary, record: String) -> String {
    var lines = summary.stepResults.filter { $0.outcome == .interrupted }.map {
      "interrupted \($0.step), which may be partially applied"
    }
    let skipped = summary.stepResults.compactMap { end -> String? in
      guard case .skipped = end.outcome, end.host != nil else { return nil }
      return end.step.address.scope.name
    }
    if !skipped.isEmpty {
      lines.append("Skipped because of a failure: \(stepCountsByHost(skipped)).")
    }
    let tally = [
      ("done", "done"), ("failed", "failed"), ("skipped", "skipped"),
      ("interrupted", "interrupted"), ("not-begun", "not started"),
    ].compactMap { key, word in summary.counts[key].map { "\($0) \(word)" } }
    lines.append(
      "Apply: \(counted(summary.stepResults.count, "step")), \(tally.joined(separator: ", "))"
        + " in \(DurationText(clamping: summary.seconds.rounded()).inSeconds). Record: \(record)")
    return lines.map { $0 + "\n" }.joined()
  }

  /// Describes the rollbacks, skipped hosts and deferred changes; returns nil if there are none.
  static func unappliedSummary(leftOut: [DeferredScope], rolledBackHosts: [HostName]) -> String? {
    let described = { (left: DeferredScope) in
      left.host + (left.reason.map { " (\(printable($0)))" } ?? "")
    }
    let scopes = ResourceAddress.providerNames.union([ResourceAddress.clusterPrefix])
    let names = leftOut.filter { !scopes.contains($0.host) }.map(described)
    let others = leftOut.filter { scopes.contains($0.host) }.map(described)
    let parts = [
      rolledBackHosts.isEmpty
        ? nil : "rolled back on \(rolledBackHosts.map(\.rawValue).joined(separator: ", "))",
      names.isEmpty
        ? nil : "\(counted(names.count, "host")) skipped: \(names.joined(separator: ", "))",
      others.isEmpty ? nil : "changes deferred in: \(others.joined(separator: ", "))",
    ].compactMap(\.self)
    return parts.isEmpty ? nil : parts.joined(separator: "; ")
  }

  /// Formats step counts by host: `12 steps on master-2, 11 on each of worker-1 … worker-4`.
  private func stepCountsByHost(_ names: [String]) -> String {
    let groups = names.groups { $0 }.groups { $0.elements.count }
    return groups.enumerated().map { index, group in
      let steps = index > 0 ? "\(group.key)" : counted(group.key, "step")
      return "\(steps) on \(group.elements.count > 1 ? "each of " : "")"
        + nameRanges(group.elements.map(\.key))
    }.joined(separator: ", ")
  }
}
