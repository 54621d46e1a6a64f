import HelixModel
import Testing

@testable import HelixPlan
@testable import HelixRun

@Suite("the command that a failed step advises")
struct FailureRemedyTests {
  /// Returns a plan that has restored the cluster once the step `after` starts.
  private func restorePlan(successor: FixCommand? = .apply) throws -> Plan {
    let steps = [step("reset"), step("after", after: ["reset"])]
    let change = Change(
      address: id("reset").address, action: .update, reason: "", steps: steps.map(\.id))
    var plan = Plan(changes: [change], graph: try StepGraph(steps))
    var goal = Goal(
      reached: "Restored.", incomplete: "Not restarted.",
      notStarted: Goal.NotStartedMessage("Not restored.") { $0.name == "after" })
    goal.successor = successor
    plan.notes.goals = [goal]
    return plan
  }

  /// Prints the user's command by name.
  private struct Renderer: CommandRenderer {
    func render(_ remedy: Remedy) -> Remedy { remedy.replacing(.resume, with: .shell("RESUME")) }
  }

  /// Returns the remedy of a step that fails with this output, which events and the summary must share.
  private func remedy(failing: String, errors: String = "no", in plan: Plan) async -> String? {
    let shell = ScriptedShell(
      "web-1",
      [
        ("do-\(failing);", respondInOrder([CommandOutput(status: 1, output: "", errors: errors)])),
        ("do-", respondInOrder([CommandOutput(status: 0, output: "", errors: "")])),
      ])
    let run = TestRun(shells: [shell])
    var context = run.context
    context.commands = Renderer()
    context.causes = [
      ReportedCause("setting") { words, host in "set \(words[0]) on \(host): \(.apply)" },
      ReportedCause("lost") { words, _ in "\(.apply(lost: words))" },
    ]
    let summary = await Executor(context: context, parallelism: 1, events: run.log).run(plan)
    let recorded = run.log.events.compactMap { (event) -> Diagnostic? in
      guard case .stepEnded(let end) = event, case .failed(let why) = end.outcome else {
        return nil
      }
      return why
    }
    #expect(recorded.map(Optional.some) == [failure(summary, failing)])
    #expect(recorded.first?.evidence?.lastLines == ["no"])
    return recorded.first?.remedy?.text
  }

  @Test(
    "advises the user's command, unless it has already restored the cluster",
    arguments: [
      (FixCommand.apply, "reset", "RESUME"), (.apply, "after", "helix-infra apply"),
      (nil, "after", "RESUME"),
    ] as [(FixCommand?, String, String)])
  func failedStep(successor: FixCommand?, failing: String, advised: String) async throws {
    let found = await remedy(failing: failing, in: try restorePlan(successor: successor))
    #expect(found == "fix the reported error, then run \(advised)")
  }

  @Test(
    "advice for a reported cause does not suggest apply before the cluster is restored",
    arguments: [
      (FixCommand.apply, "setting a", "set a on web-1: RESUME"),
      (nil, "setting a", "set a on web-1: helix-infra apply"),
      (.apply, "lost a", "helix-infra apply --lost a"),
      (nil, "of-a-later-version", "fix the reported error, then run RESUME"),
    ] as [(FixCommand?, String, String)])
  func reportedCause(successor: FixCommand?, cause: String, advised: String) async throws {
    let plan = try restorePlan(successor: successor)
    #expect(
      await remedy(failing: "reset", errors: "no\nhelix-cause: \(cause)", in: plan) == advised)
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
