import Foundation
import HelixApp
import HelixModel
import HelixPlan
import HelixRun
import HelixSSH

/// Shows the progress of a run on stderr: a live region on a terminal, else plain lines.
actor Progress: RunProgress {
  private let console: Console
  private var text: RunText
  private let isLive: Bool
  private var screen = RunScreen()
  private var drawn = 0
  private var lastDrawn = -1.0
  /// Seconds between two pictures; a run of many hosts has thousands of events in one.
  private static let shortestPause = 0.1
  private var ticker: Task<Void, Never>?
  /// Lines that wait until a question is answered; nil while there is none.
  private var held: [String]?
  private let start = ContinuousClock.now

  init(_ console: Console) {
    self.console = console
    text = RunText(style: console.errors)
    isLive = isatty(STDERR_FILENO) == 1 && ProcessInfo.processInfo.environment["TERM"] != "dumb"
  }

  /// Takes the steps of a run before it begins.
  func expect(_ graph: StepGraph) { screen.expect(graph) }

  func report(_ event: Event) {
    let line = text.line(event)
    if isLive { screen.take(event, now: now) }
    guard held == nil else {
      if let line { held?.append(line) }
      return
    }
    guard isLive else {
      if let line { console.note(line + "\n") }
      return
    }
    // The live region shows what is done; only what went wrong stays on the screen.
    let isDone = if case .stepEnded(let end) = event { end.outcome == .done } else { false }
    let kept = isDone ? nil : line
    // What comes or goes as a whole is drawn at once: other text may follow.
    guard kept != nil || screen.isEmpty || drawn == 0 || now - lastDrawn > Self.shortestPause
    else { return }
    draw(keeping: kept)
    if ticker == nil { ticker = Task { await tick() } }
  }

  /// Asks a question below all that was told; nothing else is written before it is answered.
  func ask(_ question: Question) async -> SecretValue? {
    finish()
    held = []
    let answer = try? await TerminalPrompter().ask(
      "\(printable(question.message)): ", isHidden: question.isHidden)
    for line in held ?? [] { console.note(line + "\n") }
    held = nil
    return answer
  }

  /// Clears the live region; to be called before other words are written.
  func finish() {
    ticker?.cancel()
    ticker = nil
    console.note("", after: erasing)
    drawn = 0
  }

  private var now: Double {
    let elapsed = (ContinuousClock.now - start).components
    return Double(elapsed.seconds) + Double(elapsed.attoseconds) / 1e18
  }

  private func tick() async {
    while !Task.isCancelled {
      try? await Task.sleep(for: .seconds(0.5))
      if !Task.isCancelled, drawn > 0 { draw(keeping: nil) }
    }
  }

  private func draw(keeping line: String?) {
    let (width, height) = terminalSize()
    let lines = screen.lines(width: width, height: min(height - 1, 16), now: now)
    let text = ([line].compactMap { $0 } + lines).map { $0 + "\n" }.joined()
    console.note(text, after: erasing)
    drawn = lines.count
    lastDrawn = now
  }

  /// What takes the live region off the screen.
  private var erasing: String { drawn > 0 ? "\u{1B}[\(drawn)A\u{1B}[J" : "" }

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
