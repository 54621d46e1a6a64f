import Foundation
import HelixApp
import HelixModel
import HelixPlan
import HelixRun
import HelixSSH

/// Shows the progress of a run on stderr, as a live region on a terminal and as plain lines otherwise.
actor Progress: RunProgress {
  private let console: Console
  private var text: RunText
  private let isLive: Bool
  private var screen = RunScreen()
  private var drawnLineCount = 0
  private var lastDrawTime = -1.0
  /// The minimum seconds between redraws; a run on many hosts emits thousands of events per second.
  private static let minimumRedrawInterval = 0.1
  private var ticker: Task<Void, Never>?
  /// The lines buffered while a prompt is open; nil without a prompt.
  private var bufferedLines: [String]?
  private let start = ContinuousClock.now

  init(_ console: Console) {
    self.console = console
    text = RunText(style: console.errors)
    isLive = isatty(STDERR_FILENO) == 1 && ProcessInfo.processInfo.environment["TERM"] != "dumb"
  }

  /// Registers the steps of a run before it starts.
  func expect(_ graph: StepGraph) { screen.expect(graph) }

  func report(_ event: Event) {
    let line = text.line(event)
    if isLive { screen.take(event, now: now) }
    guard bufferedLines == nil else {
      if let line { bufferedLines?.append(line) }
      return
    }
    guard isLive else {
      if let line { console.note(line + "\n") }
      return
    }
    // The live region already shows successful steps, so only other lines are printed permanently.
    let isDone = if case .stepEnded(let end) = event { end.outcome == .done } else { false }
    let kept = isDone ? nil : line
    // The region appears and disappears without rate limiting, because other output may follow.
    guard
      kept != nil || screen.isEmpty || drawnLineCount == 0
        || now - lastDrawTime > Self.minimumRedrawInterval
    else { return }
    draw(keeping: kept)
    if ticker == nil { ticker = Task { await tick() } }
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

  /// Clears the live region; call it before writing other output.
  func finish() {
    ticker?.cancel()
    ticker = nil
    console.note("", after: eraseSequence)
    drawnLineCount = 0
  }

  private var now: Double {
    let elapsed = (ContinuousClock.now - start).components
    return Double(elapsed.seconds) + Double(elapsed.attoseconds) / 1e18
  }

  private func tick() async {
    while !Task.isCancelled {
      try? await Task.sleep(for: .seconds(0.5))
      if !Task.isCancelled, drawnLineCount > 0 { draw(keeping: nil) }
    }
  }

  private func draw(keeping line: String?) {
    let (width, height) = terminalSize()
    let lines = screen.lines(width: width, height: min(height - 1, 16), now: now)
    let text = ([line].compactMap { $0 } + lines).map { $0 + "\n" }.joined()
    console.note(text, after: eraseSequence)
    drawnLineCount = lines.count
    lastDrawTime = now
  }

  /// The escape sequence that erases the live region.
  private var eraseSequence: String {
    drawnLineCount > 0 ? "\u{1B}[\(drawnLineCount)A\u{1B}[J" : ""
  }

  private func terminalSize() -> (width: Int, height: Int) {
    var size = winsize()
    guard ioctl(STDERR_FILENO, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 0, size.ws_row > 2
    else { return (80, 24) }
    return (Int(size.ws_col), Int(size.ws_row))
  }
}

/// Prints every event as one line of JSON on stdout.
struct EventLines: EventSink {
  private let console: Console

  init(_ console: Console) { self.console = console }

  func report(_ event: Event) async {
    guard event.isRecorded else { return }
    guard let line = try? event.jsonLine() else { return }
    console.answer(line)
  }
}
