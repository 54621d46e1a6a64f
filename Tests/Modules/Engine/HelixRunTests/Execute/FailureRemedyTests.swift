import HelixModel
import Testing

@testable import HelixPlan
@testable import HelixRun

@Suite("the command that a failed step advises")
struct FailureRemedyTests {
  /// Returns a plan that has restored the cluster once the step `after` starts.
  private func restorePlan() throws -> Plan {
    let steps = [step("reset"), step("after", after: ["reset"])]
    let change = Change(
      address: id("reset").address, action: .update, reason: "", steps: steps.map(\.id))
    var plan = Plan(changes: [change], graph: try StepGraph(steps))
    plan.notes.goals = [
      Goal(
        reached: "Restored.", incomplete: "Run apply.",
        notStarted: Goal.NotStartedMessage("Not restored.") { $0.name == "after" })
    ]
    return plan
  }

  @Test(
    "events and the summary advise the same command",
    arguments: [
      ("apply", "reset", "apply"), ("etcd restore", "reset", "the same command"),
      ("etcd restore", "after", "apply"), ("node rejoin", "after", "the same command"),
    ])
  func failedStep(command: String, failing: String, advised: String) async throws {
    let shell = ScriptedShell(
      "web-1",
      [
        ("do-\(failing);", respondInOrder([CommandOutput(status: 1, output: "", errors: "no")])),
        ("do-", respondInOrder([CommandOutput(status: 0, output: "", errors: "")])),
      ])
    let run = TestRun(shells: [shell], identity: .current(command))
    let executor = Executor(context: run.context, parallelism: 1, events: run.log)
    let summary = await executor.run(try restorePlan())
    let recorded = run.log.events.compactMap { (event) -> String? in
      guard case .stepEnded(let end) = event, case .failed(let why) = end.outcome else {
        return nil
      }
      return why.remedy
    }
    let expected = "fix the reported error, then run \(advised) again"
    #expect(recorded == [expected])
    #expect(failure(summary, failing)?.remedy == expected)
  }

  @Test("the error does not quote the arguments that k3s logs with debug")
  func launcherLog() async throws {
    let errors: String = """
      time="2026-01-01T00:00:00Z" level=debug msg="Asset dir /data/0a1b"
      time="2026-01-01T00:00:00Z" level=debug msg="Running /data/0a1b/bin/kubectl [kubectl get pod failed]"
      no
      """
    let output = CommandOutput(status: 1, output: "", errors: errors)
    let run = TestRun(
      shells: [ScriptedShell("web-1", [("do-", respondInOrder([output]))])],
      identity: .current("apply"))
    let executor = Executor(context: run.context, parallelism: 1, events: run.log)
    let summary = await executor.run(try restorePlan())
    #expect(failure(summary, "reset")?.evidence?.lastLines == ["no"])
  }

  @Test("a known k3s error does not advise apply before the cluster is restored")
  func knownError() throws {
    let outcome = RunOutcome(plan: try restorePlan(), summary: nil)
    func remedy(_ text: String, in command: String) -> String? {
      outcome.correctingRemedy(of: Diagnostic("failed", remedy: text), in: command).remedy
    }
    for text in ["then run: helix-infra apply", "then run helix-infra apply"] {
      #expect(remedy(text, in: "etcd restore") == "then run the same command again")
      #expect(remedy(text, in: "token rotate") == text)
      #expect(remedy("\(text) --lost a", in: "etcd restore") == "\(text) --lost a")
    }
  }

  @Test("advises only apply after the cluster is restored")
  func restored() throws {
    let result = RunSummary.StepResult(step: id("after"), title: "", host: nil, outcome: .done)
    let outcome = RunOutcome(
      plan: try restorePlan(), summary: RunSummary(stepResults: [result], seconds: 0))
    let error = Diagnostic("failed", remedy: "run the same command again")
    #expect(outcome.correctingRemedy(of: error, in: "etcd restore").remedy == "run apply again")
  }
}
