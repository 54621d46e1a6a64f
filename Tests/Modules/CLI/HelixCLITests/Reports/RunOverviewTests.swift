import Foundation
@testable import HelixApp
@testable import HelixCLI
import HelixModel
import HelixPlan
@testable import HelixRun
import ResourceTestSupport
import TestSupport
import Testing

@Suite("the summary of a run")
struct RunOverviewTests {
  /// Returns the events of a run that rolls back the first of three servers and never reaches the other two.
  private func rollbackEvents(arguments: [String] = ["site.yaml"], remedy: Remedy = "correct it")
    throws -> [(time: Double, event: Event)]
  {
    let plan = try ExampleRollout(nodes: 3).plan
    let overview = RunOverview(
      plan, arguments: arguments, git: .init(commit: "0123456789abcdef", isDirty: true))
    let start = Event.RunStarted(
      changes: [:], steps: 2, parallelism: 1, command: "apply", user: "alice",
      hosts: plan.changedScopes, overview: overview)
    let step = StepID(ResourceAddress(host: "master-1", kind: "k3s-service"), "restart")
    let marker = StepID(ResourceAddress(.cluster, kind: "play"), "start")
    let why = Diagnostic(
      "unhealthy", reason: "bad flag", remedy: remedy,
      evidence: .init(command: "restart", status: 81, lastLines: ["level=fatal no", "exited"]))
    return [
      (0, .runStarted(start)), (0, .stepStarted(.init(step: marker, title: ""))),
      (0, .stepEnded(.init(step: marker, outcome: .done, seconds: 0))),
      (0, .stepStarted(.init(step: step, title: "restart", host: "master-1"))),
      (30, .note(.init(step: step, text: try rollbackNote()))),
      (40, .stepEnded(.init(step: step, outcome: .failed(why), seconds: 40))),
      (40, .runEnded(.init(verdict: .partlyDone, steps: [:], seconds: 40))),
    ]
  }

  private func rollbackNote() throws -> String {
    let path = repository.appending(path: "Sources/Features/HelixK3s/Scripts/restart-k3s.sh")
    let script = try String(contentsOf: path, encoding: .utf8)
    return String(try #require(script.firstMatch(of: /echo '(.*rolling back.*)'/)).1)
  }

  @Test("lists a run on one row, and its commit, changes and errors as its details")
  func list() throws {
    let run = HistoryText(run: RunExcerpt(started: "T", events: try rollbackEvents().map(\.event)))
    #expect(
      HistoryText.list([run], width: 120)
        == "T  partly-done  40 s  apply site.yaml: unhealthy  alice\n")
    #expect(
      run.details == """
        T  partly-done  40 s  apply  alice  master-1 … master-3
            from: commit 0123456789 with uncommitted changes, site.yaml
            planned: update k3s-config (added max-pods=200, removed max-pods=110) on master-1 … master-3
            planned: update k3s-service on master-1 … master-3
            error on master-1: unhealthy
            output: level=fatal no
            why: bad flag

        """)
  }

  @Test("history shows the full error details for a single run")
  func oneRun() throws {
    let folder = try ScratchFolder()
    try folder.write(ExampleRollout.record(rollbackEvents()), to: "run.jsonl")
    let ran = try run(helixInfra, ["history", folder.file("run.jsonl")])
    #expect(ran.output.contains("commit 0123456789"), "\(ran.all)")
    #expect(ran.output.hasSuffix(" exited\nwhy: bad flag\nfix: correct it\n"), "\(ran.all)")
  }

  @Test("the HTML report shows the result first, followed by the cause and the rollback")
  func report() throws {
    let lines = try rollbackEvents().map { time, event in
      RunRecord.Line(
        version: 1, time: UTCTimestamp.text(milliseconds: Int64(time * 1000)), event: event)
    }
    var rest = RunReport(timeline: RunTimeline(lines), isRunning: false).page.html[...]
    for part in [
      #"class="rolled-back"><strong>The change failed on master-1 and was rolled back."#,
      "added max-pods=200", "No step ran on master-2, master-3.", "1 done, 1 rolled back",
      "bad flag", #"class="cause">level=fatal no"#,
      #"left:75.0%;width:25.0%;--row:0" title="rollback"#,
      #"title="master-3""#,
    ] {
      rest = rest[try #require(rest.firstRange(of: part), "\(part)").upperBound...]
    }
  }

  @Test("lists deletions and version changes first, and omits file and object contents")
  func changes() throws {
    func change(_ kind: String, _ action: Action, _ fields: FieldChange...) -> Change {
      Change(
        address: ResourceAddress(.cluster, kind: kind), action: action, fields: fields, reason: "")
    }
    let changes = [
      change("a", .update, .init("content", diff: "+hunter2"), .init("env", after: "hunter2")),
      change("b", .update, .init("node", before: "v1.29.4+k3s1", after: "v1.30.3+k3s1")),
      change("c", .delete), change("d", .none), change("e", .create),
    ]
    let plan = Plan(changes: changes, graph: try StepGraph([]))
    #expect(
      RunOverview(plan, arguments: [], git: nil).changeLines == [
        "delete c", "update b (v1.29.4+k3s1 -> v1.30.3+k3s1)", "update a (content, env)",
        "create e",
      ])
  }

  @Test("history safely prints a run summary with control characters and extreme numbers")
  func untrustedSummary() {
    let text = "\u{1B}[31m\r\n\u{202E}"
    var overview = RunOverview(
      arguments: text, git: .init(commit: text, isDirty: false),
      changes: [.init(.update, text, detail: text, hosts: [text])])
    overview.changeCount = .min
    let start = Event.RunStarted(
      changes: [:], steps: 0, parallelism: 0, command: text, user: text,
      hosts: ["a\(Int.max)", "a1"], overview: overview)
    let run = HistoryText(run: RunExcerpt(started: text, events: [.runStarted(start)]))
    for (shown, controls) in [(run.details, "\n\n\n"), (HistoryText.list([run], width: 999), "\n")]
    {
      #expect(String(shown.unicodeScalars.filter { $0 < " " || $0 == "\u{202E}" }) == controls)
    }
  }

  @Test("JSON, HTML and history add the recorded inventory to suggested commands")
  func recordedInventory() throws {
    let folder = try ScratchFolder()
    let remedy: Remedy = "run: \(.apply)"
    let events = try rollbackEvents(arguments: ["--inventory", "staging"], remedy: remedy)
    try folder.write(ExampleRollout.record(events), to: "run.jsonl")
    try folder.write(ExampleRollout(nodes: 3).savedPlanText(), to: "next.plan")
    var saved = try SavedPlan.read(path: folder.file("next.plan"), catalogue: .all)
    saved.request.inventory = "staging"
    saved.plan.warnings = [Diagnostic("warning", remedy: remedy, severity: .warning)]
    try folder.write(String(decoding: saved.jsonDocument(), as: UTF8.self), to: "next.plan")
    for command in [
      "history run.jsonl", "show next.plan --json", "report run.jsonl && cat report.html",
      "report next.plan && cat report.html",
    ] {
      let ran = try run(
        "sh", ["-c", "\"$0\" \(command)", helixInfra], in: URL(filePath: folder.path))
      #expect(
        ran.output.contains("\(remedy.text) --inventory staging"), "\(command): \(ran.errors)")
    }
  }

  @Test("JSON has the commands of the run, except in the steps, which a later run applies")
  func stepsKeepRemedies() throws {
    let problem = Diagnostic("problem", remedy: "\(.resume)")
    let json = try ["graph": problem, "warnings": problem].jsonLine(
      RunCommands(["plan", "-i", "b"]))
    let decoded = try JSONDecoder().decode([String: Diagnostic].self, from: json)
    #expect(decoded["graph"]?.remedy == "the same command again")
    #expect(decoded["warnings"]?.remedy == "helix-infra plan --inventory b")
  }
}
