import FoundationEssentials
import HelixApp
import HelixFailover
import HelixModel
import HelixPlan
import HelixRun

/// Renders a run on the console according to the command's options.
struct TerminalInterface: ApplyInterface {
  let console: Console
  let options: ApplyOptions

  var eventStream: (any EventSink)? { options.cluster.json ? JSONLinesEventSink(console) : nil }

  var commands: any CommandRenderer { console.commands }

  func makeProgress() -> any RunProgress {
    Progress(console, isVerbose: options.run.detail.verbose)
  }

  func show(_ plan: Plan, hostCount: Int) {
    let text = options.run.detail.text(
      of: plan, hostCount: hostCount, style: options.cluster.json ? console.errors : console.output,
      parallelism: options.run.parallelism.parallelism, errors: plan.refusals)
    // With --json, stdout is reserved for events.
    if options.cluster.json { console.note(text) } else { console.writeOutput(text) }
  }

  func show(_ summary: RunSummary, recordPath: String) {
    console.note(RunText(style: console.errors).summary(summary, record: recordPath))
  }

  func show(_ outcome: RunOutcome) {
    console.note(OutcomeText(outcome: outcome, style: console.errors).text)
  }

  func note(_ text: String) { console.note(text) }

  func report(_ diagnostics: [Diagnostic]) { console.report(diagnostics) }

  func awaitApproval(of question: String, typing word: String) async throws {
    try await console.awaitApproval(of: question, typing: word, otherwise: "use --auto-approve")
  }
}

extension TerminalInterface: FailoverInterface {
  var canAsk: Bool { console.canAsk }

  func show(_ notice: FailoverNotice) {
    if options.cluster.json, case .targetStatus(let status, let volumes, _) = notice,
      let line = try? FailoverStatusDocument(status, volumes: volumes).jsonLine(console.commands)
    {
      console.writeOutput(line)
    }
    let style = options.cluster.json ? console.errors : console.output
    let text = FailoverText(style: style, now: Int(Date().timeIntervalSince1970)).render(notice)
    if options.cluster.json { console.note(text) } else { console.writeOutput(text) }
  }
}
