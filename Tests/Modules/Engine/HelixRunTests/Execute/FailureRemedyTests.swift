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
    arguments: [("reset", "Not restored."), ("after", "Run apply.")])
  func failedStep(failing: String, progress: String) async throws {
    let shell = ScriptedShell(
      "web-1",
      [
        ("do-\(failing);", respondInOrder([CommandOutput(status: 1, output: "", errors: "no")])),
        ("do-", respondInOrder([CommandOutput(status: 0, output: "", errors: "")])),
      ])
    let run = TestRun(shells: [shell])
    var context = run.context
    context.correctRemedy = { failure, outcome in
      let messages = outcome.plan.notes.goals.compactMap { outcome.resultMessage(for: $0) }
      return Diagnostic(failure.summary, remedy: "\(failure.remedy ?? ""): \(messages.joined())")
    }
    let executor = Executor(context: context, parallelism: 1, events: run.log)
    let summary = await executor.run(try restorePlan())
    let recorded = run.log.events.compactMap { (event) -> String? in
      guard case .stepEnded(let end) = event, case .failed(let why) = end.outcome else {
        return nil
      }
      return why.remedy
    }
    let expected = "fix the reported error, then run apply again: \(progress)"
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
}
