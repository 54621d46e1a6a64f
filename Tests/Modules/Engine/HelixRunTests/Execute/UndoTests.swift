import HelixModel
import HelixPlan
import Testing

@testable import HelixRun

private let succeeds: ScriptedShell.Answer = { _ in CommandOutput(status: 0) }
private let fails: ScriptedShell.Answer = { _ in CommandOutput(status: 7, errors: "no\n") }

@Suite("rollback of failed steps")
struct UndoTests {
  private func stepWithUndo(_ scripts: String...) -> Step {
    var step = step("a")
    step.undo = scripts.map { .run(script: $0) }
    return step
  }

  @Test("runs the undo instructions in order and still reports the step as failed")
  func successfulRollback() async throws {
    let shell = ScriptedShell("web-1", [("do-a;", fails), ("undo-", succeeds)])
    let run = TestRun(shells: [shell])
    let summary = try await run.apply([stepWithUndo("undo-1;", "undo-2;")])
    #expect(summary.stepResults.map(\.outcome.name) == ["failed"])
    #expect(failure(summary, "a")?.reason == "the step was rolled back")
    #expect(failure(summary, "a")?.evidence?.status == 7)
    #expect(run.log.notes == ["rolling back: run undo-1;", "rolling back: run undo-2;"])
    #expect(shell.commands.count == 3)
  }

  @Test("skips the rollback if the step's wait condition is met just after the timeout")
  func conditionMetLate() async throws {
    let shell = ScriptedShell(
      "web-1",
      [
        ("do-a;", succeeds), ("undo-1;", succeeds),
        (
          "is-ready;",
          respondInOrder(
            [CommandOutput](repeating: CommandOutput(status: 1), count: 4) + [
              CommandOutput(status: 0)
            ])
        ),
      ])
    let run = TestRun(shells: [shell], clock: NoTimeoutClock())
    var step = stepWithUndo("undo-1;")
    step.instructions.append(.wait(Wait("ready", script: "is-ready;", timeout: 3)))
    #expect(try await run.apply([step]).verdict == .done)
    #expect(run.log.notes == ["the condition is now met; no rollback is needed"])
  }

  @Test("a failed rollback lists the remaining manual steps")
  func failedRollback() async throws {
    let shell = ScriptedShell(
      "web-1", [("do-a;", fails), ("undo-2;", fails), ("undo-", succeeds)])
    let run = TestRun(shells: [shell])
    let diagnostic = failure(
      try await run.apply([stepWithUndo("undo-1;", "undo-2;", "undo-3;")]), "a")
    #expect(
      diagnostic?.reason
        == "the rollback also failed: step \"do a\" failed with exit status 7")
    #expect(
      diagnostic?.remedy
        == "roll back manually on web-1: run undo-2;, run undo-3;; then fix the reported error, then run the same command again"
    )
  }

  @Test("a failed rollback is reported with its cause")
  func rollbackFailureCause() async throws {
    let disconnects: ScriptedShell.Answer = { _ in
      throw Diagnostic("line cut", reason: "broken pipe")
    }
    let shell = ScriptedShell("web-1", [("do-a;", fails), ("undo-1;", disconnects)])
    let diagnostic = failure(
      try await TestRun(shells: [shell]).apply([stepWithUndo("undo-1;")]), "a")
    #expect(
      diagnostic?.reason?.hasSuffix("also failed: line cut: broken pipe") == true,
      "\(diagnostic as Any)")
  }

  @Test("suggests no manual steps if only the rollback's health check fails")
  func unhealthyAfterRollback() {
    let wait = Instruction.wait(Wait("web-1 runs", script: "", timeout: 60, interval: 2))
    let failure = Diagnostic("it failed", remedy: "mend it")
    #expect(
      failure.notRolledBack([wait], "", on: "web-1").remedy
        == "the rollback on web-1 completed, but the health check still fails; find the cause, then run the same command again"
    )
    #expect(
      failure.notRolledBack([.run(script: "undo;"), wait], "", on: "web-1").remedy
        == "roll back manually on web-1: run undo;; then mend it")
  }

  @Test("does not roll back a successful or interrupted step")
  func noRollback() async throws {
    let clock = ManualClock()
    let stop = StopRequest()
    let slow: ScriptedShell.Answer = { _ in
      try await clock.sleep(for: .seconds(600))
      return CommandOutput(status: 0)
    }
    let run = TestRun(shells: [ScriptedShell("web-1", [("do-a;", slow)])], clock: clock)
    let applying = Task { try await run.apply([stepWithUndo("undo-1;")], stop: stop) }
    await clock.waitForSleepers(2)
    stop.request()
    stop.request()
    #expect(try await applying.value.stepResults.map(\.outcome) == [.interrupted])
    #expect(run.log.notes.isEmpty)
    let other = TestRun(shells: [ScriptedShell("web-1", [("do-a;", succeeds)])])
    #expect(try await other.apply([stepWithUndo("undo-1;")]).verdict == .done)
  }
}
