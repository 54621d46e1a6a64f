import FoundationEssentials
import Glibc
import HelixApp
import HelixModel
import HelixPlan
import HelixRun
import HelixSSH

/// Shows the progress of a run on stderr, as a live view on a terminal and as plain lines otherwise.
actor Progress: RunProgress {
  private let console: Console
  /// Whether to print a line for every step.
  private let isVerbose: Bool
  private let isLive: Bool
  private var text: RunText
  /// The hosts whose facts are being read.
  private var hostsBeingQueried: [HostName] = []
  private var state: RunState?
  private var isDrawn = false
  private var lastDrawTime = -1.0
  /// The minimum time between redraws, in seconds.
  ///
  /// A run on many hosts emits thousands of events per second.
  private static let minimumRedrawInterval = 0.1
  /// The latest estimate of the remaining time.
  ///
  /// The estimate is cached for one second because computing it traverses the whole graph.
  private var timeLeft = (seconds: 0.0, computedAt: -1.0)
  private var ticker: Task<Void, Never>?
  /// The output lines buffered during a prompt, or nil if no prompt is open.
  private var bufferedLines: [String]?
  private let start = ContinuousClock.now

  init(_ console: Console, isVerbose: Bool = false) {
    self.console = console
    self.isVerbose = isVerbose
    text = RunText(style: console.errors)
    isLive = isatty(STDERR_FILENO) == 1 && ProcessInfo.processInfo.environment["TERM"] != "dumb"
  }

  func expect(_ plan: Plan, parallelism: Int) {
    if !isVerbose { text.enableCondensedOutput(plan) }
    state = RunState(plan, estimate: RunEstimate(plan, parallelism: parallelism))
  }

  func report(_ event: Event) {
    switch event {
    case .factGatheringStarted(let event): hostsBeingQueried.append(event.host)
    case .factGatheringFinished(let event): hostsBeingQueried.removeAll { $0 == event.host }
    case .factGatheringFailed(let event):
      hostsBeingQueried.removeAll { $0 == event.host }
      console.report([event.diagnostic])
    default: state?.apply(event, now: now)
    }
    let lines = permanentLines(for: event)
    guard bufferedLines == nil else { return bufferedLines?.append(contentsOf: lines) ?? () }
    if !lines.isEmpty { console.note(lines.map { $0 + "\n" }.joined()) }
    if ticker == nil { ticker = Task(executorPreference: WorkThreads.shared) { await self.tick() } }
    guard isLive else { return }
    // Bypass the rate limit when the view appears or disappears, because other output may follow.
    let isDue = now - lastDrawTime > Self.minimumRedrawInterval
    if isDue || !lines.isEmpty || isDrawn != isActive { draw() }
  }

  /// Prompts below the existing output, and buffers further output until the user answers.
  func ask(_ question: Question) async -> SecretValue? {
    finish()
    bufferedLines = []
    let answer = try? await TerminalPrompter().ask(
      "\(printable(question.message)): ", isHidden: question.isHidden)
    for line in bufferedLines ?? [] { console.note(line + "\n") }
    bufferedLines = nil
    return answer
  }

  /// Clears the live view.
  func finish() {
    ticker?.cancel()
    ticker = nil
    console.draw([])
    isDrawn = false
  }

  /// Returns the lines to print permanently for an event, outside the live view.
  private func permanentLines(for event: Event) -> [String] {
    if case .factGatheringFailed = event { return [] }
    let lines = text.lines(event)
    guard isLive, !isVerbose else { return lines }
    // Skip successful steps, which the live view already shows.
    switch event {
    case .stepEnded(let end): return end.outcome == .done ? [] : lines
    case .runEnded: return screen?.nodeLines(now: now, limit: .max) ?? []
    default: return lines
    }
  }

  private var isRunning: Bool { state.map { [.running, .stopping].contains($0.phase) } ?? false }
  private var isActive: Bool { isRunning || !hostsBeingQueried.isEmpty }

  private var terminalSize: TerminalSize { TerminalSize(of: STDERR_FILENO) ?? .standard }

  private var screen: RunScreen? {
    state.map {
      RunScreen(
        state: $0, style: console.errors, width: terminalSize.width, height: terminalSize.height)
    }
  }

  private var now: Double {
    let elapsed = (ContinuousClock.now - start).components
    return Double(elapsed.seconds) + Double(elapsed.attoseconds) / 1e18
  }

  private func tick() async {
    while !Task.isCancelled {
      try? await Task.sleep(for: .seconds(isLive ? 0.5 : RunText.heartbeatInterval))
      guard !Task.isCancelled else { return }
      if isDrawn { draw() }
      if !isLive, isRunning, let state {
        console.note(RunText.heartbeatLines(state, now: now).map { $0 + "\n" }.joined())
      }
    }
  }

  private func draw() {
    var lines: [String] = []
    if isRunning, let screen {
      if now - timeLeft.computedAt >= 1 { timeLeft = (screen.state.secondsLeft(now: now), now) }
      lines = screen.lines(now: now, secondsLeft: timeLeft.seconds)
    } else if !hostsBeingQueried.isEmpty {
      let names = printable(nameRanges(hostsBeingQueried.map(\.rawValue), limit: 4))
      let line = "querying \(counted(hostsBeingQueried.count, "host")): \(names)"
      lines = [line.columns < terminalSize.width ? line : line.fitted(to: terminalSize.width - 1)]
    }
    if StopSignals.areHandlersInstalled {
      console.drawBelowCursor(lines)
    } else {
      console.draw(lines)
    }
    isDrawn = !lines.isEmpty
    lastDrawTime = now
  }
}

/// Prints every event as one line of JSON on stdout.
struct JSONLinesEventSink: EventSink {
  private let console: Console

  init(_ console: Console) { self.console = console }

  func report(_ event: Event) async {
    guard event.isRecorded else { return }
    guard let line = try? event.jsonLine(console.commands) else { return }
    console.writeOutput(line)
  }
}
