package import HelixModel
package import HelixPlan

/// The steps of a run record on one time axis, in seconds since its first event.
///
/// A multi-phase command, such as a failover, records one run per phase. The timeline shows those runs in sequence.
package struct RunTimeline: Sendable {
  /// One execution of a step.
  package struct Span: Sendable {
    package let step: StepID
    package let title: String
    /// The step's host; nil for a barrier step, which only orders other steps.
    package let host: HostName?
    package let start: Double
    package fileprivate(set) var end: Double
    /// The step's outcome; nil if the run record ends while the step is running.
    package fileprivate(set) var outcome: StepOutcome?
    package fileprivate(set) var notes: [(time: Double, text: String)] = []
    package fileprivate(set) var isCritical = false
    /// The index of the dependency that ended last.
    fileprivate var predecessor: Int?

    /// The time at which the rollback began.
    ///
    /// There is no rollback event, so the time comes from a note written by restart-k3s.sh or `StepRunner`.
    package var rollbackStart: Double? {
      notes.first {
        $0.text.hasPrefix("health check failed: rolling back")
          || $0.text.hasPrefix(RunTimeline.undoPrefix)
      }?.time
    }
  }

  /// The prefix of the note reported for each undo instruction.
  ///
  /// Do not change it: stored records are searched for this text.
  static let undoPrefix: String = "rolling back: "

  package private(set) var spans: [Span] = []
  /// Every change in the number of voting members; empty for older records and runs without a quorum check.
  package private(set) var voters: [(time: Double, voters: Event.Voters)] = []
  /// The steps skipped because a dependency failed.
  package private(set) var skippedSteps: [StepID] = []
  package private(set) var start: Event.RunStarted?
  /// The run's final event; nil if the run was killed or is still running.
  package private(set) var end: Event.RunEnded?
  package private(set) var seconds = 0.0
  /// The UTC time of the first event.
  package let startTime: String?

  /// The index in `spans` of each step's latest execution in the current run.
  private var spanIndices: [StepID: Int] = [:]
  /// The time at which each step began waiting for quorum.
  ///
  /// It is used as the start time if the step fails before starting.
  private var quorumWaits: [StepID: (since: Double, event: Event.StepWaiting)] = [:]
  private var hasDependencies = false

  package init(_ lines: [RunRecord.Line]) {
    startTime = lines.first?.time
    var previous: Int?
    for line in lines {
      if let time = UTCTimestamp.milliseconds(line.time) {
        // Ignore negative intervals, because the wall clock may have been set back during the run.
        seconds += Double(max(0, time - (previous ?? time))) / 1000
        previous = time
      }
      apply(line.event)
    }
    finishRun()
  }

  /// The hosts with planned changes on which no step has started.
  package var untouchedHosts: [String] {
    let touched = Set(spans.filter { $0.host != nil }.map(\.step.address.scope.name))
    return (start?.hosts ?? []).filter { !touched.contains($0) }
  }

  private mutating func apply(_ event: Event) {
    switch event {
    case .runStarted(let run):
      finishRun()
      if let overview = run.overview { start?.overview?.append(overview) }
      (start, end) = (start ?? run, nil)
    case .stepWaiting(let step):
      quorumWaits[step.step] = quorumWaits[step.step] ?? (seconds, step)
      recordVoters(step.voters)
    case .stepStarted(let step):
      addSpan(step.step, step.title, step.host, start: seconds, after: step.after)
      recordVoters(step.voters)
    case .note(let note):
      if let index = spanIndices[note.step] { spans[index].notes.append((seconds, note.text)) }
    case .stepEnded(let step):
      finishSpan(step)
      recordVoters(step.voters)
    case .runEnded(let run): if run.isPhase != true { end = run }
    case .factGatheringStarted, .factGatheringFinished, .factGatheringFailed, .instructionStarted,
      .uploading, .runStopping:
      break
    }
  }

  private mutating func addSpan(
    _ step: StepID, _ title: String, _ host: HostName?, start: Double, after: [StepID]?
  ) {
    hasDependencies = hasDependencies || after != nil
    let last = indexOfLastEndingSpan((after ?? []).compactMap { spanIndices[$0] })
    spanIndices[step] = spans.count
    spans.append(
      Span(step: step, title: title, host: host, start: start, end: seconds, predecessor: last))
  }

  private mutating func finishSpan(_ step: Event.StepEnded) {
    if case .skipped = step.outcome { return skippedSteps.append(step.step) }
    if spanIndices[step.step] == nil {
      let known = quorumWaits[step.step]
      addSpan(
        step.step, known?.event.title ?? step.step.description,
        known?.event.host ?? step.step.address.host ?? .controller,
        start: known?.since ?? seconds, after: known?.event.after)
    }
    guard let index = spanIndices[step.step] else { return }
    spans[index].end = seconds
    spans[index].outcome = step.outcome
  }

  private mutating func recordVoters(_ new: Event.Voters?) {
    if let new, new != voters.last?.voters { voters.append((seconds, new)) }
  }

  /// Marks the critical path, working backwards from the last step through each step's last-finishing dependency.
  private mutating func finishRun() {
    for index in spanIndices.values where spans[index].outcome == nil { spans[index].end = seconds }
    var next = hasDependencies ? indexOfLastEndingSpan(spanIndices.values) : nil
    while let index = next {
      spans[index].isCritical = true
      next = spans[index].predecessor
    }
    (spanIndices, quorumWaits) = ([:], [:])
  }

  private func indexOfLastEndingSpan(_ candidates: some Sequence<Int>) -> Int? {
    candidates.max { (spans[$0].end, $0) < (spans[$1].end, $1) }
  }
}
