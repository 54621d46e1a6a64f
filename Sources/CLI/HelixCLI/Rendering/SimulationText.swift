import HelixModel
import HelixApp

/// Renders the summary of a simulation, and optionally the timeline of its worst run.
struct SimulationText {
  let style: Style
  var showsWorstRun = false

  func render(_ report: SimulationReport) -> String {
    var lines = showsWorstRun ? worstRunTimeline(report) : []
    lines += report.violations.prefix(10).map {
      style.paint("violation, seed \($0.seed): \(printable($0.text))", .red)
    }
    lines += [outcomesText(report), votingMembersText(report), verdictText(report)]
    return lines.map { $0 + "\n" }.joined()
  }

  private func worstRunTimeline(_ report: SimulationReport) -> [String] {
    let story = report.story
    var lines = report.runs > 1 ? [style.paint("run with seed \(story.seed)", .bold)] : []
    lines += story.moments.map {
      "  \(DurationText(clamping: $0.seconds).stopwatch)  \(printable($0.text))"
    }
    let incomplete = story.ends.filter { $0.outcome != "done" }
    if !incomplete.isEmpty {
      lines += ["", style.paint("steps not completed", .bold)]
      lines += incomplete.map(line)
    }
    return lines + [""]
  }

  private func line(_ end: SimulationReport.StepResult) -> String {
    let word = end.outcome == "not-begun" ? "not started" : end.outcome
    return "  \(end.step)  \(word)" + (end.reason.map { ": \(printable($0))" } ?? "")
  }

  private func outcomesText(_ report: SimulationReport) -> String {
    let words = [
      ("done", "done"), ("partly-done", "partly done"), ("failed", "failed"),
      ("interrupted", "interrupted"),
    ].compactMap { word, text in report.outcomes[word].map { "\($0) \(text)" } }
    let runs = counted(report.runs, "run")
    return
      "Simulated \(runs) of \(counted(report.steps, "step")) with faults: \(words.joined(separator: ", "))."
  }

  private func votingMembersText(_ report: SimulationReport) -> String {
    guard let fewest = report.fewestVoters else { return "No step affects an etcd member." }
    let hasQuorum = fewest.up > fewest.of / 2
    return "In the worst case, \(fewest.up) of \(fewest.of) etcd members were up, so "
      + (hasQuorum
        ? "etcd kept quorum."
        : "etcd temporarily lost quorum. The injected faults caused this, not the plan.")
  }

  private func verdictText(_ report: SimulationReport) -> String {
    let worst = showsWorstRun ? "" : " Use -v to show the worst run."
    return report.violations.isEmpty
      ? "No safety rule was violated: in every case, running apply again resumes the work.\(worst)"
      : "\(counted(report.violations.count, "run")) violated a safety rule: do not apply this plan,"
        + " and report a bug.\(worst)"
  }
}
