import HelixModel
import HelixPlan
import HelixRun

/// The state of a run for the live view, as a pure function of its plan and its events.
///
/// Times are seconds since an arbitrary origin.
struct RunState {
  /// A step that is running, or that waits for quorum.
  struct Activity {
    let step: Step
    /// The start time; nil while the step waits for quorum.
    var start: Double?
    var detail = ""
    /// The start time of the current timeout.
    ///
    /// The timeout applies to either the current instruction or the whole step.
    var timeoutStart: Double
    var timeoutSeconds: Int?
  }

  /// A host, the cluster or a provider.
  struct Node {
    let name: String
    let isHost: Bool
    var stepsLeft = 0
    var activities: [Activity] = []
    /// The total wall-clock time during which any of the node's steps was running.
    var seconds = 0.0
    /// The time at which `seconds` was last updated; nil while no step is running.
    var busySince: Double?
    /// The outcome of the node's first failed or interrupted step.
    var failure: StepOutcome?
    var hasSuccessfulSteps = false
    var hasSkippedSteps = false

    var isDone: Bool { stepsLeft == 0 && failure == nil && !hasSkippedSteps }
  }

  enum Phase { case planning, running, stopping, ended }

  private(set) var phase = Phase.planning
  private(set) var nodes: [Node] = []
  private(set) var voters: Event.Voters?
  let estimate: RunEstimate
  private var steps: [StepID: Step] = [:]
  private var nodeIndices: [String: Int] = [:]
  private var endedSteps: Set<StepID> = []
  /// The estimated duration in seconds of all steps (`total`) and of the finished steps (`ended`).
  private var estimatedWork = (total: 0.0, ended: 0.0)

  init(_ plan: Plan, estimate: RunEstimate) {
    self.estimate = estimate
    let working = plan.graph.steps.filter { $0.host != nil }
    let scopes = Set(working.map(\.id.address.scope))
    let ordered = plan.changesByScope.map(\.key) + working.map(\.id.address.scope)
    for scope in ordered.uniqued() where scopes.contains(scope) {
      nodeIndices[scope.name] = nodes.count
      let isHost = if case .host = scope { true } else { false }
      nodes.append(Node(name: scope.name, isHost: isHost))
    }
    for step in working {
      steps[step.id] = step
      estimatedWork.total += estimate.seconds(of: step.id)
      if let index = nodeIndices[step.id.subject] { nodes[index].stepsLeft += 1 }
    }
  }

  mutating func apply(_ event: Event, now: Double) {
    switch event {
    case .runStarted: phase = .running
    case .stepWaiting(let event):
      voters = event.voters ?? voters
      update(event.step, now) { $0.detail = "waiting: \(event.words)" }
    case .stepStarted(let event):
      voters = event.voters ?? voters
      update(event.step, now) {
        $0 = Activity(step: $0.step, start: now, timeoutStart: now, timeoutSeconds: $0.step.timeout)
      }
      if let index = nodeIndices[event.step.subject] { updateBusyTime(of: index, now) }
    case .instructionStarted(let event): update(event.step, now) { $0.begin(event.number, now) }
    case .uploading(let event):
      update(event.step, now) { $0.detail = "uploading \(event.file) \(event.percent) %" }
    case .note(let event): update(event.step, now) { $0.detail = event.text }
    case .stepEnded(let event): end(event, now)
    case .runStopping: phase = .stopping
    case .runEnded: phase = .ended
    case .factGatheringStarted, .factGatheringFinished, .factGatheringFailed: break
    }
  }

  private mutating func update(_ id: StepID, _ now: Double, _ change: (inout Activity) -> Void) {
    guard let step = steps[id], let node = nodeIndices[id.subject], !endedSteps.contains(id) else {
      return
    }
    let known = nodes[node].activities.firstIndex { $0.step.id == id }
    if known == nil { nodes[node].activities.append(Activity(step: step, timeoutStart: now)) }
    change(&nodes[node].activities[known ?? nodes[node].activities.count - 1])
  }

  private mutating func end(_ event: Event.StepEnded, _ now: Double) {
    voters = event.voters ?? voters
    endedSteps.insert(event.step)
    guard steps[event.step] != nil, let index = nodeIndices[event.step.subject] else { return }
    estimatedWork.ended += estimate.seconds(of: event.step)
    nodes[index].activities.removeAll { $0.step.id == event.step }
    nodes[index].stepsLeft -= 1
    updateBusyTime(of: index, now)
    switch event.outcome {
    case .done: nodes[index].hasSuccessfulSteps = true
    case .failed, .interrupted: nodes[index].failure = nodes[index].failure ?? event.outcome
    case .skipped, .notStarted: nodes[index].hasSkippedSteps = true
    }
  }

  private mutating func updateBusyTime(of index: Int, _ now: Double) {
    nodes[index].seconds += now - (nodes[index].busySince ?? now)
    nodes[index].busySince = nodes[index].activities.contains { $0.start != nil } ? now : nil
  }

  private func elapsed(now: Double) -> [StepID: Double] {
    nodes.flatMap(\.activities).reduce(into: [:]) { elapsed, activity in
      elapsed[activity.step.id] = activity.start.map { now - $0 }
    }
  }

  /// Returns the progress from 0 to 1, with each step weighted by its estimated duration.
  func fraction(now: Double) -> Double {
    let running = elapsed(now: now).map { min($0.value, estimate.seconds(of: $0.key)) }
    return estimatedWork.total > 0
      ? min(1, running.reduce(estimatedWork.ended, +) / estimatedWork.total) : 0
  }

  func secondsLeft(now: Double) -> Double {
    estimate.remainingSeconds(ended: endedSteps, running: elapsed(now: now))
  }
}

extension RunState.Activity {
  /// Records the start of an instruction; `number` is 1-based.
  fileprivate mutating func begin(_ number: Int, _ now: Double) {
    (detail, timeoutStart, timeoutSeconds) = ("", start ?? now, step.timeout)
    switch step.instructions.dropFirst(max(0, number - 1)).first {
    case .wait(let wait):
      (detail, timeoutStart, timeoutSeconds) = (
        "waiting until \(wait.condition)", now, wait.timeout
      )
    case .launch(let launch): (timeoutStart, timeoutSeconds) = (now, launch.timeout)
    case .reboot(let reboot): (timeoutStart, timeoutSeconds) = (now, reboot.timeout)
    default: break
    }
  }
}
