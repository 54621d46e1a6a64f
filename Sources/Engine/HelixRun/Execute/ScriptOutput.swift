import HelixModel
import HelixPlan

/// Tracks the reported output of a background script, because successive polls return overlapping lines.
struct ReportedOutput {
  private var lines: [String] = []

  /// Returns the lines that are new since the previous poll.
  mutating func newLines(in polled: [String]) -> [String] {
    defer { lines = polled }
    let overlap = (0...min(lines.count, polled.count)).last {
      lines.suffix($0).elementsEqual(polled.prefix($0))
    }
    return Array(polled.dropFirst(overlap ?? 0))
  }
}

extension InstructionRunner {
  /// Reports the last lines that a hook printed; the output of other scripts is not shown.
  func reportHookOutput(_ output: CommandOutput) async {
    guard let hook = HookStep(step.id) else { return }
    let lines = [output.output, output.errors].flatMap { plainLines($0) }.filter { !$0.isNote }
    guard !lines.isEmpty else { return }
    await report(await redactor().redacted(lines: lines).lastLines, of: hook)
  }

  /// Reports what a background script has printed since the last poll.
  ///
  /// For a hook, every line is reported. For other scripts, only progress notes are reported, plus the latest line
  /// while the script is running.
  func reportOutput(
    of state: LaunchState, _ launch: BackgroundScript, after reported: inout ReportedOutput
  ) async {
    let count = reported.newLines(in: state.lines).count
    guard count > 0 else { return }
    let lines = Array(await redactor().redacted(lines: state.lines).lastLines.suffix(count))
    if let hook = HookStep(step.id) {
      // Skip the output of a failed hook, because the error message already quotes it.
      if state.status ?? 0 == 0 { await report(lines, of: hook) }
      return
    }
    for line in lines where line.isNote {
      await note(String(line.dropFirst(Command.notePrefix.count)))
      if let error = knownError(in: [line], of: launch) { await reportPossibleCause(error) }
    }
    if state.phase == .running, let last = lines.last, !last.isNote, !last.isReportedCause {
      await report(status: last)
    }
  }

  private func report(_ lines: [String], of hook: HookStep) async {
    for line in lines where !line.isEmpty { await note("\(hook.phase.rawValue) hook: \(line)") }
  }
}

extension String {
  /// Whether this output line is a progress note, which is shown to the user immediately.
  var isNote: Bool { hasPrefix(Command.notePrefix) }

  /// Whether k3s logged this line only because of `debug`, before it ran a subcommand (k3s cmd/k3s/main.go).
  var isLauncherLog: Bool {
    contains(#" level=debug msg="Asset dir /"#) || contains(#" level=debug msg="Running /"#)
  }
}
